// An administrator pastes a list of people, checks how it was understood, and invites them all.
import { Dialog, Problem, copyText, useAction } from '@starling-im/react'
import { type ReactNode, useRef, useState } from 'react'
import { fold } from '../../../sdk/react/src/core/names'
import { printable } from '../../../sdk/react/src/core/text'
import type { Batch, Columns, ListedPerson, ParsedList, Row, Skipped, Table } from './admin-batch'
import { endBatch, hasFailed, inviteAll, linksAsTable, readList, retryFailed, useBatch } from './admin-batch'
import { ChannelPicker, type Choice } from './admin-external'
import { type Open, useCall } from './admin-parts'
import { loadRoster } from './admin-roster'
import { say } from './admin-words'

const reasons: Record<string, string> = {
  heading: 'A heading',
  duplicate: 'This address is already in the list',
  bad_address: 'This is not a valid address',
  bad_name: 'This name cannot be used',
  several_addresses: 'It has several addresses',
  wrong_columns: 'Its columns do not match the header',
  unclear: 'No single name or address was found',
  too_many: 'The list is too long: paste it again from here',
}

const statuses: Record<string, string> = {
  waiting: 'Waiting…',
  link: 'Link created',
  mailed: 'Mail sent',
  just_mailed: 'Was already mailed in the last 10 minutes',
  mail_failed: 'Not sent: the mail server is not available',
  mail_refused: 'Not sent: the mail server refused it. Check the address.',
  exists: 'Already has an account',
  deactivated: 'Is deactivated',
  other_kind: 'Already invited with other rights. Change them in the list of people.',
  not_renewable: 'Already invited. Only the first inviter or the operator can invite them again.',
  imported: 'Has an imported account, and cannot be mailed. Ask the operator for an invitation.',
}

const columnLabels: Record<keyof Columns, string> = {
  email: 'Email address',
  status: 'Status',
  name: 'Full name',
  first_name: 'First name',
  last_name: 'Last name',
}

interface Checked extends ParsedList {
  /** The folded names of the people who are already here. */
  known: Set<string>
}

export function InviteList({ open }: { open: Open }): ReactNode {
  const batch = useBatch()
  const [text, setText] = useState('')
  const [list, setList] = useState<Checked>()
  const done = () => {
    open()
    endBatch()
  }
  return (
    <Dialog title={say('Invite people')}>
      <div className="admin">
        {batch ? (
          <Results batch={batch} onDone={done} />
        ) : list ? (
          <Preview text={text} first={list} onBack={() => setList(undefined)} />
        ) : (
          <Paste text={text} onChange={setText} onRead={setList} onCancel={() => open()} />
        )}
      </div>
    </Dialog>
  )
}

interface PasteProps {
  text: string
  onChange(text: string): void
  onRead(list: Checked): void
  onCancel(): void
}

function Paste({ text, onChange, onRead, onCancel }: PasteProps): ReactNode {
  const call = useCall()
  const [run, error, busy] = useAction()
  const read = async () => {
    const [list, { people }] = await Promise.all([readList(text), loadRoster(call, '')])
    onRead({ ...list, known: new Set(people.map(({ name }) => fold(name))) })
  }
  return (
    <>
      <label className="starling-labelled">
        {say('Names and email addresses')}
        <textarea
          className="starling-input"
          rows={10}
          autoFocus
          spellCheck={false}
          placeholder={'Ann Lee, ann@example.org\nBob Ray <bob@example.org>'}
          value={text}
          onChange={(event) => onChange(event.target.value)}
        />
      </label>
      <p className="starling-hint">{say('Paste rows of a spreadsheet or the recipients of a mail, or type one person per line. Nothing is sent yet.')}</p>
      <Problem error={error} />
      <div className="starling-buttons">
        <button className="starling-button" data-variant="quiet" onClick={onCancel}>
          {say('Cancel')}
        </button>
        <button className="starling-button" disabled={busy || !text.trim()} onClick={() => run(read)}>
          {say('Check the list')}
        </button>
      </div>
    </>
  )
}

function Preview({ text, first, onBack }: { text: string; first: Checked; onBack(): void }): ReactNode {
  const hasNamesake = ({ name }: ListedPerson) => first.known.has(fold(name))
  // Without an address, only the name shows that a person was invited before.
  const isClear = (person: ListedPerson) => !person.status && !person.doubtful_address && (person.email || !(hasNamesake(person) || person.maybe_title))
  const tickedIn = ({ people, table }: ParsedList) => (table?.needs_email ? [] : people.filter(isClear))
  const [list, setList] = useState<ParsedList>(first)
  const [chosen, setChosen] = useState(() => tickedIn(first))
  const [run, error, busy] = useAction()
  const latest = useRef<Columns>(undefined)
  const readAgain = (columns: Columns) =>
    run(async () => {
      latest.current = columns
      const next = await readList(text, columns)
      if (latest.current !== columns) return
      setList(next)
      setChosen(tickedIn(next))
    })
  const toggle = (person: ListedPerson) => setChosen(list.people.filter((other) => chosen.includes(other) !== (other === person)))
  const mails = list.email ? chosen.filter(({ email }) => email).length : 0
  const [channels, setChannels] = useState<Choice[]>() // set for external users
  const rights = channels && { external: true, channels: channels.map(({ room }) => room) }
  const start = () =>
    inviteAll(
      chosen.map(({ name, email }) => ({ name, email, ...rights })),
      list.skipped,
    )
  return (
    <>
      <p role="status">{say('By mail: {}. With a link for you to pass on: {}.', mails, chosen.length - mails)}</p>
      {!list.email && <p className="starling-hint">{say('This server sends no mail. Its operator can set that up.')}</p>}
      {list.table && <ColumnPicker table={list.table} onChange={readAgain} />}
      <Problem error={error} />
      <SkippedLines skipped={list.skipped} />
      <ul className="starling-channels short invitees">
        {list.people.map((person, index) => (
          <li key={index}>
            <label className="starling-inline">
              <input type="checkbox" checked={chosen.includes(person)} onChange={() => toggle(person)} />
              <Lines title={person.name} text={person.email ?? say('No address')}>
                {person.guessed && <b>{say('Check the name. A header row tells which columns to use.')}</b>}
                {person.status && <b>{say('The list says “{}”.', printable(person.status))}</b>}
                {person.doubtful_address && <b>{say('This may be someone else’s address. Tick it if it is theirs.')}</b>}
                {person.maybe_title && <b>{say('This may be a title. Tick it if it is a person.')}</b>}
                {hasNamesake(person) && <b>{say('Someone with this name is already here.')}</b>}
              </Lines>
            </label>
          </li>
        ))}
      </ul>
      <label className="starling-inline">
        <input type="checkbox" name="external" checked={!!channels} onChange={() => setChannels(channels ? undefined : [])} />
        {say('External users, who see only the channels that you choose')}
      </label>
      {channels && <ChannelPicker chosen={channels} onChange={setChannels} />}
      <div className="starling-buttons">
        <button className="starling-button" data-variant="quiet" autoFocus onClick={onBack}>
          {say('Back')}
        </button>
        <button className="starling-button" disabled={busy || chosen.length === 0 || channels?.length === 0} onClick={start}>
          {say('Invite {}', chosen.length)}
        </button>
      </div>
    </>
  )
}

function ColumnPicker({ table, onChange }: { table: Table; onChange(columns: Columns): void }): ReactNode {
  const choose = (kind: keyof Columns, number: number) => onChange({ ...table.taken, [kind]: number })
  return (
    <fieldset className="admin-columns">
      <legend>{say('Columns')}</legend>
      {table.needs_email && <b role="alert">{say('Choose the column with each person’s own address. Whoever gets the mail gets the account.')}</b>}
      {(Object.keys(columnLabels) as (keyof Columns)[]).map((kind) => (
        <label key={kind} className="starling-labelled">
          {say(columnLabels[kind])}
          <select className="starling-input" name={kind} value={table.taken[kind] ?? 0} onChange={(event) => choose(kind, Number(event.target.value))}>
            <option value={0}>{say('None')}</option>
            {table.columns.map(({ heading, example }, index) => (
              <option key={index} value={index + 1}>
                {printable(heading ?? say('Column {}: {}', index + 1, example ?? ''))}
              </option>
            ))}
          </select>
        </label>
      ))}
    </fieldset>
  )
}

function Lines({ title, text, children }: { title: string; text?: string; children?: ReactNode }): ReactNode {
  return (
    <span className="admin-lines">
      <bdi className="starling-title">{printable(title)}</bdi>
      {text && <bdi>{printable(text)}</bdi>}
      {children}
    </span>
  )
}

function SkippedLines({ skipped }: { skipped: Skipped[] }): ReactNode {
  if (skipped.length === 0) return null
  return (
    <>
      <h3>{say('Left out: {}', skipped.length)}</h3>
      <ul className="skipped" tabIndex={0} aria-label={say('Left out: {}', skipped.length)}>
        {skipped.map(({ line, text, reason }, index) => (
          <li key={index}>
            <b>{say('Line {}: {}', line, say(reasons[reason] ?? reason))}</b> · <bdi>{printable(text)}</bdi>
          </li>
        ))}
      </ul>
    </>
  )
}

function Results({ batch: { rows, skipped, running }, onDone }: { batch: Batch; onDone(): void }): ReactNode {
  const count = (...wanted: string[]) => rows.filter(({ status }) => wanted.includes(status)).length
  const failed = rows.filter(hasFailed)
  const [mailed, links] = [count('mailed', 'just_mailed'), count('link')]
  const others = rows.length - mailed - links - failed.length
  // What needs the administrator comes first, once the rows no longer change.
  const rank = (row: Row) => (hasFailed(row) ? 0 : row.link ? 2 : row.status === 'mailed' ? 3 : 1)
  return (
    <>
      <p role="status">
        {running
          ? say('Inviting: {} of {}…', rows.length - count('waiting'), rows.length)
          : say('Mailed: {}. Links: {}. Failed: {}. Not invited: {}.', mailed, links, failed.length, others)}
      </p>
      <SkippedLines skipped={skipped.filter(({ reason }) => reason !== 'heading')} />
      <ul className="starling-channels short invitees" tabIndex={0} aria-label={say('People')}>
        {(running ? rows : [...rows].sort((a, b) => rank(a) - rank(b))).map((row) => (
          <li key={row.nonce} className="starling-inline" data-status={row.status}>
            <Lines title={row.invitee.name} text={row.invitee.email}>
              <b>{row.status === 'failed' ? row.problem : say(statuses[row.status] ?? row.status)}</b>
            </Lines>
            {row.link && <CopyButton label={say('Copy')} name={row.invitee.name} text={row.link} />}
          </li>
        ))}
      </ul>
      {links > 0 && !running && <Links table={linksAsTable(rows)} />}
      <div className="starling-buttons">
        {failed.length > 0 && !running && (
          <button className="starling-button" data-variant="quiet" onClick={retryFailed}>
            {say('Retry the failed')}
          </button>
        )}
        <button className="starling-button" disabled={running} onClick={onDone}>
          {say('Done')}
        </button>
      </div>
    </>
  )
}

function Links({ table }: { table: string }): ReactNode {
  return (
    <>
      <p className="starling-hint">{say('Give each person only their own link. It works once, within 7 days, and is not shown again.')}</p>
      <div className="starling-inline">
        <textarea
          className="starling-input"
          dir="ltr"
          rows={2}
          wrap="off"
          readOnly
          aria-label={say('All links')}
          value={table}
          onFocus={(event) => event.target.select()}
        />
        <CopyButton key={table} label={say('Copy all')} text={table} />
      </div>
    </>
  )
}

function CopyButton({ label, name, text }: { label: string; name?: string; text: string }): ReactNode {
  const [copied, setCopied] = useState(false)
  const shown = copied ? say('Copied') : label
  return (
    <button className="starling-button" data-variant="quiet" aria-label={name && `${shown}: ${name}`} onClick={() => copyText(text).then(setCopied)}>
      {shown}
    </button>
  )
}

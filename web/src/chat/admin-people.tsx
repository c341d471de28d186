import { Avatar, Dialog, Problem, useAction, usePermissions, useProfile, useRoom } from '@starling-im/react'
import { type ReactNode, useRef, useState } from 'react'
import { Icon } from '../../../sdk/react/src/components/icon'
import { handleOf, shortId } from '../../../sdk/react/src/core/names'
import { printable } from '../../../sdk/react/src/core/text'
import { savedAccount } from './account'
import { inviteAll, useBatch } from './admin-batch'
import { ChannelView } from './admin-channels'
import { ExternalView } from './admin-external'
import { InviteList } from './admin-invite'
import { Confirm, List, type Open, type Page, useCall } from './admin-parts'
import { Appoint, Dismiss } from './admin-roles'
import { type InvitationState, type Person, type Roster, loadRoster } from './admin-roster'
import { say } from './admin-words'
import { InviteButton } from './invite-buttons'

/** What became of a leaver's rooms. It names only public channels. */
interface Handover {
  appointed?: { room: string; user: string }[]
  ownerless?: string[]
  unlisted?: number
  unlisted_ownerless?: number
  incomplete?: boolean
}

/** The rows that are shown at a time. A node reads the invitation of each. */
const rowsPerPage = 50

/** The feature level of external users. */
const externalLevel = 7

const invitationLabels = {
  accepted: 'Joined',
  invited: 'Invited',
  unsent: 'Invitation not sent',
  expired: 'Invitation expired or canceled',
  none: 'Not invited yet',
  '': 'Status unknown',
}

/** Whether this device can create invitations. */
const useMayInvite = () => usePermissions().invite && !!savedAccount()?.secret

export function PeopleList({ open }: { open: Open }): ReactNode {
  const call = useCall()
  const mayInvite = useMayInvite()
  const batch = useBatch()
  const loaded = useRef<{ text: string; roster: Promise<Roster> }>(undefined)
  const [cut, setCut] = useState(false)
  const load = async (text: string, cursor: string): Promise<Page<Person>> => {
    if (!cursor || loaded.current?.text !== text) loaded.current = { text, roster: loadRoster(call, text) }
    const { people, incomplete, cut } = await loaded.current.roster
    const end = Number(cursor) + rowsPerPage
    const shown = people.slice(Number(cursor), end)
    const states = shown.length > 0 ? await call<InvitationState[]>('team.invitations', ...shown.map(({ user }) => user)) : []
    setCut(cut)
    return { rows: shown.map((person, i) => ({ ...person, invitation: states[i] })), cursor: end < people.length ? String(end) : '', incomplete }
  }
  return (
    <>
      <List search={say('Find a person')} load={load}>
        {(person) => <PersonRow key={person.user} person={person} open={open} />}
      </List>
      {cut && <p className="starling-hint">{say('There are too many people to list. Search for a name.')}</p>}
      <InviteButton />
      {mayInvite && (
        <button className="starling-option starling-browse" onClick={() => open(<InviteList open={open} />)}>
          <Icon name="people" />
          {say(batch ? 'Show the new invitations' : 'Invite a list of people')}
        </button>
      )}
    </>
  )
}

function PersonRow({ person, open }: { person: Person; open: Open }): ReactNode {
  const { user, name, deactivated, administrator, external, suspendedByOperator, invitation } = person
  const mayInvite = useMayInvite()
  const hasExternals = (usePermissions().feature_level ?? 0) >= externalLevel
  const action = (label: string, onClick: () => void) => (
    <button className="starling-button" data-variant="quiet" aria-label={`${say(label)}: ${name}`} onClick={onClick}>
      {say(label)}
    </button>
  )
  const view = (label: string, View: typeof Deactivate) => action(label, () => open(<View person={person} open={open} />))
  const inviteAgain = () => {
    inviteAll([{ renew: user, name }])
    open(<InviteList open={open} />)
  }
  const hasJoined = invitation?.state === 'accepted'
  const status = say(deactivated ? 'Deactivated' : invitationLabels[invitation?.state ?? ''])
  return (
    <li className="starling-inline person">
      <span className="starling-option">
        <Avatar user={user} />
        <span className="starling-lines">
          <bdi className="starling-title">{name}</bdi>
          <span className="starling-preview">
            {administrator && <b>{say('Administrator')} · </b>}
            {external && <b>{say('External')} · </b>}
            {hasJoined && !deactivated ? status : <b>{status}</b>} · <bdi>{handleOf(user)}</bdi>
          </span>
        </span>
      </span>
      <span className="admin-actions">
        {!deactivated && mayInvite && invitation?.renewable && action('Invite again', inviteAgain)}
        {!deactivated && !administrator && !external && hasJoined && view('Make administrator', Appoint)}
        {!deactivated && !administrator && hasExternals && view(external ? 'Channels…' : 'Make external', ExternalView)}
        {administrator && view('Remove role', Dismiss)}
        {!deactivated && !administrator && view('Deactivate', Deactivate)}
        {deactivated && !suspendedByOperator && view('Reactivate', Reactivate)}
        {suspendedByOperator && <span className="starling-hint">{say('Only the operator can reactivate')}</span>}
      </span>
    </li>
  )
}

function Reactivate({ person, open }: { person: Person; open: Open }): ReactNode {
  const call = useCall()
  return (
    <Confirm
      title={say('Reactivate {}?', person.name)}
      text={say(
        'Their devices stay signed out. They return with their recovery code, a code by email or single sign-on. Without these, they need a link from the operator of the server.',
      )}
      submit={say('Reactivate')}
      action={() => call('team.suspend', person.user, 'undo').then(() => open())}
      onCancel={() => open()}
    />
  )
}

function Deactivate({ person, open }: { person: Person; open: Open }): ReactNode {
  const call = useCall()
  const deactivate = async () => {
    const handover = await call<Handover>('team.suspend', person.user)
    open(<HandoverView person={person} first={handover} open={open} />)
  }
  return (
    <Confirm
      title={say('Deactivate {}?', person.name)}
      text={say(
        'They are signed out on all devices, and their incoming webhooks stop. Their messages stay. Each public channel that has no other owner passes to one of its members.',
      )}
      submit={say('Deactivate')}
      danger
      action={deactivate}
      onCancel={() => open()}
    />
  )
}

function HandoverView({ person, first, open }: { person: Person; first: Handover; open: Open }): ReactNode {
  const call = useCall()
  const [run, error, busy] = useAction()
  const [handover, setHandover] = useState(first)
  const { appointed = [], ownerless = [], unlisted = 0, unlisted_ownerless = 0, incomplete } = handover
  const channels = [...ownerless.map((room) => ({ room, user: '' })), ...appointed]
  const unchanged = channels.length + unlisted + unlisted_ownerless === 0 && !incomplete
  const repeat = async () => {
    const next = await call<Handover>('team.suspend', person.user) // it omits the rooms that were handed over before
    setHandover({ ...next, appointed: [...appointed, ...(next.appointed ?? [])], unlisted: unlisted + (next.unlisted ?? 0) })
  }
  const manage = (room: string) => open(<ChannelView room={room} open={open} back={<HandoverView person={person} first={handover} open={open} />} />)
  return (
    <Dialog title={say('{} is deactivated', person.name)}>
      <div className="admin">
        {unchanged && <p>{say('No room needed a new owner.')}</p>}
        {channels.length > 0 && (
          <ul className="starling-channels short">
            {channels.map(({ room, user }) => (
              <HandedOver key={room} room={room} owner={user} onManage={() => manage(room)} />
            ))}
          </ul>
        )}
        {unlisted > 0 && <p>{say('Other rooms that passed to one of their members: {}', unlisted)}</p>}
        {unlisted_ownerless > 0 && <p>{say('Private or other rooms for which the operator of the server must choose an owner: {}', unlisted_ownerless)}</p>}
        {incomplete && <p>{say('Some servers did not answer, so more rooms may need an owner.')}</p>}
        <Problem error={error} />
        <div className="starling-buttons">
          {incomplete && (
            <button className="starling-button" data-variant="quiet" disabled={busy} onClick={() => run(repeat)}>
              {say('Retry')}
            </button>
          )}
          <button className="starling-button" onClick={() => open()}>
            {say('Done')}
          </button>
        </div>
      </div>
    </Dialog>
  )
}

function HandedOver({ room, owner, onManage }: { room: string; owner: string; onManage(): void }): ReactNode {
  const name = printable(useRoom(room).title) || shortId(room)
  const ownerName = useProfile(owner).name
  return (
    <li className="starling-inline">
      <span className="starling-option">
        <span className="starling-lines">
          <bdi className="starling-title">#{name}</bdi>
          <span className="starling-preview">{owner ? say('Passed to {}', ownerName) : say('Needs an owner')}</span>
        </span>
      </span>
      <button className="starling-button" data-variant="quiet" aria-label={`${say('Manage')}: ${name}`} onClick={onManage}>
        {say('Manage')}
      </button>
    </li>
  )
}

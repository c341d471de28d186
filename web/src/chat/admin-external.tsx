// An administrator makes a person an external user or a full member, and chooses their channels.
import type { ChannelPage } from '@starling-im/client/channels'
import { Dialog, Problem, useAction, useConversations } from '@starling-im/react'
import { type ReactNode, useEffect, useState } from 'react'
import { fold } from '../../../sdk/react/src/core/names'
import { nameOfChannel } from '../../../sdk/react/src/shell/channel-option'
import { Confirm, List, type Open, type Page, useCall } from './admin-parts'
import { say } from './admin-words'

export interface Choice {
  room: string
  title?: string
}

interface Given {
  channels: Choice[]
  /** The channels that the administrator cannot read. */
  unlisted?: number
}

interface Props {
  person: { user: string; name: string; external?: boolean }
  open: Open
}

const has = (list: Choice[], { room }: Choice) => list.some((other) => other.room === room)
const nameOf = (choice: Choice) => nameOfChannel({ members: 0, ...choice })
const roomsNotIn = (list: Choice[], other: Choice[]) => list.filter((choice) => !has(other, choice)).map(({ room }) => room)

interface PickerProps {
  /** These come first, also once they are no longer chosen. */
  given?: Choice[]
  chosen: Choice[]
  onChange(chosen: Choice[]): void
}

/** Offers the public channels, and the private ones in which the administrator is. */
export function ChannelPicker({ given = [], chosen, onChange }: PickerProps): ReactNode {
  const call = useCall()
  const groups = useConversations().conversations.filter(({ access, title, role }) => access === 'group' && title && role !== 'invited')
  const load = async (text: string, cursor: string): Promise<Page<Choice>> => {
    const { channels, ...page } = await call<ChannelPage>('channels', text, cursor)
    const first = [...given, ...groups.filter((group) => !has(given, group))].filter((choice) => fold(nameOf(choice)).includes(fold(text)))
    const others = channels.filter((channel) => !channel.archived && !has(first, channel))
    return { ...page, rows: cursor ? others : [...first, ...others] }
  }
  const toggle = (choice: Choice) => onChange(has(chosen, choice) ? chosen.filter(({ room }) => room !== choice.room) : [...chosen, choice])
  return (
    <div className="admin picker">
      <List search={say('Find a channel')} load={load}>
        {(choice) => (
          <li key={choice.room}>
            <label className="starling-inline">
              <input type="checkbox" value={choice.room} checked={has(chosen, choice)} onChange={() => toggle(choice)} />
              <bdi>#{nameOf(choice)}</bdi>
              {has(groups, choice) && <span className="starling-tag">{say('Private')}</span>}
            </label>
          </li>
        )}
      </List>
      <p className="starling-hint">{say('Chosen channels: {}. External users see only those, and the people in them.', chosen.length)}</p>
    </div>
  )
}

const refusal =
  'This was refused. The person may own a private room, which they must first pass on, or a channel may be archived, have banned them, or not let you invite.'

export function ExternalView({ person, open }: Props): ReactNode {
  const call = useCall({ forbidden: refusal })
  const [run, error, busy] = useAction()
  const [given, setGiven] = useState<Given>()
  const [chosen, setChosen] = useState<Choice[]>([])
  const load = async () => {
    const loaded = await call<Given>('team.external', person.user)
    setGiven(loaded)
    setChosen(loaded.channels)
  }
  useEffect(() => void run(load), [])
  const save = async ({ channels }: Given) => {
    // Without `external`, the node refuses if another administrator has meanwhile made the person a full member.
    const change = { external: person.external ? undefined : true, give: roomsNotIn(chosen, channels), take: roomsNotIn(channels, chosen) }
    await call('team.external.set', person.user, JSON.stringify(change))
    open()
  }
  return (
    <Dialog title={say(person.external ? 'Channels of {}' : 'Make {} an external user?', person.name)}>
      <div className="admin">
        {!person.external && <p>{say('They are removed from all other channels and groups, also private ones. That cannot be undone.')}</p>}
        {given && <ChannelPicker given={given.channels} chosen={chosen} onChange={setChosen} />}
        {!!given?.unlisted && <p className="starling-hint">{say('Other channels, which you cannot read: {}', given.unlisted)}</p>}
        <Problem error={error} />
        <div className="starling-buttons">
          {person.external && (
            <button className="starling-button" data-variant="quiet" onClick={() => open(<Promote person={person} open={open} />)}>
              {say('Make a full member')}
            </button>
          )}
          <button className="starling-button" data-variant="quiet" onClick={() => open()}>
            {say('Cancel')}
          </button>
          <button
            className="starling-button"
            data-variant={person.external ? undefined : 'danger'}
            disabled={busy || !given}
            onClick={() => given && run(() => save(given))}
          >
            {say(person.external ? 'Save' : 'Make external')}
          </button>
        </div>
      </div>
    </Dialog>
  )
}

function Promote({ person, open }: Props): ReactNode {
  const call = useCall()
  return (
    <Confirm
      title={say('Make {} a full member?', person.name)}
      text={say('They can then read all public channels with their history, and find everyone.')}
      submit={say('Make a full member')}
      action={() => call('team.external.set', person.user, JSON.stringify({ external: false })).then(() => open())}
      onCancel={() => open()}
    />
  )
}

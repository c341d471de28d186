import type { RoomInfo } from '@starling-im/client'
import type { Channel, ChannelPage } from '@starling-im/client/channels'
import { Avatar, Dialog, Problem, useAction, useProfile, useRoom } from '@starling-im/react'
import { type ReactNode, useState } from 'react'
import { Identity } from '../../../sdk/react/src/components/avatar'
import { channelName, hasName, shortId } from '../../../sdk/react/src/core/names'
import { archivedSetting, atLeast, settingOf } from '../../../sdk/react/src/core/rights'
import { printable } from '../../../sdk/react/src/core/text'
import { archiveLevel, useFeatureLevel } from '../../../sdk/react/src/hooks/permissions'
import { ChannelOption } from '../../../sdk/react/src/shell/channel-option'
import { Confirm, List, type Open, type Page, useCall } from './admin-parts'
import { say } from './admin-words'

/** In characters, as when a channel is created. */
const [maxName, maxTopic] = [40, 250]

/** The role outsider removes a member. */
const roles = { owner: 'Owner', admin: 'Admin', moderator: 'Moderator', member: 'Member', outsider: 'Removed' }

interface Texts {
  title: string
  topic: string
}

interface Member {
  user: string
  role: string
}

export function ChannelList({ open }: { open: Open }): ReactNode {
  const call = useCall()
  const load = async (text: string, cursor: string): Promise<Page<Channel>> => {
    const { channels, ...page } = await call<ChannelPage>('channels', text, cursor)
    return { ...page, rows: channels }
  }
  return (
    <List search={say('Find a public channel')} load={load}>
      {(channel) => (
        <li key={channel.room}>
          <ChannelOption channel={channel} onClick={() => open(<ChannelView room={channel.room} open={open} />)} />
        </li>
      )}
    </List>
  )
}

/** A public channel's name, topic and members. `back` is the view that has opened it. */
export function ChannelView({ room, open, back }: { room: string; open: Open; back?: ReactNode }): ReactNode {
  const call = useCall()
  const { info, title: loadedTitle } = useRoom(room)
  const [saved, setSaved] = useState<Partial<Texts>>({}) // the page gets no events of a channel that is not open
  const title = saved.title ?? loadedTitle
  const name = printable(title) || shortId(room)
  const loadMembers = async (_: string, after: string): Promise<Page<Member>> => {
    const { people = [], more } = await call<RoomInfo>('rooms.show', room, after)
    return { rows: people.filter(({ role }) => atLeast(role, 'member')), cursor: more ? people.at(-1)?.user : '' }
  }
  const deletion = (
    <Confirm
      title={say('Delete #{}?', name)}
      text={say('This deletes the channel and its messages for everyone. It cannot be undone.')}
      submit={say('Delete channel')}
      danger
      action={() => call('team.channels.delete', room).then(() => open())}
      onCancel={() => open(<ChannelView room={room} open={open} back={back} />)}
    />
  )
  return (
    <Dialog title={`#${name}`}>
      <div className="admin">
        {info && <ChannelForm room={room} title={title || room} topic={saved.topic ?? settingOf(info, 'topic') ?? ''} onSaved={setSaved} />}
        {info && <Archiving room={room} archived={!!info.archived} />}
        <h3>{say('Members')}</h3>
        <List load={loadMembers}>{(member) => <MemberRow key={member.user} room={room} {...member} />}</List>
        <div className="starling-buttons">
          <button className="starling-button" data-variant="danger" onClick={() => open(deletion)}>
            {say('Delete channel')}
          </button>
          <button className="starling-button" data-variant="quiet" data-autofocus onClick={() => open(back)}>
            {say('Back')}
          </button>
        </div>
      </div>
    </Dialog>
  )
}

function ChannelForm({ room, title, topic, onSaved }: Texts & { room: string; onSaved(texts: Texts): void }): ReactNode {
  const call = useCall()
  const [run, error, busy] = useAction()
  const [typed, setTyped] = useState<Partial<Texts>>({})
  const next = { title: typed.title === undefined ? title : channelName(typed.title), topic: typed.topic?.trim() ?? topic }
  const changed = next.title !== title || next.topic !== topic
  const save = async () => {
    if (next.title !== title) {
      const { channels } = await call<ChannelPage>('channels', next.title, '', '', 'exact')
      if (channels.some((other) => other.room !== room && hasName(other, next.title))) throw new Error(say('Another channel has this name.'))
      await call('team.channels.set', room, 'title', next.title)
    }
    if (next.topic !== topic) await call('team.channels.set', room, 'topic', next.topic)
    onSaved(next)
  }
  const field = (key: 'title' | 'topic', label: string, maxLength: number) => (
    <label className="starling-labelled">
      {say(label)}
      <input
        className="starling-input"
        dir="auto"
        autoComplete="off"
        maxLength={maxLength}
        value={typed[key] ?? next[key]}
        onChange={({ target: { value } }) => setTyped((old) => ({ ...old, [key]: value }))}
      />
    </label>
  )
  return (
    <form
      className="admin"
      onSubmit={(event) => {
        event.preventDefault()
        void run(save)
      }}
    >
      {field('title', 'Name', maxName)}
      <div className="starling-inline">
        {field('topic', 'Topic', maxTopic)}
        <button className="starling-button" disabled={busy || !changed || !next.title}>
          {say('Save')}
        </button>
      </div>
      <Problem error={error} />
    </form>
  )
}

/** Archives a channel for everyone, or reopens it. Each undoes the other, so neither asks first. */
function Archiving({ room, archived: loaded }: { room: string; archived: boolean }): ReactNode {
  const call = useCall()
  const [run, error, busy] = useAction()
  const [saved, setSaved] = useState<boolean>()
  const archived = saved ?? loaded
  const toggle = () => run(() => call('team.channels.set', room, archivedSetting, archived ? '' : 'true').then(() => setSaved(!archived)))
  if (useFeatureLevel() < archiveLevel) return null
  return (
    <>
      <div className="starling-inline">
        <span className="starling-hint" style={{ flex: 1 }} role="status">
          {archived
            ? say('This channel is archived. It can be read and searched, but no person or webhook can write there.')
            : say('An archived channel can be read and searched, but no person or webhook can write there.')}
        </span>
        <button className="starling-button" data-variant="quiet" disabled={busy} onClick={toggle}>
          {archived ? say('Reopen channel') : say('Archive channel')}
        </button>
      </div>
      <Problem error={error} />
    </>
  )
}

function MemberRow({ room, user, role: loaded }: Member & { room: string }): ReactNode {
  const call = useCall()
  const { name } = useProfile(user)
  const [run, error, busy] = useAction()
  const [role, setRole] = useState(loaded)
  const [chosen, setChosen] = useState(loaded)
  const apply = () => run(() => call('team.channels.role', room, user, chosen).then(() => setRole(chosen)))
  // Arrow keys change a closed menu's value, so a choice alone must not remove anyone.
  return (
    <li>
      <div className="starling-inline" style={{ flexWrap: 'wrap' }}>
        <span className="starling-option" style={{ flex: '1 1 10em' }}>
          <Avatar user={user} />
          <Identity user={user} />
        </span>
        <span className="starling-inline" style={{ marginInlineStart: 'auto' }}>
          <select
            className="starling-input"
            aria-label={say('Role of {}', name)}
            disabled={role === 'outsider'}
            value={chosen}
            onChange={(event) => setChosen(event.target.value)}
          >
            {Object.entries(roles).map(([value, label]) => (
              <option key={value} value={value}>
                {say(label)}
              </option>
            ))}
          </select>
          {chosen !== role && (
            <button className="starling-button" disabled={busy} onClick={apply}>
              {say('Apply')}
            </button>
          )}
        </span>
      </div>
      <Problem error={error} />
    </li>
  )
}

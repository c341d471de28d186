import type { Person, Room } from '../chat'
import { say } from '../words'
import { useDeed } from './deed'
import { Menu, type MenuItem, anchorOf } from './dialog'
import { Avatar, Identity } from './face'
import { IconButton } from './icon'
import { useNames, usePage } from './page'
import { PeoplePicker } from './picker'
import { blockItem } from './safety'
import { Side } from './side'

/** Who is in a room, those who are there first, and what the user may do about it. */
export function People({ room, close, left }: { room: Room; close: () => void; left: () => void }) {
  const page = usePage()
  const { chat, go, show } = page
  const nameOf = useNames()
  const { problem, run } = useDeed()
  const may = room.rights.value
  const people = [...room.people.value].sort((a, b) => Number(b.online) - Number(a.online) || nameOf(a.id).localeCompare(nameOf(b.id)))
  const menu = (e: Event, p: Person) => {
    const items: MenuItem[] = [{ icon: 'thread', label: say('Send a direct message'), run: () => go(chat.directRoom(p.id)) }, blockItem(page, p.id)]
    if (may.remove(p)) items.push({ icon: 'trash', label: say('Remove from room'), danger: true, run: () => run(() => room.remove(p.id)) })
    show(<Menu anchor={anchorOf(e)} items={items} />)
  }
  return (
    <Side title={say('Members')} close={close}>
      <ul class="people">
        {people.map((p) => (
          <li key={p.id}>
            <Avatar user={p.id} online={p.online} />
            <Identity user={p.id} />
            {p.role && p.role !== 'member' && <small>{say(p.role)}</small>}
            {chat.users.blocked.value.has(p.id) && <small>{say('blocked')}</small>}
            {p.id !== chat.me && <IconButton of="more" label={say('Actions for {}', nameOf(p.id))} onClick={(e) => menu(e, p)} />}
          </li>
        ))}
      </ul>
      <div class="manage">
        {may.invite && <PeoplePicker label={say('Invite a user')} except={people.map((p) => p.id)} choose={(user) => run(() => room.invite(user))} />}
        {may.rename && <Field name="Room name" deed="Rename" send={(title) => run(() => room.rename(title))} />}
        {may.leave && <button onClick={() => run(() => room.leave().then(left))}>{say('Leave room')}</button>}
        {problem && <p role="alert">{problem}</p>}
      </div>
    </Side>
  )
}

/** A line to write, and what is done with it. */
function Field({ name, deed, send }: { name: string; deed: string; send: (text: string) => void }) {
  return (
    <form
      onSubmit={(e) => {
        e.preventDefault()
        const field = e.currentTarget.querySelector('input')!
        send(field.value.trim())
        field.value = ''
      }}
    >
      <input required pattern=".*\S.*" maxLength={100} placeholder={say(name)} aria-label={say(name)} />
      <button class="send">{say(deed)}</button>
    </form>
  )
}

import type { Room } from '../chat'
import { say } from '../words'
import { useDeed } from './deed'
import { Face } from './face'
import { Icon } from './icon'
import { Side } from './side'

/** Who is in a room, those who are there first, and what the user may do about it. */
export function People({ room, me, close, left }: { room: Room; me: string; close: () => void; left: () => void }) {
  const { problem, run } = useDeed()
  const may = room.rights.value
  const people = [...room.people.value].sort((a, b) => Number(b.online) - Number(a.online) || a.id.localeCompare(b.id))
  return (
    <Side title={say('Members')} close={close}>
      <ul class="people">
        {people.map((p) => (
          <li key={p.id}>
            <Face name={p.id} online={p.online} /> <span>{p.id}</span> {p.role && p.role !== 'member' && <small>{say(p.role)}</small>}
            {p.id !== me && may.remove(p) && (
              <button class="icon" title={say('Remove {}', p.id)} aria-label={say('Remove {}', p.id)} onClick={() => run(() => room.remove(p.id))}>
                <Icon of="close" />
              </button>
            )}
          </li>
        ))}
      </ul>
      <div class="manage">
        {may.invite && <Field name="Invite a user" deed="Invite" send={(user) => run(() => room.invite(user))} />}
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

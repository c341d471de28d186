import { useState } from 'preact/hooks'
import type { Line } from '../chat'
import { say } from '../words'
import { useDeed } from './deed'
import { Dialog, moveFocus } from './dialog'
import { RoomFace } from './face'
import { usePage } from './page'
import { UserOption, useUserMatches } from './picker'
import { Quote } from './quote'

/** Forwards a message to a conversation or a person. */
export function Forward({ from, line }: { from: string; line: Line }) {
  const { chat, show, toast } = usePage()
  const [typed, setTyped] = useState('')
  const { problem, busy, run } = useDeed()
  const text = typed.trim().replace(/^@/, '')
  const rooms = chat.conversations.value.filter((c) => !c.inviter && c.title.toLowerCase().includes(text.toLowerCase()))
  const matches = useUserMatches(text || undefined)
  const people = matches.users.filter((u) => !rooms.some((c) => c.other === u.id))
  const forward = (to: string, name: string) => {
    if (busy) return
    void run(async () => {
      await chat.forward(from, line, to)
      show()
      toast(say('Forwarded to {}', name))
    })
  }
  return (
    <Dialog title={say('Forward')}>
      <Quote line={line} />
      <div class="picker" onKeyDown={moveFocus}>
        <input
          type="search"
          autofocus
          placeholder={say('Forward to')}
          aria-label={say('Forward to')}
          value={typed}
          onInput={(e) => setTyped(e.currentTarget.value)}
        />
        <ul class="options" aria-busy={busy}>
          {rooms.map((c) => (
            <li key={c.room}>
              <button class="option" onClick={() => forward(c.room, c.title)}>
                <RoomFace of={c} />
                <span class="identity">
                  <bdi class="title">{c.title}</bdi>
                  {c.other && <small>@{c.other}</small>}
                </span>
              </button>
            </li>
          ))}
          {people.map((user) => (
            <UserOption key={user.id} user={user} choose={() => forward(chat.directRoom(user.id), user.name)} />
          ))}
        </ul>
        <small role="status">{matches.text === text && !rooms.length && !people.length && (matches.problem ?? say('No results'))}</small>
      </div>
      {problem && <p role="alert">{problem}</p>}
    </Dialog>
  )
}

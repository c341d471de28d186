import { useSignal } from '@preact/signals'
import { useEffect, useMemo, useRef } from 'preact/hooks'
import type { Chat } from '../chat'
import { say } from '../words'
import { Conversation } from './conversation'
import { Sidebar } from './sidebar'

/** The whole page. The room that is open stands in the address, so that going back and links work. */
export function App({ chat }: { chat: Chat }) {
  const at = useSignal(roomOf(location))
  const creating = useSignal(false)
  useEffect(() => {
    const moved = () => (at.value = roomOf(location))
    addEventListener('popstate', moved)
    return () => removeEventListener('popstate', moved)
  }, [])
  const go = (room: string) => {
    history.pushState(null, '', room ? `?room=${encodeURIComponent(room)}` : location.pathname)
    at.value = room
  }
  const invited = chat.conversations.value.some((c) => c.room === at.value && c.inviter)
  const room = useMemo(() => (at.value ? chat.open(at.value) : undefined), [at.value, invited]) // who joins sees it from then on
  const unread = chat.conversations.value.reduce((n, c) => n + (c.muted ? 0 : c.unread), 0)
  useEffect(() => {
    document.title = `${unread ? `(${unread}) ` : ''}${room?.title.value ?? 'Starling'}`
  }, [unread, room?.title.value])
  return (
    <div class={`app ${at.value ? 'reading' : ''}`}>
      <Sidebar chat={chat} at={at.value} go={go} create={() => (creating.value = true)} />
      {room ? <Conversation key={room.id} chat={chat} room={room} back={() => go('')} /> : <main class="empty">{say('Choose a conversation')}</main>}
      {creating.value && <NewRoom chat={chat} go={go} close={() => (creating.value = false)} />}
    </div>
  )
}

const roomOf = (l: Location) => new URLSearchParams(l.search).get('room') ?? ''

function NewRoom({ chat, go, close }: { chat: Chat; go: (room: string) => void; close: () => void }) {
  const dialog = useRef<HTMLDialogElement>(null)
  const title = useSignal('')
  const members = useSignal('')
  const problem = useSignal('')
  useEffect(() => dialog.current?.showModal(), [])
  const create = async (e: Event) => {
    e.preventDefault()
    try {
      const names = members.value.split('\n').map((name) => name.trim())
      go(await chat.create({ title: title.value.trim(), members: names.filter(Boolean) }))
      close()
    } catch (err) {
      problem.value = String((err as Error).message)
    }
  }
  return (
    <dialog ref={dialog} onClose={close} aria-label={say('New room')}>
      <form onSubmit={create}>
        <h2>{say('New room')}</h2>
        <label>
          {say('Room name')}
          <input required autofocus maxLength={100} value={title} onInput={(e) => (title.value = e.currentTarget.value)} />
        </label>
        <label>
          {say('Members, one per line. Leave empty to allow everyone.')}
          <textarea rows={4} value={members} onInput={(e) => (members.value = e.currentTarget.value)} />
        </label>
        {problem.value && <p role="alert">{problem}</p>}
        <footer>
          <button type="button" onClick={close}>
            {say('Cancel')}
          </button>
          <button class="send">{say('Create')}</button>
        </footer>
      </form>
    </dialog>
  )
}

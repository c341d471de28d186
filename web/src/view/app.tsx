import { useSignal } from '@preact/signals'
import { type ComponentChild, Fragment } from 'preact'
import { useEffect, useMemo } from 'preact/hooks'
import type { Chat, Position } from '../chat'
import { say } from '../words'
import { Conversation } from './conversation'
import { type Page, PageContext } from './page'
import { SearchPanel } from './search'
import { Sidebar } from './sidebar'

/** How long a status message is shown, in milliseconds. */
const toastTime = 4000

/** The whole page. The room that is open stands in the address, so that going back and links work. */
export function App({ chat }: { chat: Chat }) {
  const at = useSignal(roomOf(location))
  const target = useSignal<Position | undefined>(undefined)
  const dialog = useSignal<{ key: number; content: ComponentChild }>({ key: 0, content: undefined })
  const toast = useSignal({ text: '' })
  const search = useSignal<{ query: string; room?: string } | undefined>(undefined)
  /** Where the search and the room do not both fit, the search is the visible one. */
  const searchInFront = useSignal(false)
  const page = useMemo((): Page => {
    const go = (room: string, to?: Position) => {
      if (room !== at.peek()) history.pushState(null, '', room ? `?room=${encodeURIComponent(room)}` : location.pathname)
      at.value = room
      target.value = to && { seq: to.seq, thread: to.thread }
      searchInFront.value = false
    }
    return {
      chat,
      go,
      show: (content) => (dialog.value = { key: dialog.peek().key + 1, content }),
      toast: (text) => (toast.value = { text }),
      search(query, room) {
        search.value = { query, room }
        searchInFront.value = true
      },
    }
  }, [chat])
  useEffect(() => {
    const moved = () => {
      at.value = roomOf(location)
      target.value = undefined
    }
    addEventListener('popstate', moved)
    return () => removeEventListener('popstate', moved)
  }, [])
  useEffect(() => {
    const timer = toast.value.text ? setTimeout(() => page.toast(''), toastTime) : undefined
    return () => clearTimeout(timer)
  }, [toast.value])
  const invited = chat.conversations.value.some((c) => c.room === at.value && c.inviter)
  const room = useMemo(() => (at.value ? chat.open(at.value) : undefined), [at.value, invited]) // who joins sees it from then on
  const unread = chat.conversations.value.reduce((n, c) => n + (c.muted ? 0 : c.unread), 0)
  useEffect(() => {
    document.title = `${unread ? `(${unread}) ` : ''}${room?.title.value ?? 'Starling'}`
  }, [unread, room?.title.value])
  return (
    <PageContext.Provider value={page}>
      <div class={`app ${at.value && !(search.value && searchInFront.value) ? 'reading' : ''}`}>
        {search.value ? <SearchPanel request={search.value} at={at.value} close={() => (search.value = undefined)} /> : <Sidebar at={at.value} />}
        {room ? <Conversation key={room.id} room={room} target={target.value} /> : <main class="empty">{say('Choose a conversation')}</main>}
      </div>
      <Fragment key={dialog.value.key}>{dialog.value.content}</Fragment>
      <p class="toast" role="status">
        {toast.value.text}
      </p>
    </PageContext.Provider>
  )
}

const roomOf = (l: Location) => new URLSearchParams(l.search).get('room') ?? ''

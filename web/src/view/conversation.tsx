import { useSignal } from '@preact/signals'
import { useEffect, useLayoutEffect, useRef } from 'preact/hooks'
import type { Chat, Line, Room } from '../chat'
import { dayOf, say } from '../words'
import { latestAnswerTo } from './answer'
import { Away } from './badge'
import { Composer, type Draft } from './composer'
import { Invitation } from './invitation'
import { MarksMenu } from './marks'
import { Message } from './message'
import { People } from './people'
import { useScrollPin } from './scroll'
import { Thread } from './thread'
import { Icon } from './icon'

/** Lines of one user within this time stand under one name. */
const together = 5 * 60_000

/** nearEnd is how close to an end of the list, in pixels, more is fetched or the newest line is kept in sight. */
const nearEnd = 1000

/** One room: what was said, and what the user says. */
export function Conversation({ chat, room, back }: { chat: Chat; room: Room; back: () => void }) {
  const draft = useSignal<Draft>({})
  const side = useSignal<{ thread: Line } | 'people' | undefined>(undefined)
  useEffect(() => {
    draft.value = {}
    side.value = undefined
    return () => room.close()
  }, [room])
  const over = useSignal(false)
  const drag = (e: DragEvent) => {
    if (!e.dataTransfer?.types.includes('Files')) return
    e.preventDefault()
    over.value = e.type === 'dragover'
    if (e.type === 'drop') room.sendFiles([...e.dataTransfer.files])
  }
  const inviter = chat.conversations.value.find((c) => c.room === room.id)?.inviter
  return (
    <main class="conversation" onDragOver={drag} onDragLeave={drag} onDrop={drag}>
      <header>
        <button class="icon back" aria-label={say('Back')} onClick={back}>
          <Icon of="back" />
        </button>
        <h1>{room.title}</h1>
        {!inviter && (
          <button class="people" onClick={() => (side.value = side.value === 'people' ? undefined : 'people')}>
            {room.online} {say('online')}
          </button>
        )}
        <MarksMenu chat={chat} room={room.id} />
      </header>
      <Away link={chat.link} />
      {inviter ? (
        <Invitation room={room} inviter={inviter} back={back} />
      ) : (
        <>
          <Lines room={room} me={chat.me} draft={(d) => (draft.value = d)} thread={(line) => (side.value = { thread: line })} />
          <p class="typing" aria-live="polite">
            {typingText(room.typing.value)}
          </p>
          {room.out.value ? <p class="out">{say('You are no longer in this room')}</p> : <Composer room={room} draft={draft} me={chat.me} />}
        </>
      )}
      {over.value && <p class="drop">{say('Drop files to send them')}</p>}
      {side.value === 'people' && <People room={room} me={chat.me} close={() => (side.value = undefined)} left={back} />}
      {typeof side.value === 'object' && <Thread room={room} root={side.value.thread} me={chat.me} close={() => (side.value = undefined)} />}
    </main>
  )
}

function typingText(who: string[]): string {
  if (!who.length) return ''
  const names = who.length > 3 ? `${who.slice(0, 3).join(', ')} +${who.length - 3}` : who.join(', ')
  return `${names} ${say(who.length > 1 ? 'are typing' : 'is typing')}…`
}

function Lines({ room, me, draft, thread }: { room: Room; me: string; draft: (d: Draft) => void; thread: (line: Line) => void }) {
  const { list, content, atEnd, onScroll, restore } = useScrollPin(() => room.more.peek().after)
  const fetching = useRef(false)
  const lines = room.lines.value
  const more = room.more.value
  const latestAnswer = latestAnswerTo(me, lines)

  // What comes above must not move what is being read; what comes below is shown to who reads the end, or has said it.
  const sent = lines.findLast((l) => l.user === me && !l.seq)?.id
  useLayoutEffect(() => {
    if (sent) atEnd.value = true
  }, [sent])
  useLayoutEffect(restore, [lines])
  const look = async () => {
    const el = list.current!
    const below = el.scrollHeight - el.scrollTop - el.clientHeight
    onScroll()
    const last = lines.findLast((l) => l.seq > 0)
    if (atEnd.value && last && document.hasFocus()) room.seen(last.seq)
    if (fetching.current) return
    fetching.current = true
    try {
      if (el.scrollTop < nearEnd && more.before) await room.earlier()
      else if (below < nearEnd && more.after) await room.later()
    } finally {
      fetching.current = false
    }
  }
  useEffect(() => {
    void look()
    const again = () => void look()
    addEventListener('focus', again)
    return () => removeEventListener('focus', again)
  }, [lines])
  // By the arrow keys from message to message, whose deeds the Tab key reaches then.
  const walk = (e: KeyboardEvent) => {
    if (e.key !== 'ArrowUp' && e.key !== 'ArrowDown') return
    const all = [...list.current!.querySelectorAll('article')]
    const at = all.indexOf((e.target as Element).closest('article')!)
    const next = at < 0 ? all.at(-1) : all[e.key === 'ArrowUp' ? at - 1 : at + 1]
    if (!next) return
    e.preventDefault()
    next.focus()
  }
  const newest = async () => {
    if (more.after) await room.around(Number.MAX_SAFE_INTEGER)
    atEnd.value = true
    list.current!.scrollTop = list.current!.scrollHeight
  }
  return (
    <div class="lines" ref={list} role="log" aria-label={room.title.value} tabIndex={0} onScroll={look} onKeyDown={walk}>
      {more.before && (
        <button class="earlier" onClick={() => room.earlier()}>
          {say('Show earlier messages')}
        </button>
      )}
      <div ref={content}>
        {lines.map((line, i) => {
          const last = lines[i - 1]
          const day = !last || dayOf(last.at) !== dayOf(line.at)
          const fresh = room.unreadAfter.value > 0 && line.seq > room.unreadAfter.value && (!last || last.seq <= room.unreadAfter.value)
          return (
            <div class="line" key={line.id} data-seq={line.seq}>
              {day && <h2 class="day">{dayOf(line.at)}</h2>}
              {fresh && line.user !== me && <h2 class="fresh">{say('New messages')}</h2>}
              <Message
                line={line}
                me={me}
                room={room}
                follows={!day && !fresh && !line.notice && !last?.notice && last?.user === line.user && line.at - last.at < together}
                answers={line.replyTo ? lines.find((l) => l.seq === line.replyTo) : undefined}
                latestAnswer={line === latestAnswer}
                draft={draft}
                thread={thread}
              />
            </div>
          )
        })}
      </div>
      <button class={`newest ${atEnd.value && !more.after ? 'gone' : ''}`} onClick={newest} aria-label={say('Jump to latest')}>
        <Icon of="down" />
      </button>
    </div>
  )
}

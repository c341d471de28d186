import { useSignal } from '@preact/signals'
import { useEffect, useRef } from 'preact/hooks'
import type { Chat, Conversation } from '../chat'
import { nextTheme, theme } from '../theme'
import { say, whenOf } from '../words'
import { Badge } from './badge'
import { Face } from './face'
import { Icon } from './icon'

/** The conversations, and the way to others. */
export function Sidebar({ chat, at, go, create }: { chat: Chat; at: string; go: (room: string) => void; create: () => void }) {
  const text = useSignal('')
  const archive = useSignal(false)
  const field = useRef<HTMLInputElement>(null)
  useEffect(() => {
    const search = (e: KeyboardEvent) => {
      if ((e.ctrlKey || e.metaKey) && e.key === 'k') {
        e.preventDefault()
        field.current?.focus()
      }
    }
    addEventListener('keydown', search)
    return () => removeEventListener('keydown', search)
  }, [])
  const open = (room: string) => {
    text.value = ''
    go(room)
  }
  const name = text.value.trim()
  const found = name ? chat.find(name) : []
  const known = chat.conversations.value
    .filter((c) => (name || c.archived === archive.value) && c.title.toLowerCase().includes(name.toLowerCase()))
    .sort((a, b) => Number(b.room === found[0]?.room) - Number(a.room === found[0]?.room))
  const archived = chat.conversations.value.filter((c) => c.archived).length
  const others = found.filter((f) => !known.some((c) => c.room === f.room))
  return (
    <nav class="sidebar" aria-label={say('Choose a conversation')}>
      <header>
        <Face name={chat.me} />
        <strong>{chat.me}</strong>
        <button class="icon" title={`${say('Theme')}: ${say(theme.value)}`} aria-label={`${say('Theme')}: ${say(theme.value)}`} onClick={nextTheme}>
          <Icon of="theme" />
        </button>
        <button class="icon" title={say('New room')} aria-label={say('New room')} onClick={create}>
          <Icon of="add" />
        </button>
      </header>
      <input
        ref={field}
        type="search"
        placeholder={say('Search or start a conversation')}
        aria-label={say('Search or start a conversation')}
        value={text}
        onInput={(e) => (text.value = e.currentTarget.value)}
        onKeyDown={(e) => {
          if (e.key === 'Escape') text.value = ''
          const first = known[0] ?? others[0]
          if (e.key === 'Enter' && name && first) open(first.room)
        }}
      />
      <ul class="conversations">
        {known.map((c) => (
          <Item key={c.room} c={c} here={c.room === at} open={() => open(c.room)} />
        ))}
        {others.map((f) => (
          <li key={f.room}>
            <button onClick={() => open(f.room)}>
              <Face name={f.name} />
              <span class="title">{f.deed}</span>
            </button>
          </li>
        ))}
        {!known.length && !others.length && <li class="nothing">{name ? say('No results') : say('No conversations yet')}</li>}
      </ul>
      {(archived > 0 || archive.value) && (
        <button class="archive" aria-pressed={archive.value} onClick={() => (archive.value = !archive.value)}>
          {archive.value ? say('Back to all conversations') : `${say('Archive')} (${archived})`}
        </button>
      )}
      <Badge link={chat.link} />
    </nav>
  )
}

function Item({ c, here, open }: { c: Conversation; here: boolean; open: () => void }) {
  return (
    <li>
      <button class={here ? 'here' : ''} aria-current={here} onClick={open}>
        <Face name={c.title} />
        <span class="title">
          {c.pinned && <Icon of="pin" />}
          {c.title}
        </span>
        {c.last && <time dateTime={new Date(c.last.at).toISOString()}>{whenOf(c.last.at)}</time>}
        <span class="last">{c.inviter ? say('invited by {}', c.inviter) : c.last && `${c.last.user}: ${c.last.text}`}</span>
        {c.unread > 0 && (
          <span class={`unread ${c.muted ? 'muted' : ''} ${c.mentions ? 'mentioned' : ''}`} aria-label={`${c.unread} ${say('New messages')}`}>
            {c.mentions ? '@' : ''}
            {c.unread > 99 ? '99+' : c.unread}
          </span>
        )}
      </button>
    </li>
  )
}

import { useEffect, useLayoutEffect, useMemo, useRef, useState } from 'preact/hooks'
import type { Hit, SearchState } from '../chat'
import { namedMentions, possibleMentions } from '../core'
import { say, whenOf } from '../words'
import { moveFocus } from './dialog'
import { Avatar } from './face'
import { IconButton } from './icon'
import { useNames, usePage } from './page'
import { typingPause } from './picker'

interface Props {
  request: { query: string; room?: string }
  /** The open room. */
  at: string
  close: () => void
}

/** The message search. It takes the place of the conversation list, so that the hits stay while their rooms are opened. */
export function SearchPanel({ request, at, close }: Props) {
  const { chat } = usePage()
  const search = useMemo(() => chat.search(), [chat])
  const [query, setQuery] = useState(request.query)
  const [room, setRoom] = useState(request.room)
  const field = useRef<HTMLInputElement>(null)
  useLayoutEffect(() => {
    if (request.query) setQuery(request.query)
    setRoom(request.room)
    field.current!.focus()
  }, [request])
  useEffect(() => {
    const timer = setTimeout(() => search.start(query, room), 2 * typingPause)
    return () => clearTimeout(timer)
  }, [query, room])
  useEffect(() => () => void search.start(''), [search])
  const state = search.state.value
  const scope = room ?? at
  return (
    <section
      class="sidebar search"
      role="search"
      aria-label={say('Search messages')}
      onKeyDown={(e) => {
        moveFocus(e)
        if (e.key !== 'Escape' || e.isComposing) return
        e.stopPropagation()
        close()
      }}
    >
      <header>
        <IconButton of="back" label={say('Close search')} onClick={close} />
        <input
          ref={field}
          type="search"
          placeholder={say('Search messages')}
          aria-label={say('Search messages')}
          value={query}
          onInput={(e) => setQuery(e.currentTarget.value)}
          onKeyDown={(e) => e.key === 'Enter' && !e.isComposing && state.status === 'done' && search.start(query, room)}
        />
      </header>
      <div class="scopes">
        <button aria-pressed={!room} onClick={() => setRoom(undefined)}>
          {say('All conversations')}
        </button>
        {scope && (
          <button aria-pressed={!!room} onClick={() => setRoom(scope)}>
            {say('In {}', chat.describe(scope).title)}
          </button>
        )}
      </div>
      <div class="results">
        <ul>
          {state.hits.map((hit) => (
            <Result key={`${hit.seq} ${hit.room}`} hit={hit} />
          ))}
        </ul>
        {state.problem && <p role="alert">{state.problem}</p>}
        <p class="nothing" role="status">
          {statusOf(state)}
        </p>
        {state.more && (
          <button class="earlier" onClick={() => search.more()}>
            {say('Search older messages')}
          </button>
        )}
      </div>
    </section>
  )
}

function statusOf({ status, hits, more, incomplete, problem }: SearchState): string {
  if (status === 'idle') return say('Narrow a search with "a phrase", from:ID, has:file or before:2026-01-31.')
  if (status === 'searching') return `${say('Searching')}…`
  if (incomplete) return say('Some conversations could not be searched.')
  return hits.length || more || problem ? '' : say('No results')
}

function Result({ hit }: { hit: Hit }) {
  const { chat, go } = usePage()
  const nameOf = useNames()
  return (
    <li>
      <button class="excerpt" onClick={() => go(hit.room, hit)}>
        <Avatar user={hit.user} />
        <bdi class="title">{nameOf(hit.user)}</bdi>
        <time dateTime={new Date(hit.at).toISOString()}>{whenOf(hit.at)}</time>
        <small>
          <bdi>{chat.describe(hit.room).title}</bdi>
          {hit.thread && ` · ${say('Thread')}`}
        </small>
        <span class="words" dir="auto">
          {hit.parts.map(({ text, match }) => (match ? <mark>{text}</mark> : namedMentions(text, possibleMentions(text), nameOf)))}
        </span>
      </button>
    </li>
  )
}

import { directRoom, type StarlingError } from '@starling-im/client'
import { type ReactNode, useEffect, useState } from 'react'
import { ConversationSummary } from '../components/conversation-list.js'
import { Icon, type IconName } from '../components/icon.js'
import { useLabels } from '../components/labels.js'
import { hasNamesake } from '../core/names.js'
import type { ConversationItem } from '../hooks/conversations.js'
import { loadPermissions } from '../hooks/permissions.js'
import { useProfiles } from '../hooks/profiles.js'
import { useClient, useConnection } from '../hooks/provider.js'
import { useUserSearch } from '../hooks/users.js'
import { useBeforePaint } from '../ui/effects.js'
import { useListing } from './listing.js'
import { nobodyFound, UserOption } from './people-picker.js'

interface FinderProps {
  /** `@text` looks only for people, and `#text` only for rooms. */
  typed: string
  /** Enter was pressed. It takes effect once the people have been found. */
  entered: boolean
  onEntered(): void
  onOpen(room: string): void
  onSearch(query: string): void
}

/** The conversations and people that match the text in the sidebar's field. */
export function Finder({ typed, entered, onEntered, onOpen, onSearch }: FinderProps): ReactNode {
  const labels = useLabels()
  const me = useClient()?.user ?? ''
  const name = typed.replace(/^[@#]/, '')
  const [wantsPeople, wantsRooms] = [typed[0] !== '#', typed[0] !== '@']
  const matches = useUserSearch(wantsPeople ? name : undefined)
  const openable = useOpenable(wantsRooms ? name : '')
  const settled = wantsPeople ? matches.text === name : openable !== undefined
  const candidates = useListing().filter((c) => (c.otherUser ? wantsPeople : wantsRooms))
  const others = useProfiles(candidates.map((c) => c.otherUser ?? ''))
  const isExact = (c: ConversationItem) => (c.otherUser ?? c.room) === name
  const known = candidates
    .filter((c, i) => isExact(c) || (c.title || others[i]?.name || c.room).toLowerCase().includes(name.toLowerCase()))
    .sort((a, b) => Number(isExact(b)) - Number(isExact(a)))
  const people = matches.users.map(({ user }) => user).filter((user) => !known.some((c) => c.otherUser === user))
  if (!wantsRooms && name && settled && matches.incomplete && people.length + known.length === 0) people.push(name) // an unchecked ID
  const isAmbiguous = (user: string) => matches.users.some((u) => u.user === user && hasNamesake(matches.users, u.name))
  useBeforePaint(() => {
    const [first] = known
    if (!entered || !(settled || (first && isExact(first)))) return
    onEntered()
    const person = people.find((user) => user === name || (!first && !people.includes(name)))
    if (first && (!person || isExact(first))) onOpen(first.room)
    else if (person) onOpen(directRoom(me, person))
    else if (!wantsPeople && openable) onOpen(name)
    else if (wantsPeople && wantsRooms) onSearch(typed) // a text that names nothing must not create a room
  })
  const offer = (icon: IconName, label: string, onClick: () => void) => (
    <li>
      <button type="button" className="starling-option" onClick={onClick}>
        <span className="starling-tool">
          <Icon name={icon} />
        </span>
        {label}
      </button>
    </li>
  )
  return (
    <div className="starling-results starling-finder">
      <ul className="starling-conversations">
        {known.map((c) => (
          <li key={c.room}>
            <button type="button" onClick={() => onOpen(c.room)}>
              <ConversationSummary conversation={c} />
            </button>
          </li>
        ))}
      </ul>
      <ul>
        {people.map((user) => (
          <li key={user}>
            <UserOption user={user} ambiguous={isAmbiguous(user)} onClick={() => onOpen(directRoom(me, user))} />
          </li>
        ))}
        {wantsPeople && settled && people.length + known.length === 0 && <li className="starling-empty">{nobodyFound(labels, matches)}</li>}
        {wantsPeople && wantsRooms && offer('search', labels.searchMessagesFor(typed), () => onSearch(typed))}
        {!wantsPeople && openable === false && known.length === 0 && <li className="starling-empty">{labels.noResults}</li>}
        {wantsRooms && openable && !known.some((c) => c.room === name) && offer('add', labels.openPublicRoom(name), () => onOpen(name))}
      </ul>
    </div>
  )
}

/** How long typing must pause before a room is looked up, in milliseconds. */
const lookupDelay = 200

/** Returns whether a room exists or a message would create it, and undefined until that is known. An unreachable room may exist. */
function useOpenable(room: string): boolean | undefined {
  const client = useClient()
  const online = useConnection().state === 'connected'
  const [result, setResult] = useState<{ room: string; openable: boolean }>()
  useEffect(() => {
    if (!client || !room) return
    const abort = new AbortController()
    const exists = () =>
      client
        .room(room)
        .messages({ limit: 1, signal: abort.signal })
        .then(
          ({ head }) => head > 0,
          (error: StarlingError) => error.code === 'unavailable',
        )
    const timer = setTimeout(async () => {
      const openable = (await loadPermissions(client, room, abort.signal)).create_by_sending || (await exists())
      if (!abort.signal.aborted) setResult({ room, openable })
    }, lookupDelay)
    return () => {
      clearTimeout(timer)
      abort.abort()
    }
  }, [client, room])
  return !online || (result?.room === room ? result.openable : undefined)
}

import type { ReactNode } from 'react'
import { namedMentions, possibleMentions } from '../core/mentions.js'
import { printable } from '../core/text.js'
import { type ConversationItem, useConversations } from '../hooks/conversations.js'
import { usePresence } from '../hooks/presence.js'
import { useProfile, useProfiles } from '../hooks/profiles.js'
import { useClient, useConnection } from '../hooks/provider.js'
import { Picture, useRoomLook } from './avatar.js'
import { useLabels } from './labels.js'
import { Problem, useAction } from './problem.js'
import { sameDay, Time } from './time.js'

/** Presence is shown for this many direct conversations, which leaves room in the client's watch list. */
const maxPresence = 50

export interface ConversationListProps {
  /** The room that is open. */
  selected?: string
  onSelect(room: string): void
  /** Chooses the conversations to show. Default: those that are not archived. */
  filter?(conversation: ConversationItem): boolean
  className?: string
}

/** The user's conversations, with their last messages and unread counts. */
export function ConversationList({ selected, onSelect, filter = (c) => !c.archived, className = '' }: ConversationListProps): ReactNode {
  const labels = useLabels()
  const { conversations, loading, error, hasMore, loadMore } = useConversations()
  const closed = useConnection().state === 'closed'
  const [run, loadError] = useAction()
  const shown = conversations.filter(filter)
  const presence = usePresence(shown.flatMap((c) => c.otherUser ?? []).slice(0, maxPresence))
  return (
    <nav className={`starling starling-conversations ${className}`} aria-label={labels.conversations}>
      <ul>
        {shown.map((c) => (
          <li key={c.room}>
            <button type="button" aria-current={c.room === selected} onClick={() => onSelect(c.room)}>
              <Summary conversation={c} online={presence.get(c.otherUser ?? '') === 'online'} />
            </button>
          </li>
        ))}
      </ul>
      {shown.length === 0 && !error && !closed && <p className="starling-empty">{loading ? labels.loading : labels.noConversations}</p>}
      {hasMore && (
        <button type="button" className="starling-link" onClick={() => run(loadMore)}>
          {labels.moreConversations}
        </button>
      )}
      <Problem error={closed ? undefined : (error ?? loadError)} />
    </nav>
  )
}

function Summary({ conversation, online }: { conversation: ConversationItem; online: boolean }): ReactNode {
  const labels = useLabels()
  const { room, title, otherUser, last, role, unread, muted } = conversation
  const look = useRoomLook(room, title, otherUser)
  const me = useClient()?.user
  const author = useProfile(last?.user ?? '')
  const mentioned = possibleMentions(last?.preview ?? '')
  const names = useProfiles(mentioned)
  const text = printable(namedMentions(last?.preview ?? '', mentioned, (id) => names[mentioned.indexOf(id)]?.name ?? id))
  const prefix = text && last?.user !== otherUser && <bdi>{last?.user === me ? labels.you : author.name}: </bdi>
  return (
    <>
      <Picture {...look} online={online} />
      <bdi className="starling-title">{look.name}</bdi>
      {last && <Time of={last.time} as={sameDay(last.time, new Date()) ? 'clock' : 'date'} />}
      <span className="starling-preview">
        {prefix}
        <bdi>{role === 'invited' ? labels.invitation : text}</bdi>
      </span>
      {unread > 0 && (
        <span className="starling-unread" data-muted={muted} role="img" aria-label={labels.unread(unread)}>
          {unread > 99 ? '99+' : unread}
        </span>
      )}
    </>
  )
}

import { type ReactNode, useContext } from 'react'
import { type ConversationItem, useConversations } from '../hooks/conversations.js'
import { usePresence } from '../hooks/presence.js'
import { useProfile } from '../hooks/profiles.js'
import { useConnection } from '../hooks/provider.js'
import { useUnlistedTitle } from '../hooks/room-title.js'
import { Preview, UnreadCount } from '../shell/excerpt.js'
import { ListingContext, useListing } from '../shell/listing.js'
import { replaceable } from '../ui/components.js'
import { Avatar, Picture, useRoomLook } from './avatar.js'
import { Icon } from './icon.js'
import { useLabels } from './labels.js'
import { Problem, useAction } from './problem.js'
import { Time } from './time.js'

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
export const ConversationList = replaceable('ConversationList', function ConversationList(props): ReactNode {
  const { selected, onSelect, filter = (c) => !c.archived, className = '' } = props
  const labels = useLabels()
  const { loading, error, hasMore, loadMore } = useConversations()
  const closed = useConnection().state === 'closed'
  const [run, loadError] = useAction()
  const shown = useListing().filter(filter)
  const presence = usePresence(shown.flatMap((c) => c.otherUser ?? []).slice(0, maxPresence))
  return (
    <nav className={`starling starling-conversations ${className}`} aria-label={labels.conversations}>
      <ul>
        {shown.map((c) => (
          <li key={c.room}>
            <button type="button" aria-current={c.room === selected} onClick={() => onSelect(c.room)}>
              <ConversationSummary conversation={c} online={presence.get(c.otherUser ?? '') === 'online'} />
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
})

export interface ConversationSummaryProps {
  conversation: ConversationItem
  /** The other user of a direct conversation is online. */
  online?: boolean
}

/** The content of a row in the conversation list. */
export const ConversationSummary = replaceable('ConversationSummary', function ConversationSummary({ conversation, online }): ReactNode {
  const labels = useLabels()
  const { room, title, otherUser, last, role, unread, markedUnread, mentions, muted, pinned } = conversation
  const unlistedTitle = useUnlistedTitle(role || title || otherUser ? '' : room)
  const look = useRoomLook(room, title || unlistedTitle, otherUser)
  const author = useProfile(last?.user ?? '')
  // A last message without a seq waits on the node, and is more useful than the notice.
  const waiting = useContext(ListingContext).uplink.waiting.includes(room) && last?.seq !== 0 && labels.waitingForSite
  const invitation = role === 'invited' && (
    <>
      {labels.invitation}
      {last && (
        <>
          : <bdi>{author.name}</bdi>
        </>
      )}
    </>
  )
  const count = unread || Number(markedUnread)
  return (
    <>
      {otherUser ? <Avatar user={otherUser} online={online} /> : <Picture {...look} />}
      <bdi className="starling-title">{look.name}</bdi>
      {last && <Time of={last.time} as="recent" />}
      <span className="starling-preview">{waiting || invitation || <Preview of={last} unnamed={otherUser} />}</span>
      <UnreadCount count={count} muted={muted} mentioned={mentions.length > 0} />
      {count === 0 && (pinned || muted) && <Icon name={pinned ? 'pin' : 'mute'} />}
    </>
  )
})

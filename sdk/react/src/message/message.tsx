import { callOf } from '@starling-im/client/incoming-calls'
import { type ReactNode, useContext, useId, useState } from 'react'
import { CallSummary, GroupCallSummary } from '../calls/summary.js'
import { Avatar, UserBadge } from '../components/avatar.js'
import { Icon } from '../components/icon.js'
import { useLabels } from '../components/labels.js'
import { Quote, useIsUnreadable } from '../components/quote.js'
import { Time } from '../components/time.js'
import { QueuedFiles } from '../compose/queued.js'
import { groupCallOf } from '../core/group-call.js'
import { type ChatMessage, wordsOf } from '../core/message.js'
import { handleOf, isIntegration } from '../core/names.js'
import { UnreadableReason } from '../e2ee/index.js'
import { useSingleMessage } from '../hooks/messages.js'
import { useProfile } from '../hooks/profiles.js'
import { useClient } from '../hooks/provider.js'
import { useList } from '../list/context.js'
import { Boundary } from '../ui/boundary.js'
import { ComponentsContext, replaceable } from '../ui/components.js'
import { useAppeared } from '../ui/effects.js'
import { useLongPress } from '../ui/long-press.js'
import { useOverlays } from '../ui/overlays.js'
import { MessageToolbar, PreparedMenu } from './actions.js'
import { Answer } from './answer.js'
import { Attachments } from './attachments.js'
import { Footer, MessageStatus } from './footer.js'
import { FirstLinkPreview } from './link-preview.js'
import { MessageText } from './text.js'

/** The props of `Message`, and of a replacement for it. */
export interface MessageProps {
  /** The message to show. Each change, such as an edit or a reaction, is a new object. */
  message: ChatMessage
  /** It follows a message of the same user, and has no heading of its own. */
  continued?: boolean
  /** The message that it replies to, if the list has that. */
  quoted?: ChatMessage
  /** It is the user's own, and another user has read it. */
  read?: boolean
  /** It is a bot's latest answer to the user, which can be regenerated. */
  latestAnswer?: boolean
}

/** A message with its author, content, reactions and actions. */
export const Message = replaceable('Message', function Message(props): ReactNode {
  const { message } = props
  const { user, seq, deleted, status, event } = message
  const labels = useLabels()
  const list = useList()
  const { show } = useOverlays()
  const { name } = useProfile(user)
  const me = useClient()?.user ?? ''
  const heading = useId()
  const [revealed, setRevealed] = useState(false)
  const openMenu = seq > 0 && !deleted ? (anchor: DOMRect) => show(<PreparedMenu {...{ message, anchor, list }} />) : undefined
  const press = useLongPress(openMenu)
  if (list.blocked?.has(user) && !revealed) {
    return (
      <p className="starling-notice">
        {labels.blockedMessage}{' '}
        <button type="button" className="starling-link" onClick={() => setRevealed(true)}>
          {labels.show}
        </button>
      </p>
    )
  }
  const [own, continued] = [user === me, !!props.continued && !revealed]
  const mentioned = event.mentions?.includes(me) || event.everyone === 'member'
  const highlighted = mentioned && !own && !deleted
  const absence = status === 'undelivered' ? labels.undelivered : labels.deleted
  const headed = !continued && !own
  const author = <bdi title={handleOf(user)}>{own ? labels.you : name}</bdi>
  return (
    <article
      className="starling-message"
      tabIndex={-1}
      aria-labelledby={heading}
      data-own={own}
      data-continued={continued}
      data-status={status}
      data-mentioned={highlighted || undefined}
      {...press}
    >
      {headed && (
        <span className="starling-portrait">
          <Avatar user={user} />
        </span>
      )}
      <div id={heading} className={headed ? 'starling-byline' : 'starling-hidden'}>
        {headed && list.onOpenUser ? (
          <button type="button" onClick={() => list.onOpenUser?.(user)}>
            {author}
          </button>
        ) : (
          author
        )}
        {!own && <UserBadge user={user} />}
      </div>
      <div className="starling-line">
        {deleted ? <div className="starling-bubble starling-deleted">{absence}</div> : <Bubble {...props} />}
        {openMenu && <MessageToolbar message={message} onOpenMenu={openMenu} />}
      </div>
      <Footer message={message} />
    </article>
  )
})

function Bubble({ message, quoted, read, latestAnswer }: MessageProps): ReactNode {
  const labels = useLabels()
  const { event, seq } = message
  const text = wordsOf(message)
  const { messageTypes = {} } = useContext(ComponentsContext)
  const Custom = Object.hasOwn(messageTypes, event.type) ? messageTypes[event.type] : undefined
  const underQuestion = event.stream && event.replyTo === seq - 1
  const [call, me] = [callOf(event), useClient()?.user]
  if (useIsUnreadable(message)) return <Unreadable message={message} read={read} />
  // Browsers ignore this without a valid colour.
  const colorBar = isIntegration(message.user) ? { borderInlineStart: `4px solid ${event.metadata?.color}` } : undefined
  const content = event.stream ? <Answer {...{ message, quoted, latestAnswer }} /> : text && <MessageText message={message} text={text} />
  const groupCall = groupCallOf(event)
  const summary = call ? (
    <CallSummary call={call} own={message.user === me} />
  ) : (
    groupCall && <GroupCallSummary call={groupCall} room={message.room} />
  )
  return (
    <div className="starling-bubble" data-streaming={event.stream?.state === 'open'} style={colorBar}>
      {event.forward && <Forwarded {...event.forward} />}
      {!!event.replyTo && !underQuestion && <RepliedTo room={message.room} seq={event.replyTo} loaded={quoted} />}
      <Boundary resetKey={message} fallback={<em>{labels.unreadable}</em>}>
        {!!message.uploads?.length && <QueuedFiles files={message.uploads} failed={!!message.error} />}
        {!Custom && message.attachments.length > 0 && <Attachments message={message} />}
        {Custom ? <Custom message={message} /> : (summary ?? content)}
        {!Custom && <FirstLinkPreview message={message} />}
      </Boundary>
      <MessageStatus message={message} read={read} />
    </div>
  )
}

function Unreadable({ message, read }: MessageProps): ReactNode {
  const { unreadable } = message.event
  return (
    <div className="starling-bubble">
      <span className="starling-lines">
        <em className="starling-inline">
          <Icon name="lock" />
          {useLabels().encryptedMessage}
        </em>
        {unreadable && <UnreadableReason reason={unreadable} />}
      </span>
      <MessageStatus message={message} read={read} />
    </div>
  )
}

function Forwarded({ user = '', time }: { user?: string; time?: Date }): ReactNode {
  const labels = useLabels()
  const { name } = useProfile(user)
  return (
    <small className="starling-forwarded" title={user && handleOf(user)}>
      <Icon name="forward" /> <bdi>{user ? labels.forwardedFrom(name) : labels.forwarded}</bdi>
      {time && (
        <>
          {' '}
          · <Time of={time} as="recent" />
        </>
      )}
    </small>
  )
}

function RepliedTo({ room, seq, loaded }: { room: string; seq: number; loaded?: ChatMessage }): ReactNode {
  const labels = useLabels()
  const { blocked, show } = useList()
  const [ref, appeared] = useAppeared()
  const message = useSingleMessage(room, appeared && !loaded ? seq : undefined) ?? loaded
  return (
    <button ref={ref} type="button" className="starling-replied" onClick={() => show?.(seq, message?.event.thread)}>
      {message && !blocked?.has(message.user) ? (
        <Quote message={message} />
      ) : (
        <span className="starling-quote">
          <bdi>…</bdi>
          <span>{message ? labels.blockedMessage : labels.earlierMessage}</span>
        </span>
      )}
    </button>
  )
}

import { memo, type ReactNode, type RefObject, useCallback, useEffect, useRef } from 'react'
import type { ChatMessage } from '../core/message.js'
import { moveMessageFocus } from '../core/scroll.js'
import { type Messages, useMessages } from '../hooks/messages.js'
import { useConnection, useSession } from '../hooks/provider.js'
import { Icon } from './icon.js'
import { useLabels } from './labels.js'
import { isWritten, Message, Notice, type RenderText } from './message.js'
import { Problem, useAction } from './problem.js'
import { useScrolling } from './scrolling.js'
import { sameDay, Time } from './time.js'

/** Messages of one user within this many milliseconds share a heading. */
const groupWithin = 5 * 60_000

export interface MessageListProps {
  room: string
  /** Adds buttons that open a message's thread. */
  onOpenThread?(root: number): void
  /** Replaces the plain text, for example with Markdown. Users write the text, so never insert it as HTML. */
  renderText?: RenderText
  /** Marks the room as read while its end is in view and the page has the focus. Default: true. */
  markRead?: boolean
  className?: string
}

/** A room's messages. Give it a bounded height: it scrolls, and loads older messages as the reader nears the top. */
export function MessageList({ room, ...props }: MessageListProps): ReactNode {
  const labels = useLabels()
  return <Log key={JSON.stringify([useSession().identity, room])} timeline={useMessages(room)} label={labels.messages} {...props} />
}

interface LogProps extends Omit<MessageListProps, 'room'> {
  timeline: Messages
  label: string
  /** Shown before the first message. */
  lead?: ReactNode
}

export function Log({ timeline, label, lead, onOpenThread, renderText, markRead = true, className = '' }: LogProps): ReactNode {
  const labels = useLabels()
  const { list, content, atEnd, onScroll, scrollToLatest, error } = useScrolling(timeline)
  const [run, clickError] = useAction()
  const connection = useConnection()
  const { loading, hasOlder } = timeline
  const rows = timeline.messages.filter((m) => isWritten(m) || labels.notice(m.event.kind, '', ''))
  const askedBy = ({ event }: ChatMessage) => (event.stream?.state === 'open' ? rows.find((m) => m.seq === event.replyTo)?.user : undefined)
  const openThread = useStable(onOpenThread)
  useReadMarker(timeline, list, markRead && atEnd)
  const problem = (connection.state === 'closed' && connection.error) || timeline.error || error || clickError
  return (
    <div className={`starling starling-messages ${className}`}>
      <div
        ref={list}
        className="starling-log"
        role="log"
        aria-label={label}
        aria-live={atEnd && !loading ? 'polite' : 'off'} // history that loads above is not news
        // biome-ignore lint/a11y/noNoninteractiveTabindex: the keyboard must reach what scrolls
        tabIndex={0}
        onScroll={onScroll}
        onKeyDown={(event) => moveMessageFocus(event.currentTarget, event)}
      >
        <div ref={content}>
          {lead}
          {hasOlder && (
            <button type="button" className="starling-link starling-older" onClick={() => run(timeline.loadOlder)}>
              {labels.olderMessages}
            </button>
          )}
          {rows.map((message, i) => (
            <Row
              key={message.key}
              message={message}
              previous={rows[i - 1]}
              askedBy={askedBy(message)}
              renderText={renderText}
              onOpenThread={openThread}
            />
          ))}
          {rows.length === 0 && !lead && !problem && <p className="starling-empty">{loading ? labels.loading : labels.noMessages}</p>}
        </div>
      </div>
      <Problem error={problem} />
      {!atEnd && (
        <button type="button" className="starling-latest" aria-label={labels.latestMessages} onClick={scrollToLatest}>
          <Icon name="down" />
        </button>
      )}
    </div>
  )
}

interface RowProps extends Pick<MessageListProps, 'renderText' | 'onOpenThread'> {
  message: ChatMessage
  previous: ChatMessage | undefined
  askedBy: string | undefined
}

const Row = memo(function Row({ message, previous, ...props }: RowProps): ReactNode {
  const newDay = !previous || !sameDay(previous.time, message.time)
  const continued = !newDay && isWritten(previous) && previous.user === message.user && +message.time - +previous.time < groupWithin
  return (
    <div className="starling-row" data-seq={message.seq}>
      {newDay && (
        <p className="starling-day">
          <Time of={message.time} as="day" />
        </p>
      )}
      {isWritten(message) ? <Message message={message} continued={continued} {...props} /> : <Notice message={message} />}
    </div>
  )
})

/** Gives an inline callback a fixed identity, so that it does not render every message again. */
function useStable(callback: ((seq: number) => void) | undefined): typeof callback {
  const latest = useRef(callback)
  useEffect(() => {
    latest.current = callback
  })
  const stable = useCallback((seq: number) => latest.current?.(seq), [])
  return callback && stable
}

function useReadMarker(timeline: Messages, list: RefObject<HTMLElement | null>, enabled: boolean): void {
  useEffect(() => {
    if (!enabled) return
    const mark = () => document.hasFocus() && list.current?.clientHeight && timeline.markRead()
    mark()
    window.addEventListener('focus', mark)
    return () => window.removeEventListener('focus', mark)
  }, [timeline, list, enabled])
}

import { memo, type ReactNode, useId } from 'react'
import { namedMentions } from '../core/mentions.js'
import type { Attachment, ChatMessage } from '../core/message.js'
import { printable } from '../core/text.js'
import { useMessageActions } from '../hooks/messages.js'
import { useProfile, useProfiles } from '../hooks/profiles.js'
import { connected, useClient } from '../hooks/provider.js'
import { useStreamedMessage } from '../hooks/stream.js'
import { Avatar } from './avatar.js'
import { Icon } from './icon.js'
import { useLabels } from './labels.js'
import { Problem, useAction } from './problem.js'
import { Time } from './time.js'

/** Renders a message's text, which grows while the message is streamed. */
export type RenderText = (text: string, message: ChatMessage) => ReactNode

interface Props {
  message: ChatMessage
  /** It follows a message of the same user, and has no heading of its own. */
  continued?: boolean
  /** The author of the message that a growing one answers. */
  askedBy?: string
  renderText?: RenderText
  onOpenThread?(root: number): void
}

type Run = (action: () => unknown) => void

/** Whether an entry of the history is something that a user wrote, unlike a join. */
export const isWritten = ({ event }: ChatMessage): boolean => event.kind === 'message' || event.kind === 'action'

export const Message = memo(function Message({ message, continued = false, askedBy, renderText, onOpenThread }: Props): ReactNode {
  const labels = useLabels()
  const { name } = useProfile(message.user)
  const own = useClient()?.user === message.user
  const [run, error] = useAction()
  const { toggleReaction } = useMessageActions(message.room)
  const heading = useId()
  const { seq, deleted, replies, status } = message
  return (
    <article
      className="starling-message"
      tabIndex={-1}
      aria-labelledby={heading}
      data-own={own}
      data-continued={continued}
      data-status={status}
    >
      {!continued && !own && <Avatar user={message.user} />}
      <div id={heading} className={continued ? 'starling-hidden' : 'starling-byline'}>
        <bdi title={`@${message.user}`}>{own ? labels.you : name}</bdi> <Time of={message.time} as="clock" />
      </div>
      <div className="starling-line">
        {deleted ? (
          <div className="starling-bubble starling-deleted">{labels.deleted}</div>
        ) : (
          <Body {...{ message, askedBy, renderText, run }} />
        )}
        {onOpenThread && seq > 0 && !deleted && (
          <button type="button" className="starling-tool" title={labels.replyInThread} onClick={() => onOpenThread(seq)}>
            <Icon name="reply" />
            <span className="starling-hidden">{labels.replyInThread}</span>
          </button>
        )}
      </div>
      <div className="starling-footer">
        {message.reactions.map(({ key, count, mine }) => (
          <button
            key={key}
            type="button"
            className="starling-chip"
            aria-pressed={mine}
            onClick={() => run(() => toggleReaction(message, key))}
          >
            <bdi>{printable(key)}</bdi> {count}
          </button>
        ))}
        {onOpenThread && replies > 0 && (
          <button type="button" className="starling-link" onClick={() => onOpenThread(seq)}>
            {labels.replies(replies)}
          </button>
        )}
        {message.edited && !deleted && <span>{labels.edited}</span>}
        <Delivery message={message} />
        <Problem error={error} />
      </div>
    </article>
  )
})

function Body({ message, askedBy, renderText, run }: Pick<Props, 'message' | 'askedBy' | 'renderText'> & { run: Run }): ReactNode {
  const labels = useLabels()
  const me = useClient()?.user
  const { text: streamed, state, streaming, cancel } = useStreamedMessage(message)
  const { event } = message
  const mentioned = [...(event.mentions ?? [])]
  const names = useProfiles(mentioned)
  const text = printable(namedMentions(event.stream ? streamed : message.text, mentioned, (id) => names[mentioned.indexOf(id)]?.name ?? id))
  return (
    <div className="starling-bubble" data-streaming={streaming}>
      {event.forward && <small>{labels.forwarded}</small>}
      {/* Screen readers get the text once, when the finished element replaces the growing one. */}
      <div key={String(streaming)} className="starling-text" dir="auto" aria-busy={streaming} aria-live={streaming ? 'off' : undefined}>
        {renderText ? renderText(text, message) : text}
        {streaming && <span className="starling-cursor" role="img" aria-label={labels.writing} />}
      </div>
      {message.attachments.map((file, i) => (
        <FileButton key={i} room={message.room} file={file} run={run} />
      ))}
      {streaming && [message.user, event.subject, askedBy].includes(me) && (
        <button type="button" className="starling-chip" onClick={() => run(cancel)}>
          {labels.stop}
        </button>
      )}
      {state !== 'open' && state !== 'done' && <small>{labels[state]}</small>}
    </div>
  )
}

function FileButton({ room, file, run }: { room: string; file: Attachment; run: Run }): ReactNode {
  const client = useClient()
  // A file's URL expires in minutes, so it is requested on demand.
  const open = async () => window.open((await connected(client).room(room).file(file.id)).url, '_blank', 'noopener')
  return (
    <button type="button" className="starling-file" onClick={() => run(open)}>
      <Icon name="file" />
      <bdi>{file.name}</bdi>
    </button>
  )
}

function Delivery({ message }: { message: ChatMessage }): ReactNode {
  const labels = useLabels()
  const { retry, discard } = useMessageActions(message.room)
  if (message.status === 'sent') return null
  if (message.status !== 'failed')
    return <span className="starling-sending">{message.status === 'pending' ? labels.sending : labels.accepted}</span>
  return (
    <>
      <span className="starling-problem" role="alert">
        {labels.notSent}: {message.error?.message}
      </span>
      <button type="button" className="starling-link" onClick={() => retry(message)}>
        {labels.retry}
      </button>
      <button type="button" className="starling-link" onClick={() => discard(message)}>
        {labels.discard}
      </button>
    </>
  )
}

/** An entry of the history that is not a message, such as a join. */
export function Notice({ message: { event } }: { message: ChatMessage }): ReactNode {
  const [user = '', subject = ''] = useProfiles([event.user, event.subject ?? '']).map(({ name }) => `\u2068${name}\u2069`)
  return <p className="starling-notice">{useLabels().notice(event.kind, user, subject)}</p>
}

import { type ReactNode, useEffect, useState } from 'react'
import { isComposing } from '../core/text.js'
import { useThread } from '../hooks/messages.js'
import { useSession } from '../hooks/provider.js'
import { Composer } from './composer.js'
import { Icon } from './icon.js'
import { useLabels } from './labels.js'
import { Message, type RenderText } from './message.js'
import { Log } from './message-list.js'

export interface ThreadProps {
  room: string
  /** The seq of the message that the thread is about. */
  root: number
  /** Adds a close button, and is also called for Escape. */
  onClose?(): void
  renderText?: RenderText
  className?: string
}

/** A message, its replies, and a field to reply. It takes the focus, and returns it when it closes. */
export function Thread(props: ThreadProps): ReactNode {
  return <Panel key={JSON.stringify([useSession().identity, props.room, props.root])} {...props} />
}

function Panel({ room, root, onClose, renderText, className = '' }: ThreadProps): ReactNode {
  const labels = useLabels()
  const thread = useThread(room, root)
  const [opener] = useState(() => globalThis.document?.activeElement)
  useEffect(
    () => () => {
      // Removing the panel has left the focus on the body.
      if (document.activeElement === document.body && opener instanceof HTMLElement) opener.focus({ preventScroll: true })
    },
    [opener],
  )
  const lead = <div className="starling-root">{thread.root && <Message message={thread.root} renderText={renderText} />}</div>
  return (
    <section
      className={`starling starling-thread ${className}`}
      aria-label={labels.thread}
      onKeyDown={(event) => event.key === 'Escape' && !isComposing(event.nativeEvent) && onClose?.()}
    >
      <div className="starling-header">
        <div>
          <strong>{labels.thread}</strong>
        </div>
        {onClose && (
          <button type="button" className="starling-tool" aria-label={labels.closeThread} onClick={onClose}>
            <Icon name="close" />
          </button>
        )}
      </div>
      <Log timeline={thread} label={labels.thread} lead={lead} renderText={renderText} markRead={false} />
      <Composer room={room} thread={root} autoFocus />
    </section>
  )
}

import type { ReactNode } from 'react'
import { Avatar } from '../components/avatar.js'
import { Icon, type IconName } from '../components/icon.js'
import { useLabels } from '../components/labels.js'
import { ErrorText } from '../components/problem.js'
import { Time } from '../components/time.js'
import type { ChatMessage } from '../core/message.js'
import { EncryptionRemarks } from '../e2ee/index.js'
import { useSecondsUntil } from '../hooks/clock.js'
import { useMessageActions } from '../hooks/messages.js'
import { useClient } from '../hooks/provider.js'
import { useList } from '../list/context.js'
import { replaceable } from '../ui/components.js'
import { useOverlays } from '../ui/overlays.js'
import { Reactions } from './reactions.js'

/** A message's time, whether it is pinned or edited, and for the user's own how far it has come. */
export const MessageStatus = replaceable('MessageStatus', function MessageStatus({ message, read }): ReactNode {
  const labels = useLabels()
  const status = useClient()?.user === message.user && message.status
  const isSending = status === 'pending' || (status && message.event.early)
  return (
    <span className="starling-meta">
      {!!message.event.fold?.pinnedBy && <Mark icon="pin" label={labels.pinned} />}
      {message.edited && <span>{labels.edited}</span>}
      <Time of={message.time} as="clock" />
      {isSending && <Mark icon="clock" label={labels.sending} />}
      {status === 'sent' && <Mark icon={read ? 'seen' : 'sent'} label={read ? labels.read : labels.sent} />}
    </span>
  )
})

function Mark({ icon, label }: { icon: IconName; label: string }): ReactNode {
  return (
    <span className="starling-mark" data-mark={icon} title={label}>
      <Icon name={icon} />
      <span className="starling-hidden">{label}</span>
    </span>
  )
}

/** The role `timer` keeps a screen reader from announcing every second. */
function Countdown({ until }: { until: number }): ReactNode {
  return (
    <span className="starling-sending" role="timer">
      {useLabels().slowModeWait(useSecondsUntil(until))}
    </span>
  )
}

export function Footer({ message }: { message: ChatMessage }): ReactNode {
  const labels = useLabels()
  const { onOpenThread, blocked } = useList()
  const { attempt } = useOverlays()
  const { retry, discard } = useMessageActions(message.room)
  const { seq, replies, status, event, retryAt } = message
  const repliers = event.fold?.repliers.filter((user) => !blocked?.has(user))
  const link = (label: string, action: () => void) => (
    <button type="button" className="starling-link" dir="auto" onClick={() => attempt(action)}>
      {label}
    </button>
  )
  return (
    <div className="starling-footer">
      {!message.deleted && <Reactions message={message} />}
      {onOpenThread && replies > 0 && (
        <span className="starling-repliers">
          {repliers?.map((user) => (
            <Avatar key={user} user={user} />
          ))}
          {link(labels.replies(replies), () => onOpenThread(seq))}
        </span>
      )}
      {onOpenThread && !!event.thread && seq > 0 && link(labels.thread, () => onOpenThread(event.thread ?? seq, seq))}
      {(event.encrypted || event.unencrypted) && <EncryptionRemarks message={message} />}
      {status === 'accepted' && <span className="starling-sending">{labels.accepted}</span>}
      {status === 'unconfirmed' && <span className="starling-sending">{labels.unconfirmed}</span>}
      {!!retryAt && <Countdown until={retryAt} />}
      {status === 'pending' && !!(message.uploads || retryAt) && link(labels.cancel, () => discard(message))}
      {status === 'failed' && (
        <>
          <span className="starling-problem" role="alert">
            {labels.notSent}: <ErrorText error={message.error} />
          </span>
          {link(labels.retry, () => retry(message))}
          {link(labels.discard, () => discard(message))}
        </>
      )}
    </div>
  )
}

import type { RoomEvent } from '@starling-im/client'
import { memo, type ReactNode, useEffect, useMemo } from 'react'
import { useLabels, useRareWords } from '../components/labels.js'
import { sameDay, Time } from '../components/time.js'
import { encryptionOf } from '../core/encryption.js'
import { type ChatMessage, isWritten } from '../core/message.js'
import { printable } from '../core/text.js'
import { DeviceNotices } from '../e2ee/index.js'
import type { Messages } from '../hooks/messages.js'
import { useProfiles } from '../hooks/profiles.js'
import { useClient, useSession } from '../hooks/provider.js'
import { useReadBy, useReceipts } from '../hooks/receipts.js'
import type { AllLabels } from '../labels/en.js'
import { Message, type MessageProps } from '../message/message.js'
import { replaceable } from '../ui/components.js'
import { tryStorage } from '../ui/storage.js'
import { firstUnread, rangeAround, type ViewportState } from './viewport.js'

/** Messages of one user within this many milliseconds share a heading. */
const groupInterval = 5 * 60_000

const systemUser = 'starling/system'

/** Whether a setting is one of those with which a channel starts. */
const isChannelSetup = ({ key, content, room }: RoomEvent): boolean =>
  key === 'title' ? content === room : key === 'needs.everyone' && content === 'member'

/** Describes an event that is not a message. In a direct conversation, a ban is a block, which is not announced. */
export function describe(labels: AllLabels, event: RoomEvent, user = '', subject = ''): string | undefined {
  if (event.kind === 'ban' && event.room.startsWith('dm/')) return undefined
  if (event.kind === 'set' && event.key === 'default_notify' && event.user === systemUser) return undefined // it keeps a growing room's level
  if (event.kind === 'set' && isChannelSetup(event)) return undefined
  const change = () => labels.change(event, user, subject)
  return (event.users && change()) ?? labels.notice(event.kind, user, subject) ?? change()
}

interface RowsProps {
  room: string
  thread?: number
  rows: readonly ChatMessage[]
  timeline: Messages
  state: ViewportState
}

export function Rows({ room, thread, rows, timeline, state }: RowsProps): ReactNode {
  const client = useClient()
  const me = client?.user
  const isRead = useReadByOthers(room, timeline)
  const [from, to] = rangeAround(rows, state.center)
  const divider = state.dividerAfter === undefined ? undefined : firstUnread({ rows, timeline, me }, state.dividerAfter)
  // A bot names the user who asked as the subject.
  const latestAnswer = !timeline.hasNewer && rows.findLast(({ event, user }) => event.stream && event.subject === me && user !== me)
  const withNotices = !thread && !!encryptionOf(client)
  const atStart = from === 0 && !timeline.hasOlder && !timeline.loading
  const seqAt = (index: number) => rows[index]?.seq || (timeline.hasNewer ? 0 : Number.POSITIVE_INFINITY)
  const shown = rows
    .slice(from, to)
    .map((message, i) => (
      <Row
        key={message.key}
        message={message}
        previous={rows[from + i - 1]}
        quoted={message.event.replyTo ? rows.find(({ seq }) => seq === message.event.replyTo) : undefined}
        read={message.user === me && isRead(message)}
        latestAnswer={message === latestAnswer}
        divided={message.seq === divider}
        highlighted={message.seq === state.highlighted}
        noticesBefore={withNotices && message.seq > 0 ? seqAt(from + i + 1) : 0}
      />
    ))
  return (
    <>
      {withNotices && atStart && <DeviceNotices room={room} from={0} before={seqAt(0)} />}
      {shown}
    </>
  )
}

/**
 * Returns whether another user has read a message. The tab remembers the position of those who see all messages, because
 * open and large rooms report it only once.
 */
function useReadByOthers(room: string, { epoch, resets }: Messages): (message: ChatMessage) => boolean {
  const key = `starling.read.${JSON.stringify([useSession().owner, room, epoch])}`
  const readBy = useReadBy(room)
  const unlimited = useReceipts(room).receipts.filter(({ floor_seq, missed }) => !floor_seq && !missed?.length)
  const reported = Math.max(0, ...unlimited.map(({ read_seq }) => read_seq))
  // After a reset, the remembered position may be beyond messages that nobody has read.
  const stored = useMemo(() => (resets ? 0 : Number(tryStorage(() => sessionStorage.getItem(key))) || 0), [key, resets])
  useEffect(() => {
    if (reported > stored || resets) tryStorage(() => sessionStorage.setItem(key, String(reported)))
  }, [key, reported, stored, resets])
  const isRemembered = ({ seq, event }: ChatMessage) => {
    const needsReceipts = event.thread || event.encrypted
    return !needsReceipts && seq > 0 && seq <= stored
  }
  return (message) => isRemembered(message) || readBy(message).length > 0
}

interface RowProps extends MessageProps {
  previous: ChatMessage | undefined
  divided: boolean
  highlighted: boolean
  /** The changes of devices between the message and this seq follow it. */
  noticesBefore: number
}

const Row = memo(function Row({ message, previous, divided, highlighted, noticesBefore, ...props }: RowProps): ReactNode {
  const newDay = !previous || !sameDay(previous.time, message.time)
  const continued =
    !newDay && !divided && isWritten(previous) && previous.user === message.user && +message.time - +previous.time < groupInterval
  return (
    <div className="starling-row" data-seq={message.seq} data-target={highlighted || undefined}>
      {newDay && <DayDivider day={message.time} />}
      {divided && <UnreadDivider />}
      {isWritten(message) ? <Message message={message} continued={continued} {...props} /> : <Notice message={message} />}
      {noticesBefore > 0 && <DeviceNotices room={message.room} from={message.seq} before={noticesBefore} />}
    </div>
  )
})

/** The date above the first message of each day. */
export const DayDivider = replaceable('DayDivider', ({ day }) => (
  <p className="starling-day">
    <Time of={day} as="day" />
  </p>
))

/** The line above the first unread message, with the label `newMessages`. */
export const UnreadDivider = replaceable('UnreadDivider', function UnreadDivider(): ReactNode {
  return <p className="starling-divider">{useLabels().newMessages}</p>
})

/** An entry of the history that is not a message, such as a join. */
export const Notice = replaceable('Notice', function Notice({ message: { event } }): ReactNode {
  const labels = useLabels()
  useRareWords()
  const [user, subject] = useProfiles([event.user, event.subject ?? '']).map(({ name }) => `\u2068${name}\u2069`)
  return (
    <p className="starling-notice" dir="auto">
      {printable(describe(labels, event, event.user === systemUser ? labels.system : user, subject) ?? '')}
    </p>
  )
})

/** What a message list shows while it has no messages. */
export const EmptyList = replaceable('EmptyList', function EmptyList({ loading }): ReactNode {
  const labels = useLabels()
  return <p className="starling-empty">{loading ? labels.loading : labels.noMessages}</p>
})

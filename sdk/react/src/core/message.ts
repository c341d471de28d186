import type { FileInfo, Fold, Outgoing, RoomEvent, StarlingError } from '@starling-im/client'
import { callOf } from '@starling-im/client/incoming-calls'
import { readableText } from '@starling-im/client/readable'
import type { QueuedMessage } from '@starling-im/client/uploads'
import { groupCallOf } from './group-call.js'
import { printable } from './text.js'

/** A file of a message. `room.file(id)` returns its URL. */
export interface Attachment {
  /** The file's ID, which is the SHA-256 of its content. */
  id: string
  /** The file name that the uploader gave. Treat it as untrusted text. */
  name: string
  /** The size in bytes. */
  size: number
  /** The media type, such as `image/png`. */
  mime: string
  /** The width of an image, in pixels. */
  w?: number
  /** The height of an image, in pixels. */
  h?: number
  /** Set for a voice message: its duration in milliseconds, as the sender claims. */
  durationMs?: number
}

/** A message in its current state, or another entry of a room's history, such as a join. It never changes: an update is a new object. */
export interface ChatMessage {
  /** Unique in the room, and the same before and after the message is committed. */
  key: string
  /** The ID of the message's room. */
  room: string
  /** The position in the room, or 0 until the message is committed. */
  seq: number
  /** The author's ID. `useProfile` returns the name. */
  user: string
  /** Users write this text, so never treat it as HTML. For an app's own type it can be JSON, whose words `readableText` returns. */
  text: string
  /** When it was sent, or for an imported message when it was written. It is the device's time until the commit. */
  time: Date
  /**
   * `accepted`: the node has stored the message, but cannot reach the room yet. `early`: it is an early copy, which the
   * room has checked but not yet committed. Without a commit, a copy is `unconfirmed` after one second, and `undelivered`
   * after 15. It is then also `deleted`, and has no text.
   */
  status: 'pending' | 'accepted' | 'sent' | 'failed' | 'early' | 'unconfirmed' | 'undelivered'
  /** Why sending failed. */
  error?: StarlingError
  /** While it waits for slow mode: when it is sent again, in Unix milliseconds. `discard` then cancels it. */
  retryAt?: number
  /** The author has changed the text. Writing a streamed message does not count. */
  edited: boolean
  /** The message was deleted or has expired. */
  deleted: boolean
  /** Each reaction with its count, and whether the user has added it. */
  reactions: Fold['reactions']
  /** The number of replies in its thread. */
  replies: number
  /** Its uploaded files. For a message of the type `file`, that file is among them, and `text` is empty. */
  attachments: Attachment[]
  /** Its files, while it waits for its own uploads or for those of an earlier message. `discard` then cancels it. */
  uploads?: QueuedMessage['files']
  /** All other fields, such as `kind`, `mentions`, `metadata` and `stream`. */
  event: RoomEvent
}

/** Identifies an event across its states. Two users can choose the same ID. */
export const keyOf = (event: RoomEvent): string => (event.id ? JSON.stringify([event.user, event.id]) : String(event.seq))

/** Returns when a message was written. A room's times cannot go back, so a later import has the original time in its metadata. */
export function timeOf({ time, imported, metadata }: RoomEvent): Date {
  const original = imported && typeof metadata?.original_ts === 'number' ? new Date(metadata.original_ts) : time
  return Number.isNaN(+original) ? time : original
}

const localEvents = new WeakSet<RoomEvent>()

/** Whether a message is still the sender's own copy. Even when it is acknowledged, it lacks the count that a read mark needs. */
export const isLocalCopy = ({ event }: ChatMessage): boolean => localEvents.has(event)

/** Converts a committed event, or the event of an outgoing message. */
export function toMessage(
  event: RoomEvent,
  outgoing?: Pick<Outgoing, 'state' | 'error' | 'retryAt'> & Partial<Pick<QueuedMessage, 'files'>>,
): ChatMessage {
  if (outgoing) localEvents.add(event)
  const attachments = attachmentsOf(event)
  return {
    key: keyOf(event),
    room: event.room,
    seq: event.seq,
    user: event.user,
    text: event.type === 'file' && attachments.length > 0 ? '' : event.content,
    time: timeOf(event),
    status: !outgoing || outgoing.state === 'committed' ? 'sent' : outgoing.state,
    ...(outgoing?.error && { error: outgoing.error }),
    ...(outgoing?.retryAt && { retryAt: outgoing.retryAt }),
    edited: (event.fold?.versions ?? 0) > 0 && !callOf(event) && !groupCallOf(event),
    deleted: event.removed || (event.fold?.gone ?? false),
    reactions: event.fold?.reactions ?? [],
    replies: event.fold?.replies ?? 0,
    attachments,
    ...(outgoing?.files && { uploads: outgoing.files }),
    event,
  }
}

/** Returns the files of a message: the content of the type `file`, and the attachments. Anybody may have written them. */
function attachmentsOf(event: RoomEvent): Attachment[] {
  const all: (Partial<FileInfo> | null)[] = [...(event.attachments ?? [])]
  try {
    if (event.type === 'file') all.unshift(JSON.parse(event.content) as Partial<FileInfo> | null)
  } catch {
    // the content is shown as text
  }
  return all.flatMap((file) => {
    const { file_id: id, name, size, mime, w, h, duration_ms } = file ?? {}
    if (typeof id !== 'string' || typeof name !== 'string') return []
    const dimensions = Number(w) > 0 && Number(h) > 0 && { w: Number(w), h: Number(h) }
    const voice = /^audio\//.test(String(mime)) &&
      Number.isSafeInteger(duration_ms) &&
      Number(duration_ms) > 0 && { durationMs: duration_ms }
    return [{ id, name: printable(name), size: Number(size) || 0, mime: String(mime), ...dimensions, ...voice }]
  })
}

/** Returns the text to show where no renderer applies. Unlike `message.text`, it is never the JSON of an app's own type. */
export const wordsOf = ({ text, event }: ChatMessage): string => text && readableText({ ...event, content: text })

/** Whether the user has added a reaction. Rooms merge the spellings of an emoji that differ only in variation selectors. */
export function hasReacted(reactions: Fold['reactions'], key: string): boolean {
  const plain = (text: string) => text.replace(/\ufe0e|\ufe0f/g, '')
  return reactions.some((reaction) => reaction.mine && plain(reaction.key) === plain(key))
}

/** Whether an event edits, deletes, pins or reacts to the message `seq`, or replies in its thread. */
export function affects(event: RoomEvent, seq: number): boolean {
  const target = event.target ?? event.thread
  return target !== undefined && target <= seq && seq <= (event.upto ?? target)
}

/** Whether an entry of the history is something that a user wrote, unlike a join. */
export const isWritten = ({ event }: ChatMessage): boolean => event.kind === 'message' || event.kind === 'action'

/** Whether a message has text that its author can change. The content of other types is the application's. */
export function isEditable({ seq, deleted, event }: ChatMessage): boolean {
  if (event.unreadable) return false
  return (
    seq > 0 &&
    !deleted &&
    event.kind === 'message' &&
    /^(text(\/|$)|markdown$|$)/.test(event.type) &&
    !event.forward &&
    event.stream?.state !== 'open'
  )
}

/** Whether a bot may have written a message. A forwarded answer is not streamed, but keeps the asker as its subject. */
export const mayBeAnswer = ({ stream, forward, subject }: RoomEvent): boolean => !!(stream || (forward && subject))

import { snapshotOf } from '@starling-im/client/streams'
import type { Line } from './chat'
import { type ChatMessage, namedMentions, possibleMentions } from './core'
import { noticeOf } from './notice'
import { say } from './words'

/** Returns a user's display name. */
export type NameOf = (id: string) => string

/** Converts a message to what the page shows. */
export function lineOf(message: ChatMessage, nameOf: NameOf): Line {
  const { event: e, attachments: files, deleted: gone } = message
  const notice = noticeOf(e, nameOf)
  const fileOnly = e.type === 'file' && files.length > 0
  return {
    id: message.key,
    seq: message.seq,
    user: message.user,
    text: message.text,
    at: message.time.getTime(),
    state: message.status,
    edited: message.edited,
    editable: message.seq > 0 && !gone && !notice && !fileOnly && !e.forward,
    pinned: (e.fold?.pinnedBy ?? 0) > 0,
    gone,
    reactions: message.reactions,
    replies: message.replies,
    mentions: [...(e.mentions ?? [])],
    files,
    ...(e.replyTo && { replyTo: e.replyTo }),
    ...(e.thread && { thread: e.thread }),
    ...(e.forward?.user && { forwarded: { user: e.forward.user, at: e.forward.time?.getTime() ?? 0 } }),
    ...(message.error && { problem: message.error.message }),
    ...(notice && { notice }),
    ...(e.stream && e.seq > 0 && { stream: { stored: snapshotOf(e), event: e } }),
  }
}

/** Returns the IDs in a message's text that are shown as names. A forwarded copy has no list of mentions. */
export const namedIn = (line: Line) => (line.forwarded ? possibleMentions(line.text) : line.mentions)

/** Returns a message as plain text, for quotes, lists and the clipboard. */
export function plainText(line: Line, nameOf: NameOf): string {
  if (line.gone) return say('Message deleted')
  return namedMentions(line.text, namedIn(line), nameOf) || line.files.map((f) => f.name).join(', ')
}

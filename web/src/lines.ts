import type { Outgoing, RoomEvent } from '@starling-im/client'
import { snapshotOf } from '@starling-im/client/streams'
import type { Line } from './chat'
import { attachmentsOf } from './files'
import { namedMentions, possibleMentions } from './mentions'
import { noticeOf } from './notice'
import { say } from './words'

/** Returns a user's display name. */
export type NameOf = (id: string) => string

/** Converts an event, or a message that is still being sent, to what the page shows. */
export function lineOf(e: RoomEvent, nameOf: NameOf, o?: Outgoing): Line {
  const notice = noticeOf(e, nameOf)
  const files = attachmentsOf(e)
  const fileOnly = e.type === 'file' && files.length > 0
  const gone = e.removed || (e.fold?.gone ?? false)
  return {
    id: e.id || String(e.seq),
    seq: e.seq,
    user: e.user,
    text: fileOnly ? '' : e.content,
    at: e.time.getTime(),
    state: !o || o.state === 'committed' ? 'sent' : o.state,
    edited: (e.fold?.versions ?? 0) > 0,
    editable: e.seq > 0 && !gone && !notice && !fileOnly && !e.forward,
    pinned: (e.fold?.pinnedBy ?? 0) > 0,
    gone,
    reactions: e.fold?.reactions ?? [],
    replies: e.fold?.replies ?? 0,
    mentions: [...(e.mentions ?? [])],
    files,
    ...(e.replyTo && { replyTo: e.replyTo }),
    ...(e.thread && { thread: e.thread }),
    ...(e.forward?.user && { forwarded: { user: e.forward.user, at: e.forward.time?.getTime() ?? 0 } }),
    ...(o?.error && { problem: o.error.message }),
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

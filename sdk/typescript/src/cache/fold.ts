// Applies events to folded messages, with the same result as a node's folded page.
import type { Fold, RoomEvent } from '../starling.js'
import type { RoomRecord } from './records.js'

/** The length of `Fold.repliers`. */
const maxRepliers = 5
const unchanged: Fold = { versions: 0, edited: undefined, recalledBy: 0, pinnedBy: 0, gone: false, reactions: [], replies: 0, lastReply: 0, repliers: [] }

const isMessage = (event: RoomEvent) => event.kind === 'message' || event.kind === 'action'
const withFold = (message: RoomEvent, change: Partial<Fold>): RoomEvent => ({ ...message, fold: { ...unchanged, ...message.fold, ...change } })
const lastTarget = (event: RoomEvent) => Math.max(event.target ?? 0, event.upto ?? 0)

/** @internal Whether an event can change which messages the user may read. */
export function changesAccess({ kind, user, users = [user], subject }: RoomEvent, me: string): boolean {
  return kind === 'delete' || ((kind === 'join' || kind === 'leave') && users.includes(me)) || ((kind === 'kick' || kind === 'ban') && subject === me)
}

/** @internal Returns the record after its next event. */
export function applyEvent(record: RoomRecord, event: RoomEvent, me: string): RoomRecord {
  const messages = record.messages.map((message) => applyTo(message, event, me))
  const isListed = event.kind && event.kind !== 'describe' && event.kind !== 'commit'
  const inTimeline = !event.thread || event.alsoInRoom
  if (isListed && inTimeline && !event.target) {
    messages.push(event.removed ? withoutText(event) : event)
  }
  const cut = event.kind === 'expire' ? Math.max(record.cut, Math.min(lastTarget(event), record.head)) : record.cut
  return { ...record, messages, cut, head: event.seq, inexact: record.inexact || needsNode(record, event) }
}

/** Whether the event's effect depends on data that the range does not have. */
function needsNode({ messages, cut }: RoomRecord, event: RoomEvent): boolean {
  const { kind, target = 0 } = event
  if (event.unreadable === 'unavailable' || (event.unreadable && kind === 'edit')) return true
  if (kind === 'edit' && messages.some((m) => m.seq === target && m.unreadable)) return true
  if (kind === 'recall') return !!event.subject || messages.some((m) => m.seq < lastTarget(event) && target <= (m.fold?.lastReply ?? 0))
  if (kind === 'edit') return !event.stream && messages.some((m) => m.seq === target && m.stream)
  return !kind || (!!event.alsoInRoom && (event.thread ?? 0) <= cut)
}

function applyTo(message: RoomEvent, event: RoomEvent, me: string): RoomEvent {
  const fold = message.fold ?? unchanged
  if (event.kind === 'recall') {
    if (!deletes(event, message)) return message
    const deleted = { ...withoutText(message), removed: true }
    return isMessage(message) ? withFold(deleted, { recalledBy: event.seq, pinnedBy: 0, reactions: [], edited: undefined }) : deleted
  }
  if (event.thread === message.seq && isMessage(event)) {
    const repliers = [...new Set([...fold.repliers, event.user])].slice(0, maxRepliers)
    return withFold(message, { replies: fold.replies + 1, lastReply: event.seq, repliers })
  }
  if (event.target !== message.seq) return message
  if (event.kind === 'pin') return withFold(message, { pinnedBy: event.undo ? 0 : event.seq })
  if (event.kind === 'react' && !event.removed) return withFold(message, { reactions: react(fold.reactions, event, me) })
  if (event.kind !== 'edit') return message
  const { content, mentions, everyone, here, stream, metadata } = event
  const edited = fold.gone ? message : { ...message, content, mentions, everyone, here, stream, metadata, type: event.type || message.type }
  return stream ? edited : withFold(edited, { versions: fold.versions + 1, edited: event.time })
}

function react(reactions: Fold['reactions'], { key = '', undo, user }: RoomEvent, me: string): Fold['reactions'] {
  const all = reactions.some((r) => r.key === key) ? reactions : [...reactions, { key, count: 0, mine: false }]
  return all.map((r) => (r.key === key ? { key, count: r.count + (undo ? -1 : 1), mine: user === me ? !undo : r.mine } : r)).filter((r) => r.count > 0)
}

/** Whether a recall deletes a message's text. A recall with a subject erases that user. */
function deletes(recall: RoomEvent, message: RoomEvent): boolean {
  if (message.seq < (recall.target ?? 0) || message.seq > lastTarget(recall) || message.fold?.recalledBy || recall.undo) return false
  if (recall.key) return message.kind === 'set' && message.key === recall.key && message.user === recall.subject
  if (!recall.subject) return isMessage(message)
  return message.kind !== 'set' && [message.user, message.subject, message.forward?.user].includes(recall.subject)
}

/** @internal Returns an event without anything that its author wrote. */
export function withoutText(event: RoomEvent): RoomEvent {
  const rest = { ...event, type: '', content: '' }
  for (const field of ['mentions', 'everyone', 'here', 'stream', 'metadata', 'attachments', 'forward', 'unreadable'] as const) delete rest[field]
  return isMessage(event) ? withFold(rest, { gone: true }) : rest
}

/** @internal Returns when a message's text must be deleted. */
export const expiryOf = ({ ttl, time, fold }: RoomEvent): number => (ttl && !fold?.gone ? time.getTime() + ttl * 1000 : Infinity)

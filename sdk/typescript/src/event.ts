import { type MessageInitShape } from '@bufbuild/protobuf'
import { type Conversation, conversationOf } from './conversation.js'
import type { ConversationSchema, Ack as WireAck, Detail as WireDetail, DetailSchema, Event as WireEvent, Fold as WireFold, Page as WirePage } from './gen/im_pb.js'
import { type Kind, type Level, type Role, kinds, levels, roles } from './names.js'

/** What is said besides a text. Which fields a kind takes is in docs/reference/protocol.md. */
export interface Detail {
  /** The `seq` of the message that is changed, and of the last one if it is a range. */
  target?: number
  upto?: number
  /** The `seq` of the message that is answered, and of the one under which this one stands. */
  replyTo?: number
  thread?: number
  /** Users whom it is for; it is never read from the text. */
  mentions?: readonly string[]
  /** It is for all who have this role, or a higher one. */
  everyone?: Role
  /** Those who are there now are meant; it counts for all. */
  here?: boolean
  /** Nobody is to be alerted. */
  silent?: boolean
  /** Seconds after which the text is gone. */
  ttl?: number
  /** The user whom it is about, the role that they get, and when it ends. */
  subject?: string
  role?: Role
  until?: Date
  /** A reaction, or the name of a setting. */
  key?: string
  /** The opposite: a reaction taken back, a pin or a ban lifted. */
  undo?: boolean
}

/** One entry of a room's history. */
export interface RoomEvent extends Detail {
  room: string
  /** 1, 2, 3 … in each room. */
  seq: number
  user: string
  /** undefined = one of a later release. */
  kind: Kind | undefined
  /** What the content is, for the application. */
  type: string
  content: string
  time: Date
  /** Chosen by the sender. */
  id: string
  /** Given by the server, sortable by time. */
  msgId: string
  /** What was said is gone: it was taken back. */
  removed: boolean
  /** How many events up to this one are nothing to be read: `seq` less this is a count of messages. */
  uncounted: number
  /** What has become of it; only in what {@link Room.messages} returns. */
  fold?: Fold
  /** Of events of an inbox: what it knows of a room now. */
  conversation?: Conversation
}

/** What has become of a message, whose text is the one that it has now. */
export interface Fold {
  /** How often it was edited, and when the last time. */
  versions: number
  edited?: Date
  /** The `seq` by which it was taken back and pinned; 0 = it was not. */
  recalledBy: number
  pinnedBy: number
  /** The text is not there any more. */
  gone: boolean
  reactions: { key: string; count: number; mine: boolean }[]
  /** What stands in its thread: how many messages, the last one, some of those who wrote them. */
  replies: number
  lastReply: number
  repliers: readonly string[]
}

/** A part of a room's history. */
export interface Page {
  events: RoomEvent[]
  /** The last event of the room. */
  head: number
  epoch: number
  /** There are events after this page. */
  more: boolean
  /** Of messages: nothing else stands from the first of these seqs to the last. */
  first: number
  last: number
  /** What was said up to this event is not kept any more. */
  cut: number
  /** Of conversations: messages to be read in all that are neither muted nor archived. */
  unread: number
}

/** Where a message is in its room, and how safe. */
export interface Ack {
  level: Level
  msgId: string
  seq: number
  epoch: number
  time: Date
}

const set = <T>(value: T, is: boolean): T | undefined => (is ? value : undefined)

export function eventOf(room: string, e: WireEvent): RoomEvent {
  const is: RoomEvent = {
    room, seq: Number(e.seq), user: e.user, kind: kinds.of(e.kind), type: e.type, content: e.content, time: new Date(Number(e.tsMs)),
    id: e.clientMsgId, msgId: e.msgId, removed: e.removed.length > 0, uncounted: Number(e.uncounted),
    ...(e.detail && detailOf(e.detail)),
  }
  if (e.detail?.conversation) is.conversation = conversationOf(e.detail.conversation)
  if (e.fold) is.fold = foldOf(e.fold)
  return is
}

/** Only fields that say something are there. */
function detailOf(d: WireDetail): Detail {
  const all: Detail = {
    target: Number(d.targetSeq), upto: Number(d.uptoSeq), replyTo: Number(d.replyTo), thread: Number(d.thread),
    mentions: set(d.mentions?.users, !!d.mentions?.users.length), everyone: roles.of(d.mentions?.everyone ?? 0), here: d.mentions?.here,
    silent: d.silent, ttl: d.ttlS, subject: d.subject, role: roles.of(d.role), until: set(new Date(Number(d.untilMs)), d.untilMs !== 0n),
    key: d.key, undo: d.undo,
  }
  return Object.fromEntries(Object.entries(all).filter(([, value]) => value))
}

export function detailInit(d: Detail, conversation?: MessageInitShape<typeof ConversationSchema>): MessageInitShape<typeof DetailSchema> {
  const mentions = d.mentions?.length || d.everyone || (d.mentions && d.target)
    ? { users: [...(d.mentions ?? [])], everyone: roles.value(d.everyone), here: d.here ?? false }
    : undefined
  return {
    targetSeq: BigInt(d.target ?? 0), uptoSeq: BigInt(d.upto ?? 0), replyTo: BigInt(d.replyTo ?? 0), thread: BigInt(d.thread ?? 0), mentions,
    silent: d.silent, ttlS: d.ttl, subject: d.subject, role: roles.value(d.role), untilMs: BigInt(d.until?.getTime() ?? 0), key: d.key, undo: d.undo, conversation,
  }
}

function foldOf(f: WireFold): Fold {
  return {
    versions: f.versions, edited: set(new Date(Number(f.editedMs)), f.editedMs !== 0n), recalledBy: Number(f.recalledBy), pinnedBy: Number(f.pinnedBy), gone: f.gone,
    reactions: f.reactions.map(({ key, count, mine }) => ({ key, count, mine })),
    replies: f.replies, lastReply: Number(f.lastReply), repliers: f.repliers,
  }
}

export function pageOf(room: string, p: WirePage): Page {
  return {
    events: p.events.map((e) => eventOf(room, e)), head: Number(p.headSeq), epoch: Number(p.epoch), more: p.hasMore,
    first: Number(p.firstSeq), last: Number(p.lastSeq), cut: Number(p.cutSeq), unread: Number(p.unreadMessages),
  }
}

export function ackOf(a: WireAck): Ack {
  return { level: levels.of(a.level) ?? 'committed', msgId: a.msgId, seq: Number(a.seq), epoch: Number(a.epoch), time: new Date(Number(a.tsMs)) }
}

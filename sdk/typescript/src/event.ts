import { type MessageInitShape } from '@bufbuild/protobuf'
import { type Conversation, type Thread, conversationOf, threadOf } from './conversation.js'
import type { Revealed, Unreadable } from './encryption.js'
import type { FileInfo } from './file.js'
import type { ConversationSchema, Ack as WireAck, Detail as WireDetail, DetailSchema, Event as WireEvent, Fold as WireFold, Page as WirePage, StreamInfo as WireStreamInfo } from './gen/im_pb.js'
import { type Kind, type Level, type Role, type StreamState, type Visibility, kinds, levels, roles, streamStates } from './names.js'

/** The fields of an event other than its text. docs/reference/protocol.md lists the fields of each kind. */
export interface Detail {
  /** The `seq` of the message that the event changes. */
  target?: number
  /** The last `seq`, if the event changes a range of messages. */
  upto?: number
  /** The `seq` of the message that this one replies to. */
  replyTo?: number
  /** The `seq` of the thread's root message. */
  thread?: number
  /** The mentioned users. Mentions are never parsed from the text. */
  mentions?: readonly string[]
  /** Mentions all members with this role or a higher one. */
  everyone?: Role
  /** With `everyone`: the mention is meant for users who are online. It still counts as a mention for all. */
  here?: boolean
  /** The message should cause no notification. */
  silent?: boolean
  /** The number of seconds after which the text expires. */
  ttl?: number
  /** The user that the event is about, such as the invited or banned user. */
  subject?: string
  /** The role that `subject` gets. */
  role?: Role
  /** When a mute ends, or when a scheduled message is sent. */
  until?: Date
  /** The reaction, or the name of the setting. */
  key?: string
  /** Reverses the action: removes a reaction, a pin or a ban. */
  undo?: boolean
  /** Set in a streamed message, and in the edits that restart or end it. See `@starling-im/client/streams`. */
  stream?: StreamInfo
  /** The application's own data. An edit without it keeps the message's metadata, and `{}` clears it. */
  metadata?: Metadata
  /** Up to 10 results of {@link Room.upload} in the same room. An edit cannot change them. */
  attachments?: readonly FileInfo[]
  /** The original of a forwarded message. See {@link Room.forward}. */
  forward?: Forward
  /** With `thread`: the reply is also a message of the room's timeline. */
  alsoInRoom?: boolean
  /** In an inbox: the thread that the event is about. */
  threadState?: Pick<Thread, 'room' | 'thread' | 'read'>
  /** In a join that a server token sends with `actAs`: overrides the group's setting `history_visibility`. */
  historyVisibility?: 'all' | 'joined'
  /** In a join: all users whom a backend has added together. The first is `user`. It is ignored in a send. */
  users?: readonly string[]
}

/** A JSON object of at most 4 KiB. Other users write it, so check its values before you use them. */
export type Metadata = Record<string, unknown>

/** The message that another one was forwarded from. */
export interface Forward {
  /** The ID of the original's room. In a received message, it is `''` unless all users may read that room. */
  room: string
  /** The original's `seq` in `room`. In a received message, it is 0 unless all users may read that room. */
  seq: number
  /** The original's author. The node sets it and `time`, so an {@link Outgoing} message has neither. */
  user?: string
  /** When the original was sent. */
  time?: Date
}

/** The stored state of a streamed message. */
export interface StreamInfo {
  /** A state that is newer than this SDK appears as `failed`. */
  state: StreamState
  /** Counts restarts from 0. */
  attempt: number
  /** In an edit: starts the next attempt, which discards the text so far. */
  restart?: boolean
  /** A model's reasoning. Only the end has it. */
  reasoning?: string
  /** A JSON object with a bot's sources, tool calls and error. */
  data?: string
  /** The number of tokens in the model's prompt, as the writer reported it. */
  inputTokens?: number
  /** The number of tokens that the model generated, as the writer reported it. */
  outputTokens?: number
}

/** One entry in a room's history. */
export interface RoomEvent extends Detail {
  /** The ID of the room that has the event. */
  room: string
  /** The position in the room: 1, 2, 3 and so on, without gaps. */
  seq: number
  /** The sender. */
  user: string
  /** Undefined if the kind is newer than this SDK. */
  kind: Kind | undefined
  /** The content type, which the application defines. */
  type: string
  /** The text, of at most 32 KiB. Users write it, so never treat it as HTML. For the kind `set`, it is the value. */
  content: string
  /** When the room stored the event. In an {@link Outgoing} message, it is the device's time until the commit. */
  time: Date
  /** The ID that the sender chose. */
  id: string
  /** The ID that the server assigned. These IDs sort by time. */
  msgId: string
  /** The content was deleted. */
  removed: boolean
  /** The number of events up to this one that are not messages. `seq - uncounted` is the number of messages. */
  uncounted: number
  /** The message's current state. Only {@link Room.messages} sets it. */
  fold?: Fold
  /**
   * Set in the room's `pending` list for an early copy, which has no `seq` and no `msgId`. The event with the same `user`
   * and `id` replaces it. It also leaves the list if its commit fails, after 15 seconds, or when the subscription ends.
   */
  early?: boolean
  /** The event was imported from another system. */
  imported?: boolean
  /** The event belongs to an end-to-end encrypted room. Without {@link Options.encryption}, the content only says so. */
  encrypted?: boolean
  /** The message is from before its direct room was encrypted. Nodes can read it, and could have forged it: show that. */
  unencrypted?: boolean
  /** Why this device cannot read an encrypted message or edit. The content is then a placeholder. */
  unreadable?: Unreadable
  /** For inbox events: the current state of the conversation. */
  conversation?: Conversation
  /** For inbox events: the current state of the thread. */
  threadState?: Thread
}

/** A message: a {@link RoomEvent} whose `kind` is `message`. */
export type Message = RoomEvent

/** The current state of a message: its edits, reactions, pin and thread. */
export interface Fold {
  /** The number of edits. The edits that write a streamed message do not count as long as it has no other edit. */
  versions: number
  /** The time of the latest edit. */
  edited?: Date
  /** The `seq` of the event that deleted the message, or 0. */
  recalledBy: number
  /** The `seq` of the event that pinned the message, or 0. */
  pinnedBy: number
  /** The text is no longer available. */
  gone: boolean
  /** The count of each reaction. `mine` is true if the user added that reaction. */
  reactions: {
    /** The reaction, usually an emoji. */
    key: string
    /** The number of users who have added it. */
    count: number
    /** The user is one of them, and can remove it with {@link Room.unreact}. */
    mine: boolean
  }[]
  /** The number of messages in the message's thread. */
  replies: number
  /** The `seq` of the latest message in the thread. */
  lastReply: number
  /** Some of the users who wrote in the thread. */
  repliers: readonly string[]
  /** The message is in a thread whose root is hidden from the user. */
  rootUnavailable?: boolean
}

/** One page of a room's history. */
export interface Page {
  /** At most 200 events, in ascending order of `seq`. */
  events: RoomEvent[]
  /** The `seq` of the room's latest event. */
  head: number
  /** The room's epoch, which changes when the room is recovered or restored. Pass it to {@link Room.follow}. */
  epoch: number
  /** More events are available. */
  more: boolean
  /** For {@link Room.messages}: the first `seq` that the page covers. Pass it as `before` to get the previous page. */
  first: number
  /** For {@link Room.messages}: the last `seq` that the page covers. Pass it as `after` to get the next page. */
  last: number
  /** The events up to this `seq` have expired or, for {@link Room.messages}, are hidden from the user. */
  cut: number
  /** For an inbox: the number of unread messages in all conversations that are not muted or archived. */
  unread: number
  /** For an inbox: who can see the user's presence. See {@link Client.setVisibility}. */
  visibility?: Visibility
  /** For an inbox: like `unread`, for replies in followed threads. Add the two for a badge. */
  unreadReplies?: number
  /** The room or inbox is unreachable, so the page is not current. */
  stale?: boolean
}

/** The acknowledgement of a message: its position in the room and its durability level. */
export interface Ack {
  /** How durable the message is. With `accepted`, only the node has it, and it has no position yet. */
  level: Level
  /** The ID that the server assigned, which becomes {@link RoomEvent.msgId}. */
  msgId: string
  /** The event's position in the room. Edits, reactions and replies refer to it. */
  seq: number
  /** The room's epoch, in which `seq` is valid. */
  epoch: number
  /** When the room stored the event, by the server's clock. */
  time: Date
  /** An earlier send with the same ID created the event. It may have been a retry by this client. */
  duplicate?: boolean
  /** In an end-to-end encrypted room: the members and invitees who cannot read the message, if there are any. */
  missedBy?: string[]
}

/** How far a member has read a room. {@link hasRead} says whether that covers a message. */
export interface ReadReceipt {
  /** The member's ID. */
  user: string
  /** The `seq` up to which the member has read. */
  read_seq: number
  /** The `seq` up to which one of the member's devices has received messages. */
  delivered_seq: number
  /** The member cannot see the messages before this `seq`. */
  floor_seq?: number
  /** In an end-to-end encrypted room: the ranges of `seq` that the member cannot read. */
  missed?: {
    /** The first `seq` of the range. */
    first: number
    /** The last `seq` of the range, which is included. */
    last: number
  }[]
}

/** Whether a member has read up to a message, and could see it. */
export function hasRead({ read_seq, floor_seq = 0, missed = [] }: Pick<ReadReceipt, 'read_seq' | 'floor_seq' | 'missed'>, seq: number): boolean {
  return floor_seq <= seq && seq <= read_seq && !missed.some(({ first, last }) => first <= seq && seq <= last)
}

/** By their numbers in the schema. An unknown name is sent as -1, which a node rejects. */
const historyVisibilities = [undefined, 'all', 'joined'] as const

const set = <T>(value: T, is: boolean): T | undefined => (is ? value : undefined)

export function eventOf(room: string, e: Revealed<WireEvent>): RoomEvent {
  const is: RoomEvent = {
    room, seq: Number(e.seq), user: e.user, kind: kinds.of(e.kind), type: e.type, content: e.content, time: new Date(Number(e.tsMs)),
    id: e.clientMsgId, msgId: e.msgId, removed: e.removed.length > 0, uncounted: Number(e.uncounted),
    ...(e.detail && detailOf(e.detail)), ...e.local,
  }
  if (e.detail?.conversation) is.conversation = conversationOf(e.detail.conversation)
  if (e.detail?.threadState) is.threadState = threadOf(e.detail.threadState)
  if (e.fold) is.fold = foldOf(is.stream ? { ...e.fold, versions: 0, editedMs: 0n } : e.fold)
  if (e.detail?.sentMs) is.imported = true
  if (e.detail?.mls) is.encrypted = true
  return is
}

/** Only fields that say something are there. */
function detailOf(d: WireDetail): Omit<Detail, 'threadState'> {
  const all: Detail = {
    target: Number(d.targetSeq), upto: Number(d.uptoSeq), replyTo: Number(d.replyTo), thread: Number(d.thread), alsoInRoom: d.alsoInRoom,
    mentions: set(d.mentions?.users, !!d.mentions?.users.length), everyone: roles.of(d.mentions?.everyone ?? 0), here: d.mentions?.here,
    silent: d.silent, ttl: d.ttlS, subject: d.subject, role: roles.of(d.role), until: set(new Date(Number(d.untilMs)), d.untilMs !== 0n),
    key: d.key, undo: d.undo, stream: d.stream && streamOf(d.stream), metadata: parse(d.metadata), attachments: parse(d.attachments),
    historyVisibility: historyVisibilities[d.visibility], users: set(d.users, !!d.users.length),
    forward: d.forward && { room: d.forward.room, seq: Number(d.forward.seq), ...(d.forward.user && { user: d.forward.user, time: new Date(Number(d.forward.tsMs)) }) },
  }
  return Object.fromEntries(Object.entries(all).filter(([, value]) => value))
}

/** Nodes validate this JSON, but one bad event must not end a subscription. */
function parse<T>(json: string): T | undefined {
  try {
    return json ? JSON.parse(json) as T : undefined
  } catch {
    return undefined
  }
}

function streamOf({ state, attempt, restart, reasoning, data, inputTokens, outputTokens }: WireStreamInfo): StreamInfo {
  return { state: streamStates.of(state) ?? 'failed', attempt, restart, reasoning, data, inputTokens, outputTokens }
}

export function detailInit(d: Detail, conversation?: MessageInitShape<typeof ConversationSchema>): MessageInitShape<typeof DetailSchema> {
  const mentions = d.mentions?.length || d.everyone || (d.mentions && d.target)
    ? { users: [...(d.mentions ?? [])], everyone: roles.value(d.everyone), here: d.here ?? false }
    : undefined
  return {
    targetSeq: BigInt(d.target ?? 0), uptoSeq: BigInt(d.upto ?? 0), replyTo: BigInt(d.replyTo ?? 0), thread: BigInt(d.thread ?? 0), mentions,
    silent: d.silent, ttlS: d.ttl, subject: d.subject, role: roles.value(d.role), untilMs: BigInt(d.until?.getTime() ?? 0), key: d.key, undo: d.undo, conversation,
    alsoInRoom: d.alsoInRoom, threadState: d.threadState && { room: d.threadState.room, thread: BigInt(d.threadState.thread), readSeq: BigInt(d.threadState.read) },
    stream: d.stream && { ...d.stream, state: streamStates.value(d.stream.state) },
    metadata: JSON.stringify(d.metadata), attachments: set(JSON.stringify(d.attachments), !!d.attachments?.length),
    visibility: historyVisibilities.indexOf(d.historyVisibility),
    forward: d.forward && { room: d.forward.room, seq: BigInt(d.forward.seq), user: d.forward.user, tsMs: BigInt(d.forward.time?.getTime() ?? 0) },
  }
}

function foldOf(f: WireFold): Fold {
  return {
    versions: f.versions, edited: set(new Date(Number(f.editedMs)), f.editedMs !== 0n), recalledBy: Number(f.recalledBy), pinnedBy: Number(f.pinnedBy), gone: f.gone,
    reactions: f.reactions.map(({ key, count, mine }) => ({ key, count, mine })),
    replies: f.replies, lastReply: Number(f.lastReply), repliers: f.repliers, ...(f.rootUnavailable && { rootUnavailable: true }),
  }
}

export function pageOf(room: string, p: WirePage): Page {
  return {
    events: p.events.map((e) => eventOf(room, e)), head: Number(p.headSeq), epoch: Number(p.epoch), more: p.hasMore,
    first: Number(p.firstSeq), last: Number(p.lastSeq), cut: Number(p.cutSeq), unread: Number(p.unreadMessages), unreadReplies: Number(p.unreadReplies),
    ...(p.stale && { stale: true }),
    ...(p.seen && { visibility: p.seen.hidden ? 'nobody' : p.seen.roomsOnly ? 'rooms' : 'everyone' }),
  }
}

export function ackOf(a: WireAck): Ack {
  return { level: levels.of(a.level) ?? 'committed', msgId: a.msgId, seq: Number(a.seq), epoch: Number(a.epoch), time: new Date(Number(a.tsMs)), duplicate: a.duplicate }
}

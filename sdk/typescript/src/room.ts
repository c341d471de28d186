import { throwIfAborted } from './abort.js'
import type { Client } from './client.js'
import { type Mark, markOf } from './conversation.js'
import { Emitter } from './emitter.js'
import { StarlingError, asError } from './errors.js'
import { type Detail, type Metadata, type Page, type ReadReceipt, type RoomEvent, pageOf } from './event.js'
import { type FileInfo, type FileLinks, type UploadOptions, atCurrentNode, upload } from './file.js'
import { type Cursor, Follow, type Follower, type From, type SubscribeOptions } from './follow.js'
import type { Signals as WireSignals } from './gen/im_pb.js'
import { newId } from './id.js'
import type { Access, Role } from './names.js'
import { type Draft, type Outgoing, creation, sendable } from './outgoing.js'
import { PendingEvents } from './pending.js'
import type { Session } from './session.js'
import { type Line, Signaller, type Signals } from './signals.js'
import type { Subscription } from './subscription.js'
import { decodeUtf8, encodeUtf8 } from './utf8.js'

/** The page size for read receipts that do not fit into one frame. */
const readersPerPage = 250

/** The events of a {@link Room}. */
export interface RoomEvents {
  /** An event in the room, after {@link Room.subscribe}. Each event arrives once, in `seq` order. */
  event: RoomEvent
  /** The state of an {@link Outgoing} message changed. */
  outgoing: Outgoing
  /**
   * All users' events that the client's node has accepted but not yet delivered, oldest first. Each list replaces the
   * previous one. The room may still reject them. See {@link SubscribeOptions.pending} and {@link SubscribeOptions.early}.
   */
  pending: readonly RoomEvent[]
  /** The typing users or the number of subscribers changed. */
  signals: Signals
  /** A user sent an ephemeral message with {@link Room.say}. */
  live: Line
  /** A user has read up to `seq`. This event may be lost; {@link Room.readers} returns the stored positions. */
  read: {
    /** The reader's ID. */
    user: string
    /** The last `seq` that the user has read. */
    seq: number
  }
  /** The subscription ended with an error, such as `too_far`, `epoch_changed` or `deleted`. */
  end: StarlingError
  /** @internal A node has confirmed the subscription, for the first time or again. True if it sends a live list. */
  confirmed: boolean
}

/** Selects the messages that {@link Room.messages} returns. */
export interface Range {
  /** Only messages after this `seq`. */
  after?: number
  /** Only messages before this `seq`. Default: up to the latest message. */
  before?: number
  /** Only messages from this time on. Use it instead of `after`. */
  from?: Date
  /** If the range exceeds `limit`, return its oldest messages instead of its newest. */
  oldest?: boolean
  /** Return the thread of the message with this `seq`. */
  thread?: number
  /** Only pinned messages. */
  pinned?: boolean
  /** Also hides the history that is hidden from this user. A bot names the user whom it answers. */
  asker?: string
  /** The page size, at most 200. */
  limit?: number
  /** Include every event acknowledged before the request. By default the nearest replica answers, and it may lag slightly. */
  linearizable?: boolean
  /** For an inbox: the node writes no messages to it first. {@link Client.conversations} sets it. */
  derived?: boolean
  /** Cancels the request, which then rejects with the signal's reason. */
  signal?: AbortSignal
}

/** A room's settings and members. */
export interface RoomInfo {
  /** The room's type, which sets its default permissions. */
  access: Access
  /** The `seq` of the latest event. */
  seq: number
  /** The number of messages. */
  messages: number
  /** The number of members. */
  members: number
  /** The settings that have a value. {@link Room.set} changes them. */
  settings?: {
    /** The setting's name, such as `title` or `slow_s`. */
    name: string
    /** Its value, which is text even for a number. */
    value: string
  }[]
  /** The `seq` of each pinned message. */
  pinned?: number[]
  /** Up to 200 members, sorted by user ID. Pass the last ID to {@link Room.info} to get the next page. */
  people?: {
    /** The ID of a member, or of an invited, banned or muted user. */
    user: string
    /** The user's role. It is `outsider` for a user who is not a member. */
    role: Role
    /** The `seq` of the event with which the user joined. */
    joined_seq?: number
    /** The user cannot read the messages before this `seq`. */
    floor_seq?: number
    /** When the user's last mute ends or has ended, in Unix milliseconds. */
    muted_until_ms?: number
    /** What {@link Room.setMemberMetadata} has stored. */
    metadata?: Metadata
  }[]
  /** Another page of members follows. Members with metadata can make a page shorter. */
  more?: boolean
  /** New members cannot read earlier messages: the setting `history_visibility` is `joined`. See each member's `floor_seq`. */
  hides_history?: boolean
  /** The room is end-to-end encrypted. */
  encrypted?: boolean
  /** The room takes no new content until an admin reopens it: the setting `archived_for_all` is `true`. */
  archived?: boolean
  /** The user's own role and mute, on every page. Nodes before 0.4.0 omit it. */
  self?: {
    /** The ID of the client's user. */
    user: string
    /** The user's role. It is `outsider` for a user who is not a member. */
    role: Role
    /** The `seq` of the event with which the user joined. */
    joined_seq?: number
    /** The user cannot read the messages before this `seq`. */
    floor_seq?: number
    /** When the user's last mute ends or has ended, in Unix milliseconds. */
    muted_until_ms?: number
  }
}

/** One reaction of one user. A user can add several reactions to a message. */
export interface UserReaction {
  /** The ID of the user who reacted. */
  user: string
  /** The key that was passed to {@link Room.react}, usually an emoji. */
  reaction: string
}

/** Options for {@link Room.send}. */
export type SendOptions = Pick<Draft, 'type' | 'id' | 'level' | 'actAs' | 'replyTo' | 'thread' | 'alsoInRoom' | 'mentions' | 'everyone' | 'here' | 'silent' | 'ttl' | 'metadata' | 'attachments'>

/** A room, as the client's user sees it. Get one with {@link Client.room}. */
export class Room extends Emitter<RoomEvents> {
  #follow: Follow | undefined
  readonly #signals: Signaller
  /** @internal */
  readonly client: Client
  /** @internal */
  list: Follower['list']

  /** @internal */
  constructor(
    client: Client,
    /** The room's ID. Its title is a setting: see {@link Room.info}. */
    readonly name: string,
  ) {
    super()
    this.client = client
    this.#signals = new Signaller(this, client)
  }

  /**
   * Subscribes to the room, and resolves when a node confirms. Events arrive as `event`. The subscription survives
   * reconnects, and replaces the room's previous one. The signal cancels only the wait for the confirmation.
   */
  async subscribe(from: SubscribeOptions = {}, signal?: AbortSignal): Promise<Subscription> {
    throwIfAborted(signal)
    if (this.client.state === 'closed') throw new StarlingError('closed', 'the client was closed')
    this.unsubscribe()
    this.#signals.begin()
    const follow = (this.#follow = new Follow(this.name, { ...from }, {
      event: (event) => this.emit('event', event),
      signals: (is: WireSignals) => this.#signals.hear(is),
      ended: (why) => { this.#follow = undefined; this.emit('end', why) },
      confirmed: (liveList, noSignals) => {
        if (noSignals) this.#signals.refused()
        this.emit('confirmed', liveList)
      },
      pending: from.pending || from.early ? new PendingEvents(this.name, (events) => this.emit('pending', events)) : undefined,
      list: this.list,
      hooks: this.client.hooks,
    }))
    if (this.client.session) follow.attach(this.client.session)
    const unsubscribe = () => { if (this.#follow === follow) this.unsubscribe() }
    signal?.addEventListener('abort', unsubscribe)
    await follow.begun.finally(() => signal?.removeEventListener('abort', unsubscribe))
    return { get cursor() { return follow.cursor }, unsubscribe }
  }

  /** Ends the room's subscription. */
  unsubscribe(): void {
    this.#follow?.end()
    this.#follow = undefined
  }

  /** The same as {@link Room.subscribe}, without a result. */
  async follow(from: From = {}, signal?: AbortSignal): Promise<void> { await this.subscribe(from, signal) }
  /** The same as {@link Room.unsubscribe}. */
  unfollow(): void { this.unsubscribe() }

  /** The position of the subscription. Save it and pass it to {@link Room.subscribe} to resume later. */
  get cursor(): Cursor | undefined {
    return this.#follow?.cursor
  }

  /** @internal The session and frame ID of the subscription, while a node has confirmed it. */
  get confirmed(): Follow['confirmed'] {
    return this.#follow?.confirmed
  }

  /** @internal */
  attach(session: Session): void {
    this.#signals.begin()
    this.#follow?.attach(session)
  }

  /** @internal */
  end(why: StarlingError): void {
    this.#signals.begin()
    this.#follow?.end(why)
  }

  /** Sends a message and returns immediately. The client retries across reconnects, without duplicates and in order. */
  send(content: string, options: SendOptions = {}): Outgoing {
    return this.publish({ ...options, content })
  }

  /**
   * Copies the message `seq` of the room `from` into this room, with its attachments and the name of its author. Like
   * {@link Room.send}, it takes effect once. The node fills in the text, so the {@link Outgoing} message has none.
   */
  forward(from: string, seq: number, options: Pick<Draft, 'id' | 'level' | 'actAs' | 'thread' | 'silent'> = {}): Outgoing {
    return this.publish({ ...options, forward: { room: from, seq } })
  }

  /** Sends an event of any kind. Most other methods are shortcuts for this one. */
  publish(draft: Draft): Outgoing {
    const id = draft.id ?? newId()
    return this.client.send(id, this.name, sendable(this.name, id, draft))
  }

  /** Creates the room, with the user as its owner. In an open app, the first message creates the room. */
  create(access: Access): Outgoing {
    const id = newId()
    return this.client.send(id, this.name, creation(this.name, id, access))
  }

  /** Schedules a message, at most one year ahead. Until then it is in the user's inbox, where it can be canceled. */
  later(content: string, at: Date, options: SendOptions = {}): Outgoing {
    return this.#note({ ...options, content, kind: 'later', until: at }, {})
  }

  /**
   * Replaces the text of the user's message whose `seq` is `target`. Without `mentions`, the message keeps its
   * mentions; an empty list clears them. The same holds for `metadata` and `{}`.
   */
  edit(target: number, content: string, options: Pick<Detail, 'mentions' | 'everyone' | 'here' | 'metadata'> = {}): Outgoing {
    return this.publish({ ...options, kind: 'edit', target, content })
  }

  /** Deletes a message for everyone, or all messages from `target` to `upto`. */
  delete(target: number, upto?: number): Outgoing { return this.publish({ kind: 'recall', target, upto }) }
  /** The same as {@link Room.delete}. */
  recall(target: number, upto?: number): Outgoing { return this.delete(target, upto) }

  /** Adds a reaction to a message. Each user can add each reaction once. */
  react(target: number, key: string): Outgoing { return this.publish({ kind: 'react', target, key }) }
  /** Removes the user's reaction. */
  unreact(target: number, key: string): Outgoing { return this.publish({ kind: 'react', target, key, undo: true }) }

  /** Pins a message. See {@link Range.pinned}. */
  pin(target: number): Outgoing { return this.publish({ kind: 'pin', target }) }
  /** Unpins a message. */
  unpin(target: number): Outgoing { return this.publish({ kind: 'pin', target, undo: true }) }

  /** Joins the room, or accepts an invitation. */
  join(): Outgoing { return this.publish({ kind: 'join' }) }
  /** Leaves the room, or declines an invitation. */
  leave(): Outgoing { return this.publish({ kind: 'leave' }) }
  /** Invites a user. */
  invite(subject: string): Outgoing { return this.publish({ kind: 'invite', subject }) }
  /** Removes a user from the room. Unlike a ban, this does not stop the user from joining again. */
  kick(subject: string): Outgoing { return this.publish({ kind: 'kick', subject }) }
  /** Removes a user from the room, and stops the user from joining again. */
  ban(subject: string): Outgoing { return this.publish({ kind: 'ban', subject }) }
  /** Lifts a ban. */
  unban(subject: string): Outgoing { return this.publish({ kind: 'ban', subject, undo: true }) }
  /** Stops a user from sending until the given time. */
  mute(subject: string, until: Date): Outgoing { return this.publish({ kind: 'mute', subject, until }) }
  /** Assigns a role to a member. */
  setRole(subject: string, role: Role): Outgoing { return this.publish({ kind: 'appoint', subject, role }) }
  /** The same as {@link Room.setRole}. */
  appoint(subject: string, role: Role): Outgoing { return this.setRole(subject, role) }
  /** Changes a room setting, such as `title`. An empty value removes the setting. */
  set(key: string, value = ''): Outgoing { return this.publish({ kind: 'set', key, content: value }) }

  /**
   * Replaces a member's metadata, or removes it if it is undefined. Only admins may name another user.
   * {@link Room.info} returns it, and subscribers get a `describe` event with the JSON text as its content.
   */
  setMemberMetadata(metadata: Metadata | undefined, subject = this.client.user): Outgoing {
    return this.publish({ kind: 'describe', subject, content: JSON.stringify(metadata) })
  }

  /**
   * Returns messages in their current state, with edits and reactions applied, and membership changes. By default it
   * returns the newest page. To continue, pass the page's `first` as `before`, or its `last` as `after`.
   */
  async messages({ after = 0, before = 0, from, oldest = false, thread = 0, pinned, asker, limit, linearizable, derived, signal }: Range = {}): Promise<Page> {
    const value = {
      room: this.name, afterSeq: BigInt(after), beforeSeq: BigInt(before), fromMs: BigInt(from?.getTime() ?? 0),
      folded: true, newest: !oldest, thread: BigInt(thread), pinned, asker, limit, linearizable, derived,
    }
    const page = await this.client.ask({ case: 'history', value }, 'page', signal)
    return pageOf(this.name, page.value)
  }

  /** Returns up to 200 raw events after a `seq`. Edits and reactions are separate events. */
  async history(after = 0, { from, limit, linearizable, signal }: Pick<Range, 'from' | 'limit' | 'linearizable' | 'signal'> = {}): Promise<Page> {
    const value = { room: this.name, afterSeq: BigInt(after), fromMs: BigInt(from?.getTime() ?? 0), limit, linearizable }
    const page = await this.client.ask({ case: 'history', value }, 'page', signal)
    return pageOf(this.name, page.value)
  }

  /** Returns the room's settings, and the members whose IDs sort after `after`. */
  info(after = '', signal?: AbortSignal): Promise<RoomInfo> {
    return this.client.query('rooms.show', [this.name, ...(after ? [after] : [])], signal)
  }

  /** Returns each member's read and delivery positions. The room must have at most 1,000 members. */
  async readers(signal?: AbortSignal): Promise<ReadReceipt[]> {
    const read = (...page: string[]): ReturnType<Room['readers']> => this.client.query('rooms.readers', [this.name, ...page], signal)
    try {
      return await read()
    } catch (e) {
      if (asError(e).code !== 'too_large') throw e
    }
    for (const all: Awaited<ReturnType<typeof read>> = []; ; ) {
      const page = await read(String(readersPerPage), all.at(-1)?.user ?? '')
      all.push(...page)
      if (page.length < readersPerPage) return all
    }
  }

  /** Returns up to 200 reactions to a message. Pass the last one as `after` to get the next page. */
  reactions(seq: number, after: UserReaction = { user: '', reaction: '' }, signal?: AbortSignal): Promise<UserReaction[]> {
    return this.client.query('rooms.reactions', [this.name, String(seq), after.user, after.reaction], signal)
  }

  /**
   * Calls a deployed function's `onCall` in this room, and returns its result. Input and result are JSON values.
   * Retries use the same `id`, so the effects happen once. Pass your own to repeat a call safely after an abort or a reload.
   */
  async call<T = unknown>(name: string, input: unknown = null, options: {
    /** The idempotency key. A node keeps a call's result for up to an hour. Default: a new ID. */
    id?: string
    /** Calls as this user. It requires a server token. */
    actAs?: string
    /** Stops waiting for the result. The function may still run. */
    signal?: AbortSignal
  } = {}): Promise<T> {
    const args = [this.name, name, options.id ?? newId(), JSON.stringify(input), options.actAs ?? '']
    return (await this.client.query<{ output: T }>('functions.call', args, options.signal)).output
  }

  /** Uploads a file, and resumes after a lost connection. To attach the file, send the result: see {@link FileInfo}. */
  upload(content: Blob, options: UploadOptions = {}): Promise<FileInfo> {
    return this.client.hooks?.upload(this.name, content, options) ?? upload(this.client, this.name, content, options)
  }

  /** Returns a file's metadata, with download URLs that expire after a few minutes. */
  async file(id: string, signal?: AbortSignal): Promise<FileLinks> {
    return atCurrentNode(this.client, signal, async (stop) => {
      const is = await this.client.query<FileLinks>('files.show', [this.name, id], stop)
      for (const link of ['url', 'thumbnail'] as const) if (is[link]) is[link] = await this.client.at(is[link], stop)
      return this.client.hooks?.file(this.name, id, is, stop) ?? is
    })
  }

  /** Reports whether the user is typing. Call it with true on each keystroke: the SDK limits the rate. */
  setTyping(typing: boolean): void {
    if (typing) this.#signals.type()
    else this.#signals.stop()
  }

  /** The same as `setTyping(true)`. */
  typing(): void { this.#signals.type() }
  /** The same as `setTyping(false)`. */
  stopTyping(): void { this.#signals.stop() }

  /** Sends an ephemeral message of at most 512 bytes to the current subscribers. It is not stored and may be lost. */
  say(live: string): void {
    const say = () => this.#signals.say({ live })
    if (this.client.hooks) this.client.hooks.ifPlain(this.name, say)
    else say()
  }

  /** Marks the room as read up to an event, on all of the user's devices, and notifies the current subscribers. */
  markRead(upto: RoomEvent | Pick<RoomEvent, 'seq' | 'uncounted'>): Outgoing {
    const [mark, say] = [this.#mark('read', readUpto(upto)), () => this.#signals.say({ readSeq: BigInt(upto.seq) })]
    if (this.client.hooks?.held.has(mark)) mark.committed.then(say, () => {}) // the room first learns what the device cannot read
    else say()
    return mark
  }

  /** The same as {@link Room.markRead}. */
  read(upto: RoomEvent): Outgoing { return this.markRead(upto) }

  /** Reports that this device has received the messages up to an event. */
  delivered(upto: RoomEvent): Outgoing { return this.#mark('delivered', { deliveredSeq: BigInt(upto.seq) }) }

  /** Hides the messages from a `seq` up to an event, on all of the user's devices. Other users still see them. */
  hide(from: number, upto: RoomEvent): Outgoing {
    return this.#mark('hidden', { ...readUpto(upto), hidden: [BigInt(from), BigInt(upto.seq)] })
  }

  /** Pins, archives or mutes the conversation, sets its notification level, or marks it as unread, for this user only. */
  mark(is: Mark): Outgoing { return this.#mark(...markOf(is)) }

  #mark(key: string, conversation: Parameters<typeof sendable>[3]): Outgoing {
    return this.#note({ kind: 'mark', key }, conversation)
  }

  /** Says something about this room in the user's inbox. */
  #note(draft: Draft, conversation: Parameters<typeof sendable>[3]): Outgoing {
    const [inbox, id] = [inboxOf(this.client.user), draft.id ?? newId()]
    return this.client.send(id, inbox, sendable(inbox, id, draft, { ...conversation, room: this.name }))
  }
}

/** Who has read up to an event has read so many messages. */
const readUpto = (e: Pick<RoomEvent, 'seq' | 'uncounted'>) => ({ readSeq: BigInt(e.seq), readMessages: BigInt(e.seq - e.uncounted) })

/** Returns the room ID of a user's inbox. Subscribe to it like any room: {@link RoomEvent.conversation} carries each update. */
export const inboxOf = (user: string): string => `inbox/${user}`

/** Returns the room ID of the direct conversation between two users, in either order. The first message creates the room. */
export function directRoom(a: string, b: string): string {
  const [low, high] = [a, b].map<Uint8Array>(encodeUtf8).sort(compare) as [Uint8Array, Uint8Array]
  return `dm/${low.length}/${decodeUtf8(low)}/${decodeUtf8(high)}`
}

/** Compares by bytes, as nodes do; strings would be compared by UTF-16. */
function compare(a: Uint8Array, b: Uint8Array): number {
  const i = a.findIndex((byte, at) => byte !== b[at])
  return i < 0 ? a.length - b.length : a[i]! - (b[i] ?? -1)
}

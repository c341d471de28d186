import type { Client } from './client.js'
import { type Mark, markOf } from './conversation.js'
import { Emitter } from './emitter.js'
import { type StarlingError } from './errors.js'
import { type Detail, type Page, type RoomEvent, pageOf } from './event.js'
import { type FileInfo, type FileLinks, type UploadOptions, upload } from './file.js'
import { Follow, type From } from './follow.js'
import type { Signals as WireSignals } from './gen/im_pb.js'
import { newId } from './id.js'
import type { Access, Role } from './names.js'
import { type Draft, type Outgoing, creation, sendable } from './outgoing.js'
import type { Session } from './session.js'
import { type Line, Signaller, type Signals } from './signals.js'

/** What a {@link Room} tells. */
export interface RoomEvents {
  /** Each event of a room that is followed, once and in the order of `seq`. */
  event: RoomEvent
  /** A message of one's own in another state: see {@link Outgoing}. */
  outgoing: Outgoing
  /** Who types and how many are there, whenever it changes. */
  signals: Signals
  /** What somebody has said live. */
  live: Line
  /** Up to where somebody has read, told live; who has to know asks {@link Room.readers}. */
  read: { user: string; seq: number }
  /** Why the room is followed no more, such as `too_far`, `epoch_changed` or `deleted`. */
  end: StarlingError
}

/** Which part of what stands in a room. */
export interface Range {
  /** What is between these `seq`s; without `before` up to the last. */
  after?: number
  before?: number
  /** Instead of `after`: what was said from this time on. */
  from?: Date
  /** If there is too much, what is next to `after`, not what is next to `before`. */
  oldest?: boolean
  /** What stands under this message, not in the room itself. */
  thread?: number
  /** Only what is pinned. */
  pinned?: boolean
  /** At most 200. */
  limit?: number
  /** The page is to have all that was acknowledged before; else the nearest replica answers, which may be a little behind. */
  linearizable?: boolean
  signal?: AbortSignal
}

/** What a room is, and who is in it. */
export interface RoomInfo {
  access: Access
  /** The last event, how many messages there are, and members. */
  seq: number
  messages: number
  members: number
  settings?: { name: string; value: string }[]
  pinned?: number[]
  /** In the order of their names, 200 at most: ask for those after the last one. */
  people?: { user: string; role: Role; joined_seq?: number; muted_until_ms?: number }[]
}

/** How one user has reacted to a message, who may do so in several ways. */
export interface UserReaction {
  user: string
  reaction: string
}

/** Is what one says with a message besides its text. */
export type SendOptions = Pick<Draft, 'type' | 'id' | 'level' | 'actAs' | 'replyTo' | 'thread' | 'mentions' | 'everyone' | 'here' | 'silent' | 'ttl'>

/** A room, as the client's user sees it. Use {@link Client.room}. */
export class Room extends Emitter<RoomEvents> {
  #follow: Follow | undefined
  readonly #signals: Signaller

  /** @internal */
  constructor(private readonly client: Client, readonly name: string) {
    super()
    this.#signals = new Signaller(this, client)
  }

  /** Follows the room: `event` tells what comes, over whatever nodes that takes. It resolves once a node has answered. */
  async follow(from: From = {}, signal?: AbortSignal): Promise<void> {
    this.unfollow()
    this.#signals.begin()
    const follow = (this.#follow = new Follow(this.name, from, {
      event: (event) => this.emit('event', event),
      signals: (is: WireSignals) => this.#signals.hear(is),
      ended: (why) => { this.#follow = undefined; this.emit('end', why) },
    }))
    if (this.client.session) follow.attach(this.client.session)
    const abort = () => follow.end()
    signal?.addEventListener('abort', abort)
    await follow.begun.finally(() => signal?.removeEventListener('abort', abort))
  }

  /** Follows the room no more. */
  unfollow(): void {
    this.#follow?.end()
    this.#follow = undefined
  }

  /** From where to follow the room again later: the last event that was told, and its epoch. */
  get cursor(): Required<From> | undefined {
    return this.#follow && { after: this.#follow.last, epoch: this.#follow.epoch }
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

  /** Says something. It can be shown at once, and goes as soon as there is a node, in order and once. */
  send(content: string, options: SendOptions = {}): Outgoing {
    return this.publish({ ...options, content })
  }

  /** Says anything that a kind of event can say: the other methods are short for it. */
  publish(draft: Draft): Outgoing {
    const id = draft.id ?? newId()
    return this.client.send(id, this.name, sendable(this.name, id, draft))
  }

  /** Makes the room, with the user as its owner. Open apps need none of this. */
  create(access: Access): Outgoing {
    const id = newId()
    return this.client.send(id, this.name, creation(this.name, id, access))
  }

  /** Has something said here at a time, within a year. Until then it stands in the inbox, where it can be taken back. */
  later(content: string, at: Date, options: SendOptions = {}): Outgoing {
    return this.#note({ ...options, content, kind: 'later', until: at }, {})
  }

  /** Gives a message of one's own another text. */
  /** Without `mentions` the message keeps its mentions; an empty list clears them. */
  edit(target: number, content: string, options: Pick<Detail, 'mentions' | 'everyone' | 'here'> = {}): Outgoing {
    return this.publish({ ...options, kind: 'edit', target, content })
  }

  /** Takes a message back, or all up to another one. */
  recall(target: number, upto?: number): Outgoing { return this.publish({ kind: 'recall', target, upto }) }

  /** Reacts to a message, in one way once. */
  react(target: number, key: string): Outgoing { return this.publish({ kind: 'react', target, key }) }
  /** Takes a reaction back. */
  unreact(target: number, key: string): Outgoing { return this.publish({ kind: 'react', target, key, undo: true }) }

  /** Has a message be found easily: see {@link Range.pinned}. */
  pin(target: number): Outgoing { return this.publish({ kind: 'pin', target }) }
  /** Is the opposite of {@link Room.pin}. */
  unpin(target: number): Outgoing { return this.publish({ kind: 'pin', target, undo: true }) }

  /** Has the user become a member, or accept an invitation. */
  join(): Outgoing { return this.publish({ kind: 'join' }) }
  /** Has the user be no member any more, or decline an invitation. */
  leave(): Outgoing { return this.publish({ kind: 'leave' }) }
  /** Lets a user join. */
  invite(subject: string): Outgoing { return this.publish({ kind: 'invite', subject }) }
  /** Puts a user out, who may come again as anyone. */
  kick(subject: string): Outgoing { return this.publish({ kind: 'kick', subject }) }
  /** Puts a user out, who may not come again. */
  ban(subject: string): Outgoing { return this.publish({ kind: 'ban', subject }) }
  /** Lifts a ban. */
  unban(subject: string): Outgoing { return this.publish({ kind: 'ban', subject, undo: true }) }
  /** Has a user say nothing until a time. */
  mute(subject: string, until: Date): Outgoing { return this.publish({ kind: 'mute', subject, until }) }
  /** Gives a member a role. */
  appoint(subject: string, role: Role): Outgoing { return this.publish({ kind: 'appoint', subject, role }) }
  /** Gives the room a setting, such as `title`; without a value it goes. */
  set(key: string, value = ''): Outgoing { return this.publish({ kind: 'set', key, content: value }) }

  /**
   * What stands in the room now: messages with all that has become of them, who came and went; the newest first to be
   * had. Ask for what is `before` the page's `first` or `after` its `last` to go on.
   */
  async messages({ after = 0, before = 0, from, oldest = false, thread = 0, pinned, limit, linearizable, signal }: Range = {}): Promise<Page> {
    const value = {
      room: this.name, afterSeq: BigInt(after), beforeSeq: BigInt(before), fromMs: BigInt(from?.getTime() ?? 0),
      folded: true, newest: !oldest, thread: BigInt(thread), pinned, limit, linearizable,
    }
    const page = await this.client.ask({ case: 'history', value }, 'page', signal)
    return pageOf(this.name, page.value)
  }

  /** What was said when: the events after one, at most 200. */
  async history(after = 0, { limit, linearizable, signal }: Pick<Range, 'limit' | 'linearizable' | 'signal'> = {}): Promise<Page> {
    const page = await this.client.ask({ case: 'history', value: { room: this.name, afterSeq: BigInt(after), limit, linearizable } }, 'page', signal)
    return pageOf(this.name, page.value)
  }

  /** What the room is, and who is in it: those who come after a user. */
  info(after = '', signal?: AbortSignal): Promise<RoomInfo> {
    return this.client.query('rooms.show', [this.name, ...(after ? [after] : [])], signal)
  }

  /** Up to where the members of a room of at most 100 have read, and have the messages on a device. */
  readers(signal?: AbortSignal): Promise<{ user: string; read_seq: number; delivered_seq: number }[]> {
    return this.client.query('rooms.readers', [this.name], signal)
  }

  /** Who has reacted to a message, and how: those who come after one, 200 at most. */
  reactions(seq: number, after: UserReaction = { user: '', reaction: '' }, signal?: AbortSignal): Promise<UserReaction[]> {
    return this.client.query('rooms.reactions', [this.name, String(seq), after.user, after.reaction], signal)
  }

  /** Brings a file to the room, which goes on after a lost connection. Send a message of the type `file` then: see {@link FileInfo}. */
  upload(content: Blob, options: UploadOptions = {}): Promise<FileInfo> {
    return upload(this.client, this.name, content, options)
  }

  /** What the room has of a file, and links to it that are good for some minutes. */
  async file(id: string, signal?: AbortSignal): Promise<FileLinks> {
    const is = await this.client.query<FileLinks>('files.show', [this.name, id], signal)
    for (const link of ['url', 'thumbnail'] as const) if (is[link]) is[link] = await this.client.at(is[link], signal)
    return is
  }

  /** Says that the user types. Call it at each keystroke: what was said lately is not said again. */
  typing(): void { this.#signals.type() }

  /** Says that the user no longer types. */
  stopTyping(): void { this.#signals.stop() }

  /** Says a text of at most 512 bytes to those who follow the room just now; nobody keeps it, and it may be lost. */
  say(live: string): void { this.#signals.say({ live }) }

  /** Says that the user has read up to an event: to the inbox, and to those who follow the room just now. */
  read(upto: RoomEvent): Outgoing {
    this.#signals.say({ readSeq: BigInt(upto.seq) })
    return this.#mark('read', readUpto(upto))
  }

  /** Says that this device has the messages up to an event. */
  delivered(upto: RoomEvent): Outgoing { return this.#mark('delivered', { deliveredSeq: BigInt(upto.seq) }) }

  /** Has the user see no more what stands from a `seq` up to an event, on any device. Others see it as before. */
  hide(from: number, upto: RoomEvent): Outgoing {
    return this.#mark('hidden', { ...readUpto(upto), hidden: [BigInt(from), BigInt(upto.seq)] })
  }

  /** Says how the user wants to see the conversation. */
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
const readUpto = (e: RoomEvent) => ({ readSeq: BigInt(e.seq), readMessages: BigInt(e.seq - e.uncounted) })

/** The room that holds a user's conversations. It is followed as any other, and {@link RoomEvent.conversation} says what is new. */
export const inboxOf = (user: string): string => `inbox/${user}`

/** The room of two users, whoever of them asks. It comes to be when one of them says something there. */
export function directRoom(a: string, b: string): string {
  const [low, high] = [a, b].map((name) => new TextEncoder().encode(name)).sort(compare) as [Uint8Array, Uint8Array]
  const text = (bytes: Uint8Array) => new TextDecoder().decode(bytes)
  return `dm/${low.length}/${text(low)}/${text(high)}`
}

/** Compares by bytes, as nodes do; strings would be compared by UTF-16. */
function compare(a: Uint8Array, b: Uint8Array): number {
  const i = a.findIndex((byte, at) => byte !== b[at])
  return i < 0 ? a.length - b.length : a[i]! - (b[i] ?? -1)
}

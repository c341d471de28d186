import type { ReadonlySignal } from '@preact/signals'
import type { Role, RoomEvent } from '@starling-im/client'
import type { Snapshot } from '@starling-im/client/streams'

/** What the page shows of a mesh, and does there. `mesh.ts` makes it of the SDK. */
export interface Chat {
  readonly me: string
  readonly link: ReadonlySignal<Link>
  /** The newest first; pinned ones before all others. */
  readonly conversations: ReadonlySignal<Conversation[]>
  open(room: string): Room
  mark(room: string, mark: keyof Marks, is: boolean): void
  /** Whom and which room a text may name, the person first. */
  find(text: string): Found[]
  create(room: NewRoom): Promise<string>
}

/** How the page is connected just now. */
export interface Link {
  /** It moves for a moment, then is away until a node is there; ended, it does not come back. */
  state: 'connected' | 'moving' | 'away' | 'ended'
  /** Why it has ended. */
  problem?: string
  /** The id of the node. */
  id: string
  region: string
  /** The name of the transport. */
  transport: string
  /** How long the node takes to answer, in milliseconds, once that is known. */
  trip?: number
}

/** What the user has said of a conversation. */
export interface Marks {
  pinned: boolean
  muted: boolean
  archived: boolean
}

export interface Conversation extends Marks {
  room: string
  title: string
  last?: { user: string; text: string; at: number }
  unread: number
  mentions: number
  /** Up to where the user has read. */
  read: number
  /** What the user is there, where one has to be anything. */
  role?: Role
  /** Who has invited the user, who is no member yet. */
  inviter?: string
}

export interface Found {
  room: string
  name: string
  /** What it is to go there. */
  deed: string
}

export interface NewRoom {
  title: string
  /** Who is let in; an empty list is a room for everyone. */
  members: string[]
}

export interface Room {
  readonly id: string
  readonly title: ReadonlySignal<string>
  /** In the order of the room; what is on its way last. */
  readonly lines: ReadonlySignal<Line[]>
  /** Whether there is more before the first line, or behind the last. */
  readonly more: ReadonlySignal<{ before: boolean; after: boolean }>
  readonly typing: ReadonlySignal<string[]>
  readonly people: ReadonlySignal<Person[]>
  /** How many users are there now. */
  readonly online: ReadonlySignal<number>
  readonly rights: ReadonlySignal<Rights>
  /** The user was put out. */
  readonly out: ReadonlySignal<boolean>
  /** Up to where others have read. */
  readonly readByOthers: ReadonlySignal<number>
  /** Up to where the user had read when the room was opened. */
  readonly unreadAfter: ReadonlySignal<number>
  earlier(): Promise<void>
  later(): Promise<void>
  around(seq: number): Promise<void>
  thread(root: number): Promise<Line[]>
  /** The users whom a text mentions. */
  mentionsIn(text: string): string[]
  send(text: string, more?: { replyTo?: number; thread?: number; mentions?: string[] }): void
  /** Files that are uploaded now, before there is a line of them. */
  readonly uploads: ReadonlySignal<Upload[]>
  sendFiles(files: Iterable<File>, thread?: number): void
  /** Where a file is. */
  file(id: string): Promise<FileLinks>
  retry(line: Line): void
  edit(line: Line, text: string, mentions: string[]): Promise<void>
  recall(line: Line): Promise<void>
  react(line: Line, key: string): Promise<void>
  /** Reports the growing text of a streamed message until it ends or `signal` aborts. Rejects if reading stops first. */
  readStream(stream: Stream, onUpdate: (now: Snapshot) => void, signal: AbortSignal): Promise<unknown>
  cancelStream(line: Line): Promise<void>
  /** Approves or denies a bot's tool call. */
  decideToolCall(line: Line, call: string, approved: boolean): Promise<void>
  /** Asks a bot for another answer. */
  regenerate(line: Line): void
  /** The user has seen all up to a line. */
  seen(seq: number): void
  type(): void
  join(): Promise<void>
  /** Has the user be no member any more, or decline an invitation. */
  leave(): Promise<void>
  invite(user: string): Promise<void>
  remove(user: string): Promise<void>
  rename(title: string): Promise<void>
  close(): void
}

/** What the user may do with a room. */
export interface Rights {
  leave: boolean
  invite: boolean
  rename: boolean
  /** May stop other users' streamed messages. */
  moderate: boolean
  remove(person: Person): boolean
}

export interface Person {
  id: string
  role?: Role
  online: boolean
}

export interface Upload {
  id: string
  name: string
  size: number
  sent: number
  /** Why it came to nothing. */
  problem?: string
  /** Gives it up, or forgets it. */
  end(): void
}

/** What a message says of the file that it carries. */
export interface Attachment {
  id: string
  name: string
  size: number
  mime: string
  /** Of an image, in pixels. */
  w?: number
  h?: number
}

/** Where a file is, until a time. */
export interface FileLinks {
  url: string
  thumbnail?: string
  until: number
}

/** A message as it is now. */
export interface Line {
  id: string
  /** 0 while it is on its way. */
  seq: number
  user: string
  text: string
  at: number
  state: 'pending' | 'accepted' | 'sent' | 'failed'
  problem?: string
  edited: boolean
  gone: boolean
  reactions: { key: string; count: number; mine: boolean }[]
  replyTo?: number
  replies: number
  mentions: string[]
  /** What it carries; its name is the text then. */
  file?: Attachment
  /** What happened in the room, if it is no message. */
  notice?: string
  stream?: Stream
}

/** A streamed message as it is stored. While it is open, its text comes from `Room.readStream`. */
export interface Stream {
  stored: Snapshot
  event: RoomEvent
}

import type { Client, Page, Range, Room, RoomEvent, StarlingError } from '@starling-im/client'
import type { CachedRoom, MessageCache } from '@starling-im/client/cache'
import { caches, watchView } from './cache.js'
import { EarlyCopies, wantsEarly } from './early.js'
import { onEncryptionChange, onRestore } from './encryption.js'
import { affects, type ChatMessage, isWritten, keyOf, toMessage } from './message.js'
import { needsReload, Store } from './store.js'
import { type Unsent, type UnsentChange, type UnsentMessage, unsentOf } from './unsent.js'

/** How many messages are loaded at a time. */
const pageSize = 60
const maxPageSize = 200
/** The most messages in a timeline. Loading more drops those at the other end. */
const maxMessages = 600
/** The most events that are kept, to apply them again to a page that was read before them. */
const maxRecentEvents = 500
/** How long changes are collected before their messages are loaded again, in milliseconds. */
const refreshDelay = 50
/** How long to wait before asking an offline site again, in milliseconds. */
const offlineRetry = 5000

export interface TimelineState {
  /** In the order of the room, followed by early copies, the direct messages that wait on the node, and the user's unsent messages. */
  messages: readonly ChatMessage[]
  /** The room has earlier messages, which `loadOlder` adds. */
  hasOlder: boolean
  /** The messages do not reach the newest one. */
  hasNewer: boolean
  /** The first page has not arrived yet. */
  loading: boolean
  /** Why the messages are no longer updated. */
  error?: Error
  /** The messages come from the cache, and no node has answered yet. */
  cached?: boolean
  /** Changes when the room is restored, after which a seq can name another message. */
  epoch?: number
  /** How often the room's history was replaced while it was shown. A rollback does that without changing `epoch`. */
  resets?: number
}

export const emptyTimeline: TimelineState = { messages: [], hasOlder: false, hasNewer: false, loading: true }

/** Whether a message of an encrypted room is not decrypted yet, or was loaded while the room was still plain. */
function awaitsEncryption(message: ChatMessage): boolean {
  const { unreadable, encrypted, unencrypted } = message.event
  const loadedAsPlain = isWritten(message) && !encrypted && !unencrypted
  return unreadable === 'unavailable' || loadedAsPlain
}

export interface TimelineOptions {
  /** Shows the replies to `root`. The room's own timeline, `parent`, must be running, because it has the subscription. */
  thread?: { root: number; parent: Timeline }
}

/** A window without gaps on the history of a room or a thread, kept current, with the user's unsent messages. */
export class Timeline extends Store<TimelineState> {
  readonly #client: Client
  readonly #room: Room
  readonly #unsent: Unsent
  readonly #cache?: MessageCache
  readonly #options: TimelineOptions
  /** The thread's root, or 0. */
  readonly #root: number
  readonly #stop = new AbortController()
  readonly #cleanup: (() => void)[] = []
  /** All committed messages from the seq `#from` to the seq `#to`. */
  #window: ChatMessage[] = []
  #from = 0
  #to = 0
  /** The first seq that can be read, and the last that is known to exist. */
  #floor = 1
  #head = 0
  #recent: RoomEvent[] = []
  readonly #outgoing = new Map<string, { source: UnsentMessage; message: ChatMessage }>()
  /** The messages of a direct conversation that wait on the node. In other rooms, nobody has checked their senders. */
  #pending: ChatMessage[] = []
  readonly #copies = new EarlyCopies(() => this.#publish())
  readonly #direct: boolean
  /** The messages that have changed since they were loaded. */
  readonly #stale = new Set<number>()
  #refreshTimer: ReturnType<typeof setTimeout> | undefined
  #loaded: Promise<unknown> = Promise.resolve()
  /** Counts the calls of `jumpTo`, so that only the latest one takes effect. */
  #jumps = 0
  #readUpTo = 0
  #resets = 0
  #retryTimer?: ReturnType<typeof setTimeout>

  constructor(client: Client, room: string, options: TimelineOptions = {}) {
    super(emptyTimeline)
    this.#room = client.room(room)
    this.#unsent = unsentOf(client)
    this.#cache = caches.get(client)
    this.#direct = room.startsWith('dm/')
    this.#client = client
    this.#options = options
    this.#root = options.thread?.root ?? 0
  }

  /** Resolves when the newest page is shown, or has failed to load. */
  get loaded(): Promise<unknown> {
    return this.#loaded
  }

  /** Loads the newest messages and subscribes. Call it once. */
  start(): void {
    this.#cleanup.push(
      this.#room.on('event', (event) => this.#onEvent(event)),
      this.#room.on('pending', (events) => this.#onPending(events)),
      this.#room.on('end', (error) => this.#onEnd(error)),
      this.#room.on('outgoing', (message) => {
        const { kind, forward } = message.event
        if (kind === 'message' && !forward) this.#unsent.keep(message) // the application may have sent it through the client itself
        if (kind === 'join' && message.state === 'committed' && this.state.error) this.#load() // the user may read it now
        this.#onOutgoing(message)
      }),
      onEncryptionChange(this.#client, this.#room.name, () => this.#reloadWhere(awaitsEncryption)),
      onRestore(this.#client, this.#room.name, () => this.#reloadWhere(({ event }) => !!event.unreadable)),
      this.#unsent.subscribe((message, change) => this.#onUnsent(message, change)),
    )
    for (const message of this.#unsent.in(this.#room.name)) this.#onOutgoing(message)
    const view = this.#room.name.startsWith('inbox/') ? undefined : this.#cache?.room(this.#room.name)
    if (view) {
      this.#cleanup.push(() => view.close())
      watchView(view, this.#stop.signal, (stored) => this.#showCached(stored))
    }
    this.#load()
  }

  /** Ends the subscription and all requests. */
  stop(): void {
    if (this.#stop.signal.aborted) return
    this.#stop.abort()
    clearTimeout(this.#refreshTimer)
    clearTimeout(this.#retryTimer)
    this.#copies.clear()
    for (const undo of this.#cleanup.splice(0)) undo()
    if (!this.#root) this.#room.unsubscribe()
  }

  /** Loads the newest messages again, also after an error. */
  reload(): void {
    this.#load()
  }

  async loadOlder(): Promise<void> {
    const before = this.#from
    if (!this.state.hasOlder || this.state.cached) return
    const page = await this.#read({ before })
    if (!page || before !== this.#from) return
    const all = [...this.#messagesOf(page), ...this.#window]
    const dropped = all[maxMessages]
    if (page.first >= before) this.#floor = before // the user may not read further back
    this.#show(all.slice(0, maxMessages), Math.min(page.first, before), dropped ? dropped.seq - 1 : this.#to, page)
  }

  async loadNewer(): Promise<void> {
    const after = this.#to
    if (!this.state.hasNewer) return
    const page = await this.#read({ after, oldest: true })
    if (page && after === this.#to) this.#show([...this.#window, ...this.#messagesOf(page)], this.#from, page.last, page)
  }

  /** Moves the window to the message `seq`, or by default to the newest one. */
  async jumpTo(seq = Number.POSITIVE_INFINITY): Promise<void> {
    const jump = ++this.#jumps
    await this.#loaded
    if (this.#window.some((message) => message.seq === seq) || (seq > this.#head && !this.state.hasNewer)) return
    const middle = Math.max(this.#floor, Math.min(seq, this.#head + 1))
    const older = await this.#read({ before: middle })
    const newer = await this.#read({ after: middle - 1, oldest: true })
    if (!older || !newer || jump !== this.#jumps) return
    this.#show([...this.#messagesOf(older), ...this.#messagesOf(newer)], Math.min(older.first, middle), newer.last, older)
  }

  /** Marks the room as read up to the last message in the window. */
  markRead(): void {
    const message = this.#window.at(-1)
    if (!message || message.seq <= this.#readUpTo || this.#root) return
    this.#readUpTo = message.seq
    this.#room.markRead(message.event)
  }

  /** Shows the stored messages until the first page arrives. */
  #showCached({ messages, head, first, cut, epoch }: CachedRoom): void {
    if (!this.state.cached && (!this.state.loading || head === 0)) return
    this.#window = messages.filter((event) => this.#belongs(event)).map((event) => toMessage(event))
    this.#publish({ loading: false, cached: true, epoch, hasOlder: first > Math.max(cut, this.#root) + 1 })
  }

  #onEnd(error: StarlingError): void {
    if (error.code === 'epoch_changed') this.#resets++
    if (needsReload(error)) this.#load()
    else this.#fail(error)
  }

  #load(): void {
    // After a change of epoch, the known positions mean nothing.
    this.#recent = []
    this.#head = this.#readUpTo = 0
    this.#floor = this.#root + 1
    const loading = this.#loadNewest()
    this.#loaded = loading.catch(() => {})
    loading.then((page) => page && this.#subscribe(page)).catch((error: Error) => this.#fail(error))
  }

  async #loadNewest(): Promise<Page | undefined> {
    const parent = this.#options.thread?.parent
    if (parent) {
      await parent.#loaded // the page must not be older than the start of the subscription
      this.#head = Math.max(this.#head, parent.#head)
    }
    let page = await this.#read({})
    // The reader may have scrolled up in the stored messages.
    if (page && this.state.cached && this.#window.length > pageSize) page = await this.#read({ limit: maxPageSize })
    this.#copies.clear() // their commits may lie before the page
    if (page)
      this.#show(this.#messagesOf(page), page.first, page.head, page, {
        loading: false,
        cached: false,
        epoch: page.epoch,
        resets: this.#resets,
        error: undefined,
      })
    return page
  }

  async #subscribe({ head, epoch }: Pick<Page, 'head' | 'epoch'>): Promise<void> {
    if (this.#root || this.#stop.signal.aborted) return
    const early = wantsEarly.get(this.#client) ?? true
    await this.#room.subscribe({ after: head, epoch, pending: this.#direct, early }).catch(() => {}) // the room's `end` event has the reason
  }

  #fail(error: Error): void {
    if (this.#stop.signal.aborted) return
    if ('code' in error && error.code === 'deleted') {
      this.#window = []
      this.#from = 0
      this.#to = this.#head
    }
    this.#copies.clear() // the user may have lost the room
    this.#publish()
    this.update({ loading: false, error })
    clearTimeout(this.#retryTimer)
    if (!('offlineSite' in error && error.offlineSite)) return
    this.#retryTimer = setTimeout(() => this.#load(), offlineRetry)
    if (this.#direct && !this.#room.cursor) void this.#subscribe({ head: 0, epoch: 0 }) // for its pending messages
  }

  /** Reads a page that reflects all events known at the time of the call. Returns undefined once the timeline is stopped. */
  async #read(range: Range): Promise<Page | undefined> {
    const { signal } = this.#stop
    const known = this.#head
    const request = { after: this.#root, thread: this.#root, limit: pageSize, signal, ...range }
    try {
      let page = await this.#room.messages(request)
      if (page.head < known) page = await this.#room.messages({ ...request, linearizable: true }) // the replica lags
      return signal.aborted ? undefined : page
    } catch (error) {
      if (!signal.aborted) throw error
    }
  }

  #messagesOf(page: Page): ChatMessage[] {
    return page.events.filter((event) => this.#belongs(event)).map((event) => toMessage(event))
  }

  #belongs(event: RoomEvent): boolean {
    const shown = (event.thread ?? 0) === this.#root || (this.#root === 0 && event.alsoInRoom === true)
    const bookkeeping = event.kind === 'describe' || event.kind === 'commit'
    return shown && !event.target && !bookkeeping
  }

  /** Replaces the window, and applies the events that have arrived since `page` was read. */
  #show(messages: ChatMessage[], from: number, to: number, page: Page, change?: Partial<TimelineState>): void {
    this.#window = messages
    this.#from = from
    this.#to = to
    this.#floor = Math.max(this.#floor, page.cut + 1)
    this.#head = Math.max(this.#head, page.head, to)
    for (const event of this.#recent) if (event.seq > page.head) this.#apply(event)
    this.#publish(change)
  }

  #onEvent(event: RoomEvent): void {
    this.#head = Math.max(this.#head, event.seq)
    if (this.#recent.push(event) > maxRecentEvents) this.#recent.shift()
    this.#settle(keyOf(event))
    this.#copies.removeObsolete()
    if (this.state.loading || this.state.cached) return
    this.#apply(event)
    this.#publish()
    // The history that is hidden from a new member has arrived without content, and would look deleted.
    const joins = event.kind === 'join' && (event.users ?? [event.user]).includes(this.#client.user)
    if (joins && this.#recent.some(({ removed }) => removed)) this.#load()
  }

  /** Appends an event if the window ends right before it, and notes which messages it changes. Repeating it does no harm. */
  #apply(event: RoomEvent): void {
    if (event.target || event.thread) {
      for (const { seq, event: shown } of this.#window) {
        const losesReply = event.kind === 'recall' && seq < (event.target ?? 0) && (event.target ?? 0) <= (shown.fold?.lastReply ?? 0)
        if (affects(event, seq) || losesReply) this.#stale.add(seq)
      }
      this.#scheduleRefresh()
    }
    if (event.seq !== this.#to + 1) return
    this.#to = event.seq
    if (this.#belongs(event)) this.#window.push(toMessage(event))
  }

  #reloadWhere(isStale: (message: ChatMessage) => boolean): void {
    for (const { seq } of this.#window.filter(isStale)) this.#stale.add(seq)
    this.#scheduleRefresh()
  }

  #scheduleRefresh(): void {
    if (this.#refreshTimer !== undefined || this.#stale.size === 0 || this.#stop.signal.aborted) return
    this.#refreshTimer = setTimeout(async () => {
      await Promise.all(this.#takeStaleRanges().map((range) => this.#refresh(range))).catch((error: Error) => this.#fail(error))
      this.#refreshTimer = undefined // only now, so that an older answer cannot overwrite a newer one
      this.#scheduleRefresh()
    }, refreshDelay)
  }

  /** Returns the first and last seq of each run of changed messages. */
  #takeStaleRanges(): [number, number][] {
    const ranges: [number, number][] = []
    let run: [number, number] | undefined
    for (const { seq } of this.#window) {
      if (!this.#stale.has(seq)) run = undefined
      else if (run) run[1] = seq
      else {
        run = [seq, seq]
        ranges.push(run)
      }
    }
    this.#stale.clear()
    return ranges
  }

  /** Loads a range again. Messages that it no longer contains have expired. */
  async #refresh([first, last]: [number, number]): Promise<void> {
    for (let after = first - 1; after < last;) {
      const page = await this.#read({ after, before: last + 1, oldest: true })
      if (!page || page.last <= after) return
      const current = new Map(this.#messagesOf(page).map((message) => [message.seq, message]))
      this.#window = this.#window.flatMap((old) => (old.seq > after && old.seq <= page.last ? (current.get(old.seq) ?? []) : old))
      this.#publish()
      after = page.last
    }
  }

  #onPending(events: readonly RoomEvent[]): void {
    const old = new Map(this.#pending.map((message) => [message.key, message]))
    const shown = events.filter((event) => this.#belongs(event))
    for (const event of shown) if (event.early) this.#copies.add(event)
    this.#pending = shown
      .filter((event) => event.kind === 'message' && !event.early)
      .map((event) => old.get(keyOf(event)) ?? toMessage({ ...event, seq: 0 }, { state: 'accepted', error: undefined }))
    if (old.size + shown.length > 0) this.#publish()
  }

  /** Returns the messages that follow the window: the acknowledged ones, early copies, the node's queue, then the rest. */
  #uncommitted(hasNewer: boolean): ChatMessage[] {
    const copies = this.#copies.byKey
    // A message that is also queued or the user's own keeps its copy's place, which is that in the room's log.
    const byKey = new Map<string, ChatMessage>()
    if (!hasNewer) for (const [key, { message }] of copies) byKey.set(key, message)
    for (const message of this.#pending) byKey.set(message.key, message)
    if (byKey.size > 0) for (const { key } of this.#window) byKey.delete(key)
    for (const [key, { message }] of this.#outgoing) byKey.set(key, message)
    // An ack can arrive before its event, and the timeline may have learned of the messages in another order.
    const place = ({ key, seq, status }: ChatMessage) => {
      if (status === 'undelivered') return Number.MAX_VALUE // so that no later message passes it at its commit
      return seq && !copies.has(key) ? seq : Number.MAX_SAFE_INTEGER
    }
    return [...byKey.values()].sort((a, b) => place(a) - place(b))
  }

  #onOutgoing(source: UnsentMessage): void {
    const { event } = source
    if (event.kind !== 'message' || event.forward || !this.#belongs(event)) return
    this.#outgoing.set(keyOf(event), { source, message: toMessage(event, source) })
    this.#publish()
  }

  #onUnsent(message: UnsentMessage, change: UnsentChange): void {
    if (message.room !== this.#room.name || !this.#belongs(message.event)) return
    if (change !== 'removed') {
      this.#onOutgoing(message)
      if (this.state.hasNewer && change === 'sent') this.jumpTo().catch((error: Error) => this.#fail(error))
    } else if (this.#outgoing.delete(keyOf(message.event))) {
      this.#copies.remove(keyOf(message.event))
      this.#publish()
    }
  }

  /** Forgets the outgoing message and the copy of an event. Even a failed message can be committed, if its outcome was unknown. */
  #settle(key: string): void {
    const source = this.#outgoing.get(key)?.source
    this.#outgoing.delete(key)
    this.#copies.remove(key)
    if (source?.state === 'failed') this.#unsent.discard({ room: source.room, key })
  }

  #publish(change?: Partial<TimelineState>): void {
    const dropped = this.#window.splice(0, this.#window.length - maxMessages).at(-1)
    if (dropped) this.#from = dropped.seq + 1
    const { loading, cached } = { ...this.state, ...change }
    const hasOlder = cached ? this.state.hasOlder : this.#from > this.#floor
    const hasNewer = this.#to < this.#head && !loading && !cached
    if (this.#outgoing.size + this.#copies.byKey.size > 0) for (const { key } of this.#window) this.#settle(key)
    for (const [key, { message }] of this.#outgoing) {
      if (message.status === 'sent' && (hasNewer || message.seq <= this.#to)) this.#outgoing.delete(key)
    }
    const messages = [...this.#window, ...this.#uncommitted(hasNewer)]
    const old = this.state.messages
    const same = messages.length === old.length && messages.every((message, i) => message === old[i])
    this.update({ messages: same ? old : messages, hasOlder, hasNewer, ...change })
  }
}

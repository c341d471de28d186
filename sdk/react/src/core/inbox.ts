import { type Client, type Conversation, directRoom, type Page, type Thread } from '@starling-im/client'
import type { MessageCache } from '@starling-im/client/cache'
import { watchConversations } from '@starling-im/client/conversations'
import { caches, watchView } from './cache.js'
import { onRestore } from './encryption.js'
import { coalesced, needsReload, Store } from './store.js'

/** How many conversations are loaded at a time. Others appear when they change. */
const pageSize = 200
/** The most conversations in memory. Those that changed least recently go first. */
const maxConversations = 2000
/** How often a stale list is loaded again, in milliseconds. */
const pollInterval = 5000
/** How long a node has to send the unread conversations beyond the first page, in milliseconds. */
const unreadDelay = 2000

/** A new message or invitation for which the user should be notified. */
export interface Alert {
  room: string
  /** It is 0 for a direct message that waits on the node. */
  seq: number
  thread?: number
  /** No inbox has applied the user's mutes, levels and blocks, because it or the room is unreachable. */
  unfiltered?: boolean
}

export interface InboxState {
  /** Every loaded conversation by room, including those that the user has left. */
  byRoom: ReadonlyMap<string, Conversation>
  hasMore: boolean
  /** The first page has not arrived yet. */
  loading: boolean
  /** Why the conversations are no longer updated. */
  error?: Error
  /** The inbox is unreachable, so the list is not current. */
  stale?: boolean
  /** The list comes from the cache, and no node has answered yet. */
  cached?: boolean
  /** The epoch of the inbox. */
  epoch?: number
}

export const emptyInbox: InboxState = { byRoom: new Map(), hasMore: false, loading: true }

/** The user's conversations, kept current. */
export class Inbox extends Store<InboxState> {
  /** The cursor of the second page, or 0. A conversation that changes leaves the pages from there on. */
  secondPage = 0
  readonly #client: Client
  readonly #watchList: typeof watchConversations
  readonly #cache?: MessageCache
  readonly #stop = new AbortController()
  readonly #threadListeners = new Set<(thread: Thread) => void>()
  readonly #alertListeners = new Set<(alert: Alert) => void>()
  /** The latest state of each conversation, the latest change first. */
  #entries: ReadonlyMap<string, Conversation> = new Map()
  #watch?: AbortController
  /** The cursor of the next page, and its value after the last page. */
  #from = 1
  #floor = 1
  #poll?: ReturnType<typeof setTimeout>
  #unreadTimer?: ReturnType<typeof setTimeout>

  constructor(client: Client, watchList = watchConversations) {
    super(emptyInbox)
    this.#watchList = watchList
    this.#cache = caches.get(client)
    this.#client = client
  }

  /** Loads the first page and subscribes. Call it once. It resolves with that page, or with undefined after an error. */
  start(): Promise<Page | undefined> {
    if (this.#cache) {
      watchView(this.#cache.conversations, this.#stop.signal, ({ conversations }) => {
        const wanted = this.state.cached || (this.state.loading && conversations.length > 0)
        if (wanted) this.update({ byRoom: new Map(conversations.map((c) => [c.room, c])), loading: false, cached: true })
      })
    }
    const { signal } = this.#stop
    const reloadPreviews = coalesced(signal, () => this.#load())
    signal.addEventListener('abort', onRestore(this.#client, undefined, reloadPreviews))
    return this.#load()
  }

  stop(): void {
    this.#stop.abort()
    clearTimeout(this.#poll)
    clearTimeout(this.#unreadTimer)
    this.#watch?.abort()
  }

  /** Reports each change of a thread, until the returned function is called. */
  onThread(listener: (thread: Thread) => void): () => void {
    this.#threadListeners.add(listener)
    return () => this.#threadListeners.delete(listener)
  }

  /** Reports each alert, until the returned function is called. */
  onAlert(listener: (alert: Alert) => void): () => void {
    this.#alertListeners.add(listener)
    return () => this.#alertListeners.delete(listener)
  }

  /** Loads further pages as long as `wanted` returns true. */
  async loadWhile(wanted: () => boolean): Promise<void> {
    while (this.state.hasMore && !this.#stop.signal.aborted && wanted()) await this.loadMore()
  }

  /** Loads the list again. Call it when the site has gone offline, because a subscription to an unreachable inbox only falls silent. */
  async reload(): Promise<void> {
    await this.#load()
  }

  async loadMore(): Promise<void> {
    const before = this.#from
    if (!this.state.hasMore) return
    const page = await this.#client.conversations({ before, limit: pageSize })
    if (before !== this.#from) return
    this.#from = page.first < before ? page.first : this.#floor
    this.#show([...this.#entries.values(), ...page.conversations]) // a live entry may be newer than the page
  }

  async #load(): Promise<Page | undefined> {
    const { signal } = this.#stop
    const before = this.#entries
    try {
      const page = await this.#client.conversations({ limit: pageSize, signal })
      if (signal.aborted) return
      if (page.stale && this.state.epoch !== undefined) this.#alertUnfiltered(page.conversations)
      this.#expectUnread(page.unread, page.conversations)
      this.#from = page.first
      this.#floor = page.cut + 1
      this.secondPage = page.first > this.#floor ? page.first : 0
      const live = [...this.#entries.values()].filter((c) => c.version && c !== before.get(c.room))
      this.#show([...live, ...page.conversations.map((c) => keepPreview(c, this.state.byRoom.get(c.room)))], page)
      this.#watch?.abort()
      if (!page.stale && !signal.aborted) this.#startWatch(page).catch(() => {}) // onEnd gets the reason
      return page
    } catch (error) {
      if (!signal.aborted) this.update({ loading: false, cached: false, error: error as Error })
    } finally {
      clearTimeout(this.#poll)
      if (this.state.stale && !signal.aborted) this.#poll = setTimeout(() => this.#load(), pollInterval)
    }
  }

  /** Pages to the unread conversations that the node does not send by itself. Nodes before 0.5.0 send none. */
  #expectUnread(total: number, firstPage: Conversation[]): void {
    clearTimeout(this.#unreadTimer)
    const missing = total - unreadIn(firstPage)
    if (!(missing > 0)) return
    const first = new Set(firstPage.map(({ room }) => room))
    const lacking = () => unreadIn([...this.#entries.values()].filter(({ room }) => !first.has(room))) < missing
    this.#unreadTimer = setTimeout(() => this.loadWhile(lacking).catch(() => {}), unreadDelay) // the user can still load more
  }

  #alert(alert: Alert): void {
    for (const listener of this.#alertListeners) listener(alert)
  }

  #alertUnfiltered(entries: Conversation[]): void {
    for (const { room, last, unread } of entries) {
      const isNew = last && +last.time > Number(this.#entries.get(room)?.last?.time ?? 0)
      if (isNew && (unread > 0 || last.seq === 0)) this.#alert({ room, seq: last.seq, unfiltered: true })
    }
  }

  #startWatch(page: Page): Promise<void> {
    this.#watch = new AbortController()
    return this.#watchList(this.#client, page, {
      known: () => this.#entries.values(),
      onChange: (changed) => {
        this.#alertUnfiltered(changed.filter(({ last }) => last?.seq === 0))
        this.#show([...changed, ...this.#entries.values()])
      },
      onAlert: ({ room, last, mentions }) => {
        const known = this.#entries.get(room)?.mentions
        const seq = mentions.findLast((seq) => !known?.includes(seq)) ?? last?.seq
        if (seq) this.#alert({ room, seq })
      },
      onEvent: ({ threadState, silent, id }) => {
        if (!threadState) return
        for (const listener of this.#threadListeners) listener(threadState)
        const { room, thread, lastSeq: seq, unread } = threadState
        if (!silent && !id && unread > 0) this.#alert({ room, seq, thread }) // only the user's own read marks have an ID
      },
      onEnd: (error) => (needsReload(error) ? this.#load() : this.update({ error })),
      signal: this.#watch.signal,
    })
  }

  /** Replaces the list. Of several entries for one room, the first counts. */
  #show(entries: Conversation[], { stale, epoch }: Pick<InboxState, 'stale' | 'epoch'> = this.state): void {
    const byRoom = new Map<string, Conversation>()
    for (const entry of entries) if (byRoom.size < maxConversations && !byRoom.has(entry.room)) byRoom.set(entry.room, entry)
    this.#entries = byRoom
    this.update({
      byRoom,
      stale,
      epoch,
      hasMore: this.#from > this.#floor && byRoom.size < maxConversations,
      loading: false,
      cached: false,
      error: undefined,
    })
  }
}

/** The entry of an unreachable room may lack the text of a preview that the list has. */
function keepPreview(entry: Conversation, old?: Conversation): Conversation {
  return entry.stale && old?.last?.seq && old.last.seq === entry.last?.seq ? { ...entry, last: old.last } : entry
}

/** Whether a conversation belongs in the user's list. */
export const isListed = (conversation: Conversation): boolean => !conversation.deleted && conversation.role !== 'outsider'

/** Whether a conversation neither alerts nor counts in the total. */
export const isSilenced = ({ archived, mutedUntil }: Conversation, now = Date.now()): boolean => archived || Number(mutedUntil) > now

/** Returns the total of unread messages. */
export const unreadIn = (conversations: readonly Conversation[], now?: number): number =>
  conversations.reduce((sum, c) => sum + (isSilenced(c, now) ? 0 : c.unread), 0)

/** Returns the other user of a direct conversation, or undefined for any other room. */
export function otherUser(me: string, room: string): string | undefined {
  const names = /^dm\/\d+\/(.*)$/s.exec(room)?.[1]
  if (!names) return undefined
  return [names.slice(me.length + 1), names.slice(0, -me.length - 1)].find((other) => directRoom(me, other) === room)
}

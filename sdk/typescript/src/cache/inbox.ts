import { watchConversations } from '../conversations.js'
import { entriesOf, keepPreview } from '../entries.js'
import { type Client, type Conversation, type RoomEvent, type StarlingError, inboxOf } from '../starling.js'
import type { Database } from './database.js'
import { type InboxRecord, type RoomRecord, inboxFormat, isAhead } from './records.js'
import { Replica } from './replica.js'
import type { CachedConversations } from './types.js'

const maxConversations = 200
const emptyInbox: InboxRecord = { epoch: 0, head: 0, synced: 0, entries: [] }

/** @internal Whether an entry says that the user is no longer in its room. A blocked user can still read a direct conversation. */
export const hasLeft = (c: Conversation | undefined): boolean => !!c && (c.deleted || c.role === 'outsider' || (c.role === 'banned' && c.access !== 'direct'))

/** Keeps the first entry of each room. */
function distinct(entries: Conversation[]): Conversation[] {
  const seen = new Set<string>()
  return entries.filter(({ room }) => !seen.has(room) && seen.add(room)).slice(0, maxConversations)
}

/** @internal The stored conversation list. */
export class InboxReplica extends Replica<CachedConversations> {
  readonly loaded: Promise<void>
  protected record = emptyInbox

  constructor(client: Client, private readonly db: Database, maxAgeMs: number, private readonly onEntries: (changed: Conversation[]) => void) {
    super(client, inboxOf(client.user), { conversations: [], current: false })
    this.loaded = db.update('inbox', inboxFormat, (old) => (old && old.synced > Date.now() - maxAgeMs ? old : undefined)).then((stored = emptyInbox) => {
      this.record = stored
      this.#show(stored.entries)
    })
  }

  entry(room: string): Conversation | undefined {
    return this.record.entries.find((entry) => entry.room === room)
  }

  /** Removes a preview whose message has lost its text. A preview has no TTL of its own. */
  redact(room: string, { messages }: RoomRecord): void {
    const last = this.entry(room)?.last
    if (!last?.preview || !messages.some((message) => message.seq === last.seq && message.fold?.gone)) return
    this.#set({ entries: this.record.entries.map((entry) => (entry.room === room ? { ...entry, last: { ...last, text: '', preview: '' } } : entry)) }, [])
  }

  protected async catchUp(signal: AbortSignal): Promise<boolean> {
    let page = await this.read({ limit: maxConversations, derived: true }, signal)
    const { head, epoch } = page
    const entries = entriesOf(page.events)
    while (!page.stale && page.events.length > 0 && page.first > page.cut + 1 && entries.length < maxConversations) { // the frame was full
      page = await this.read({ before: page.first, limit: maxConversations - entries.length, derived: true }, signal)
      entries.push(...entriesOf(page.events))
    }
    if (page.stale) {
      this.#show(distinct([...entries, ...this.record.entries]))
      return false
    }
    if (isAhead(this.record, { head, epoch })) this.reset()
    this.#set({ head, epoch, synced: Date.now(), entries: distinct(entries).map((entry) => keepPreview(entry, this.entry(entry.room))) }, entries)
    return true
  }

  protected override follow(signal: AbortSignal, onEvent: (event: RoomEvent) => void, onEnd: (error: StarlingError) => void): Promise<void> {
    const onChange = (changed: Conversation[]): void => this.#set({ synced: Date.now(), entries: distinct([...changed, ...this.record.entries]) }, changed)
    return watchConversations(this.client, this.record, { known: () => this.record.entries, onChange, onEvent, onEnd, signal })
  }

  protected apply(event: RoomEvent): boolean {
    this.record = { ...this.record, head: event.seq, synced: Date.now() }
    this.save()
    return event.kind !== 'recall' && event.kind !== 'expire' // they remove previews
  }

  protected reset(): void {
    this.record = emptyInbox
    this.db.remove('inbox')
  }

  protected write(): void {
    const { record } = this
    void this.db.update('inbox', inboxFormat, (old) => (old && isAhead(old, record) ? old : record))
  }

  #set(change: Partial<InboxRecord>, changed: Conversation[]): void {
    this.record = { ...this.record, ...change }
    this.save()
    this.onEntries(changed)
    this.#show(this.record.entries)
  }

  #show(entries: Conversation[]): void {
    this.publish({ ...this.state, conversations: entries.filter((entry) => !hasLeft(entry)) })
  }
}

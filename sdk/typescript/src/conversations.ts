import { throwIfAborted } from './abort.js'
import { entriesOf, keepPreview } from './entries.js'
import { type Client, type Conversation, type Page, type RoomEvent, type StarlingError, inboxOf } from './starling.js'

export { alertLock } from './push/lock.js'

/** The owner of a conversation list. See {@link watchConversations}. */
export interface ConversationWatcher {
  /** Returns the entries that you have now. After each connection, the node sends only what differs from them. */
  known(): Iterable<Conversation>
  /** Each entry replaces that of its room, and the latest change is first. A room that the user has left has the role `outsider`. */
  onChange(changed: Conversation[]): void
  /** A new message or an invitation alerts the user, by their mutes, levels and blocks. Quiet hours are not applied. It precedes `onChange`. */
  onAlert?(entry: Conversation): void
  /** Receives the inbox's events, for example for their `threadState`. Their `conversation` may be outdated. */
  onEvent?(event: RoomEvent): void
  /** The updates ended with an error. After `too_far` or `epoch_changed`, load the list again. */
  onEnd?(error: StarlingError): void
  /** Stops the updates. */
  signal?: AbortSignal
}

/** The most versions that a node accepts. */
const maxKnown = 5000

const entryOf = (watcher: ConversationWatcher, room: string): Conversation | undefined => [...watcher.known()].find((c) => c.room === room)

/**
 * Keeps a conversation list current across reconnects, starting from its first page. It resolves when a node confirms.
 * From feature level 4 it covers rooms of any size and, unlike a subscription to the inbox, costs no write per message.
 */
export async function watchConversations(client: Client, { head, epoch }: Pick<Page, 'head' | 'epoch'>, watcher: ConversationWatcher): Promise<void> {
  throwIfAborted(watcher.signal)
  const { room, release } = client.privateRoom(inboxOf(client.user))
  let live = false
  watcher.signal?.addEventListener('abort', release)
  room.list = {
    options: () => ({ known: versionsOf(watcher) }),
    update: (events, removed) => applyUpdate(watcher, events, removed.map(Number)),
  }
  room.on('confirmed', (liveList) => { live = liveList })
  room.on('event', (event) => applyEvent(watcher, event, live))
  room.on('end', (error) => {
    release()
    watcher.onEnd?.(error)
  })
  await room.subscribe({ after: head, epoch })
}

/** Returns the versions of the conversations that the user is still in. */
function versionsOf(watcher: ConversationWatcher): bigint[] {
  return [...watcher.known()].flatMap((c) => (c.version && !c.deleted && c.role !== 'outsider' && c.role !== 'banned' ? BigInt(c.version) : [])).slice(0, maxKnown)
}

/** Applies a ListUpdate. */
function applyUpdate(watcher: ConversationWatcher, events: RoomEvent[], removed: number[]): void {
  const changed = entriesOf(events).map((c) => keepPreview(c, entryOf(watcher, c.room)))
  for (const c of watcher.known()) if (removed.includes(c.version ?? 0)) changed.push({ ...c, role: 'outsider', last: undefined })
  for (const event of events) reportAlert(watcher, event)
  if (changed.length > 0) watcher.onChange(changed)
}

/** Applies an inbox event. In a live list it changes only an entry without a version, whose removal the node cannot report. */
function applyEvent(watcher: ConversationWatcher, event: RoomEvent, live: boolean): void {
  const [[entry], thread] = [entriesOf([event]), event.threadState]
  const old = entryOf(watcher, (entry ?? thread)?.room ?? '')
  const next = entry ?? (old && thread && { ...old, version: undefined, unreadReplies: thread.roomUnreadReplies, unreadThreads: thread.roomUnreadThreads })
  if (!live) reportAlert(watcher, event)
  if (next && (!live || (old && !old.version))) watcher.onChange([next])
  watcher.onEvent?.(event)
}

function reportAlert(watcher: ConversationWatcher, { kind, silent, conversation: entry }: RoomEvent): void {
  if (kind !== 'news' || silent || !entry) return
  const muted = entry.archived || Number(entry.mutedUntil) > Date.now()
  const unseen = entry.unread > 0 || entry.mentions.length > 0 || entry.role === 'invited'
  if (unseen && !muted) watcher.onAlert?.(entry)
}

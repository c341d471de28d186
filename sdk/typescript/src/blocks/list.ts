import { Emitter } from '../emitter.js'
import { type Client, inboxOf } from '../starling.js'

/** A live list of blocked users. Get one with {@link watchBlocks}. */
export interface BlockList {
  /** The blocked users. Each change replaces the set. */
  readonly users: ReadonlySet<string>
  /** Whether a user is blocked. */
  has(user: string): boolean
  /** Calls `listener` after each change. It returns a function that removes the listener. */
  onChange(listener: (users: ReadonlySet<string>) => void): () => void
  /** Stops the updates. */
  close(): void
}

/** The name of the inbox's records that hold the block list. */
const collection = 'blocks'

/** Loads the user's block list, and keeps it current with changes from all devices. It uses one subscription. */
export async function watchBlocks(client: Client, signal?: AbortSignal): Promise<BlockList> {
  const { room: inbox, release } = client.privateRoom(inboxOf(client.user))
  inbox.list = { options: () => ({ noUpdates: true }) }
  const events = new Emitter<{ change: ReadonlySet<string> }>()
  let users = new Set<string>()
  let closed = false
  const replace = (next: Set<string>) => {
    users = next
    events.emit('change', users)
  }
  const start = async (signal?: AbortSignal) => {
    const { blocked, after, epoch } = await snapshot(client, signal)
    if (closed) return
    replace(blocked)
    await inbox.follow({ after, epoch }, signal)
  }

  inbox.on('event', ({ kind, key, subject, content }) => {
    // An event that was replaced has no key, and its replacement follows.
    if (kind !== 'record' || key !== collection || !subject || users.has(subject) === !!content) return
    replace(new Set(content ? [...users, subject] : [...users].filter((user) => user !== subject)))
  })
  inbox.on('end', ({ code }) => {
    if (code === 'too_far' || code === 'epoch_changed') start().catch(() => {}) // the list keeps its last state
  })
  await start(signal).catch((e) => {
    closed = true
    release()
    throw e
  })
  return {
    get users() { return users },
    has: (user) => users.has(user),
    onChange: (listener) => events.on('change', listener),
    close() {
      closed = true
      release()
    },
  }
}

/** Reads the list, with the inbox's position at the first page. Later pages may be newer, and the events after it make up for that. */
async function snapshot(client: Client, signal?: AbortSignal): Promise<{ blocked: Set<string>; after: number; epoch: number }> {
  const read = async (after: string) => {
    const value = { room: inboxOf(client.user), linearizable: true, derived: true, records: { collection, after } }
    return (await client.ask({ case: 'history', value }, 'page', signal)).value
  }
  const first = await read('')
  const blocked: string[] = []
  for (let page = first; ; page = await read(blocked.at(-1)!)) {
    // A node of an older release answers with the inbox's history.
    const names = page.events.flatMap(({ detail }) => (detail?.key === collection ? [detail.subject] : []))
    blocked.push(...names)
    if (!page.hasMore || names.length === 0) return { blocked: new Set(blocked), after: Number(first.headSeq), epoch: Number(first.epoch) }
  }
}

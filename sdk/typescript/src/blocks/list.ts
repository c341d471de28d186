import { Emitter } from '../emitter.js'
import { watchRecords } from '../records.js'
import type { Client } from '../starling.js'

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
  const events = new Emitter<{ change: ReadonlySet<string> }>()
  let users = new Set<string>()
  const close = await watchRecords(client, collection, (records) => {
    users = new Set(records.keys())
    events.emit('change', users)
  }, signal)
  return {
    get users() { return users },
    has: (user) => users.has(user),
    onChange: (listener) => events.on('change', listener),
    close,
  }
}

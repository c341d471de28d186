import { type Client, StarlingError } from '@starling-im/client'
import { useMemo, useSyncExternalStore } from 'react'
import type { Store } from '../core/store.js'
import { useBeforePaint } from './before-paint.js'

/** A running store, and the function that stops it. */
type Opened<S> = [store: S, stop: () => void]

/**
 * Shares one running store among all components that use the same client and key. A store starts with its first user
 * and stops after its last. Nothing starts during a render, which React may discard.
 */
export class SharedStores<S extends Store<object>, Key extends unknown[]> {
  readonly #open: (client: Client, ...key: Key) => Opened<S>
  readonly #running = new WeakMap<Client, Map<string, { opened: Opened<S>; users: number }>>()
  /** The state before a store has started, and on a server. */
  readonly initial: S['state']

  constructor(initial: S['state'], open: (client: Client, ...key: Key) => Opened<S>) {
    this.initial = initial
    this.#open = open
  }

  /** Returns the store if it is running. */
  peek(client: Client | undefined, ...key: Key): S | undefined {
    return client && this.#running.get(client)?.get(JSON.stringify(key))?.opened[0]
  }

  /** Returns the store, and a function to call once when it is no longer needed. */
  acquire(client: Client, ...key: Key): Opened<S> {
    const id = JSON.stringify(key)
    const running = this.#running.get(client) ?? new Map<string, { opened: Opened<S>; users: number }>()
    this.#running.set(client, running)
    const entry = running.get(id) ?? { opened: this.#open(client, ...key), users: 0 }
    running.set(id, entry)
    entry.users++
    const [store, stop] = entry.opened
    // The delay keeps a store running when React unmounts one user and mounts another in the same commit, as StrictMode does.
    const release = async () => {
      await undefined
      if (--entry.users > 0) return
      running.delete(id)
      stop()
    }
    return [store, () => void release()]
  }
}

/** Returns the state of a shared store. Without a client, it returns the initial state. */
export function useSharedStore<S extends Store<object>, Key extends unknown[]>(
  stores: SharedStores<S, Key>,
  client: Client | undefined,
  ...key: Key
): S['state'] {
  const id = JSON.stringify(key)
  const subscribe = useMemo(
    () => (notify: () => void) => {
      if (!client) return () => {}
      const [store, release] = stores.acquire(client, ...(JSON.parse(id) as Key))
      const unsubscribe = store.subscribe(notify)
      return () => {
        unsubscribe()
        release()
      }
    },
    [stores, client, id],
  )
  // Holds a running store at once. Preact subscribes only after the paint, and by then other components may have released it.
  useBeforePaint(() => (stores.peek(client, ...key) ? subscribe(() => {}) : undefined), [subscribe])
  return useSyncExternalStore(
    subscribe,
    () => stores.peek(client, ...key)?.state ?? stores.initial,
    () => stores.initial,
  )
}

/** Throws if a value cannot be a room's ID. */
export function checkRoom(room: string): void {
  if (typeof room !== 'string' || !room) throw new StarlingError('bad_request', `invalid room ${JSON.stringify(room)}: must be a room's ID`)
}

/** Throws if a value cannot be a message's seq. */
export function checkSeq(seq: number): number {
  if (Number.isSafeInteger(seq) && seq > 0) return seq
  throw new StarlingError('bad_request', `invalid seq ${seq}: must be the seq of a committed message`)
}

import { type Client, StarlingError, type State } from '@starling-im/client'
import { useEffect, useMemo } from 'react'
import { Store } from '../core/store.js'
import { useClient } from './provider.js'
import { SharedStores, useSharedStore } from './shared.js'

/** A client can watch this many users. */
const maxWatched = 256

const unknown: { states: ReadonlyMap<string, State> } = { states: new Map() }

/** Merges the lists of all components, because a client has only one list of watched users. */
class Watchlist extends Store<typeof unknown> {
  readonly #client: Client
  readonly #lists = new Set<readonly string[]>()
  #watched = new Set<string>()
  #scheduled = false

  constructor(client: Client) {
    super(unknown)
    this.#client = client
  }

  /** Watches users until the returned function is called. */
  watch(users: readonly string[]): () => void {
    this.#lists.add(users)
    void this.#sync()
    return () => {
      this.#lists.delete(users)
      void this.#sync()
    }
  }

  set(user: string, state: State): void {
    if (this.#watched.has(user)) this.update({ states: new Map(this.state.states).set(user, state) })
  }

  /** Sends the changes of one commit as one request. */
  async #sync(): Promise<void> {
    if (this.#scheduled) return
    this.#scheduled = true
    await undefined
    this.#scheduled = false
    const users = [...new Set([...this.#lists].flat())].slice(0, maxWatched)
    if (users.length === this.#watched.size && users.every((user) => this.#watched.has(user))) return
    this.#watched = new Set(users)
    this.#client.watchPresence(users)
    this.update({ states: new Map([...this.state.states].filter(([user]) => this.#watched.has(user))) })
  }
}

const watchlists = new SharedStores<Watchlist, []>(unknown, (client) => {
  const watchlist = new Watchlist(client)
  return [watchlist, client.on('presence', ({ user, state }) => watchlist.set(user, state))]
})

/** Returns the presence of users. A user is missing until their state is known. All components together can watch 256 users. */
export function usePresence(users: readonly string[]): ReadonlyMap<string, State> {
  if (users.length > maxWatched) {
    throw new StarlingError('too_many', `cannot watch ${users.length} users: the limit is ${maxWatched}`, { limit: maxWatched })
  }
  const id = JSON.stringify(users.filter(Boolean))
  const list = useMemo(() => JSON.parse(id) as string[], [id])
  const client = useClient()
  const { states } = useSharedStore(watchlists, client)
  useEffect(() => watchlists.peek(client)?.watch(list), [client, list])
  return useMemo(() => new Map([...states].filter(([user]) => list.includes(user))), [states, list])
}

import type { Thread } from '@starling-im/client'
import { listThreads } from '@starling-im/client/threads'
import { Cell, combined } from '../core/store.js'
import { inboxes } from './conversations.js'
import { useClient } from './provider.js'
import { SharedStores, useSharedStore } from './shared.js'

interface ThreadState {
  loading: boolean
  /** False for a guest, below feature level 3, and while the inbox is unreachable. */
  supported: boolean
  thread?: Thread
}

const unknown: ThreadState = { loading: true, supported: false }

const states = new SharedStores<Cell<ThreadState>, [room: string, root: number]>(unknown, (client, room, root) => {
  const [store, abort] = [new Cell(unknown), new AbortController()]
  const set = (thread?: Thread) => store.update({ loading: false, supported: true, thread })
  const [inbox, release] = inboxes.acquire(client) // changes come with the inbox's subscription
  const unlisten = inbox.onThread((state) => {
    if (state.room === room && (state.thread === root || state.thread === 0)) set(state)
  })
  listThreads(client, { room, thread: root, linearizable: true, signal: abort.signal }).then(
    ({ threads }) => store.state.loading && set(threads[0]),
    () => store.update({ loading: false }),
  )
  return [store, combined(() => abort.abort(), unlisten, release)]
})

/** Returns whether the user follows a thread, and how far they have read it. */
export function useThreadState(room: string, root: number): ThreadState {
  return useSharedStore(states, useClient(), room, root)
}

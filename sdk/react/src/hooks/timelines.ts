import type { Client } from '@starling-im/client'
import { affects, type ChatMessage, toMessage } from '../core/message.js'
import { Store } from '../core/store.js'
import { emptyTimeline, Timeline } from '../core/timeline.js'
import { SharedStores } from './shared.js'

/** The timelines by room and thread, which is 0 for the room itself. A room's timeline has the room's only subscription. */
export const timelines: SharedStores<Timeline, [room: string, root: number]> = new SharedStores(emptyTimeline, (client, room, root) => {
  const [parent, release] = root ? timelines.acquire(client, room, 0) : []
  const timeline = new Timeline(client, room, { thread: parent && { root, parent } })
  timeline.start()
  const stop = () => {
    timeline.stop()
    release?.()
  }
  return [timeline, stop]
})

/** One message of a room, which need not be in the window of its timeline. */
class SingleMessage extends Store<{ message?: ChatMessage }> {
  #loading = false
  #stale = false

  /** Loads the message. Calls during a request cause one further request. */
  async load(client: Client, room: string, seq: number, signal: AbortSignal): Promise<void> {
    this.#stale = true
    if (this.#loading) return
    this.#loading = true
    while (this.#stale && !signal.aborted) {
      this.#stale = false
      const request = client.room(room).messages({ after: seq - 1, before: seq + 1, linearizable: true, signal })
      const page = await request.catch(() => undefined) // the thread's timeline reports the same error
      if (page) this.update({ message: page.events[0] && toMessage(page.events[0]) })
    }
    this.#loading = false
  }
}

/** The roots of threads, by room and seq. */
export const roots = new SharedStores<SingleMessage, [room: string, seq: number]>({}, (client, room, seq) => {
  const root = new SingleMessage({})
  const abort = new AbortController()
  const [timeline, release] = timelines.acquire(client, room, 0)
  const load = () => void root.load(client, room, seq, abort.signal)
  const unlisten = client.room(room).on('event', (event) => (affects(event, seq) || event.kind === 'recall') && load()) // it may be a reply
  void timeline.loaded.then(load) // later changes arrive as events
  const stop = () => {
    abort.abort()
    unlisten()
    release()
  }
  return [root, stop]
})

// Helpers for the tests of streamed messages and bots.
import { readStream } from '../dist/streams.js'

/** A queue whose `next` waits for an item. It is also an async iterable that `close` ends. */
export class Queue {
  items = []
  #wake = () => {}

  push(...items) {
    this.items.push(...items)
    this.#wake()
  }

  close() { this.push(undefined) }

  async next() {
    while (this.items.length === 0) await new Promise((resolve) => { this.#wake = resolve })
    return this.items.shift()
  }

  async *[Symbol.asyncIterator]() {
    for (let item = await this.next(); item !== undefined; item = await this.next()) yield item
  }
}

/** Resolves when a signal aborts. */
export const aborted = (signal) => signal.aborted || new Promise((resolve) => signal.addEventListener('abort', resolve))

/** Reads a stream. `seen` has all snapshots, and `until` waits for one with this text or condition. */
export function watch(room, message) {
  const [seen, updates] = [[], new Queue()]
  const reader = readStream(room, message, { onUpdate: (snapshot) => { seen.push(snapshot); updates.push(snapshot) } })
  const until = async (want) => {
    const matches = typeof want === 'string' ? (snapshot) => snapshot.text === want : want
    while (!matches(reader.current)) {
      if (reader.current.state !== 'open') throw new Error(`the stream ended as ${JSON.stringify(reader.current)}, waiting for ${want}`)
      await updates.next()
    }
    return reader.current
  }
  return { reader, seen, until, done: reader.done }
}

/** Returns the current state of a message. */
export async function stored(room, seq) {
  const { events } = await room.messages({ linearizable: true })
  return events.find((event) => event.seq === seq)
}

/** Subscribes to a room. `answer` waits for the reply to a sent message, and watches it. */
export async function replies(room) {
  const all = []
  room.on('event', (event) => { if (event.kind === 'message' && event.stream) all.push(event) })
  await room.follow({ after: 0 })
  const answer = async (sent) => {
    const { seq } = await sent.committed
    for (;;) {
      const found = all.find((event) => event.replyTo === seq)
      if (found) return watch(room, found)
      await room.once('event')
    }
  }
  return { all, answer }
}

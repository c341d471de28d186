import { type RoomEvent, eventOf } from './event.js'
import type { Pending } from './gen/im_pb.js'

/** The most pending events that a subscription holds, and the most delivered ones that it remembers. The oldest go first. */
const maxEvents = 1000
/** How long an early copy waits for its commit, in milliseconds. A node may never report that the commit has failed. */
const copyLifetime = 15_000

const keyOf = (user: string, id: string): string => `${user}\0${id}`

/**
 * The events of a room that wait on the node, and early copies. A queued event that is committed stays, with its `seq`,
 * until the subscription delivers it.
 */
export class PendingEvents {
  #events: RoomEvent[] = []
  /** The keys of the latest delivered events, which may have overtaken their copies. */
  readonly #delivered: string[] = []
  readonly #expiries = new Map<RoomEvent, ReturnType<typeof setTimeout>>()

  constructor(private readonly room: string, private readonly changed: (events: readonly RoomEvent[]) => void) {}

  /** Starts over for a new subscription, whose node reports its queued events again, but no copies. */
  reset(last: number): void {
    this.#set(this.#events.filter((e) => e.early || e.seq > last))
  }

  /** Applies a frame. `last` is the last seq that was delivered. A queued event outranks its copy, because the node retries it. */
  apply({ events, ended, early }: Pending, last: number): void {
    const all = new Map(this.#events.map((e) => [keyOf(e.user, e.id), e]))
    for (const e of events) {
      const key = keyOf(e.user, e.clientMsgId)
      const event = eventOf(this.room, e)
      if (early) {
        if (all.has(key) || this.#delivered.includes(key)) continue
        event.early = true
        this.#expiries.set(event, setTimeout(() => this.#keep((e) => e !== event), copyLifetime))
      }
      all.set(key, event)
    }
    for (const { user, clientMsgId, seq } of ended) {
      const key = keyOf(user, clientMsgId)
      const event = all.get(key)
      if (!event || !!event.early !== early) continue
      if (seq > last) all.set(key, { ...event, seq: Number(seq) })
      else all.delete(key)
    }
    this.#set([...all.values()].slice(-maxEvents))
  }

  delivered({ user, id, seq }: RoomEvent): void {
    if (this.#delivered.push(keyOf(user, id)) > maxEvents) this.#delivered.shift()
    this.#keep((e) => (e.seq ? e.seq > seq : e.user !== user || e.id !== id))
  }

  /** Drops the copies, which nothing can confirm after the end of the subscription. */
  end(): void {
    this.#keep((e) => !e.early)
  }

  #keep(wanted: (event: RoomEvent) => boolean): void {
    const rest = this.#events.filter(wanted)
    if (rest.length < this.#events.length) this.#set(rest)
  }

  #set(events: RoomEvent[]): void {
    for (const [copy, timer] of this.#expiries) {
      if (events.includes(copy)) continue
      clearTimeout(timer)
      this.#expiries.delete(copy)
    }
    this.#events = events
    this.changed(events)
  }
}

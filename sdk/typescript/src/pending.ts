import { type RoomEvent, eventOf } from './event.js'
import type { Pending } from './gen/im_pb.js'

/** The most pending events that a subscription holds. The oldest go first. */
const maxEvents = 1000

/** The events of a room that wait on the node. One that is committed stays, with its `seq`, until the subscription delivers it. */
export class PendingEvents {
  #events: RoomEvent[] = []

  constructor(private readonly room: string, private readonly changed: (events: readonly RoomEvent[]) => void) {}

  /** Starts over for a new subscription, whose node reports its pending events again. */
  reset(last: number): void {
    this.#set(this.#events.filter(({ seq }) => seq > last))
  }

  /** Applies a frame. `last` is the last seq that was delivered. */
  apply({ events, ended }: Pending, last: number): void {
    const all = new Map([...this.#events, ...events.map((e) => eventOf(this.room, e))].map((e) => [`${e.user}\0${e.id}`, e]))
    for (const { user, clientMsgId, seq } of ended) {
      const key = `${user}\0${clientMsgId}`
      const event = all.get(key)
      if (event && seq > last) all.set(key, { ...event, seq: Number(seq) })
      else all.delete(key)
    }
    this.#set([...all.values()].slice(-maxEvents))
  }

  delivered({ user, id, seq }: RoomEvent): void {
    const rest = this.#events.filter((e) => (e.seq ? e.seq > seq : e.user !== user || e.id !== id))
    if (rest.length < this.#events.length) this.#set(rest)
  }

  #set(events: RoomEvent[]): void {
    this.#events = events
    this.changed(events)
  }
}

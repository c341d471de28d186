import type { Client, RoomEvent } from '@starling-im/client'
import { type ChatMessage, keyOf, toMessage } from './message.js'

/** After how many milliseconds without a commit a copy is `unconfirmed`, and after how many `undelivered`. */
const unconfirmedAfter = 1000
const undeliveredAfter = 15_000
/** After this many milliseconds, a new event removes an undelivered copy, which would otherwise stay below all later messages. */
const obsoleteAfter = 60_000
/** The most copies in a timeline. The oldest go first. */
const maxCopies = 200

/** Whether each client's timelines ask for early copies. Default: true. */
export const wantsEarly = new WeakMap<Client, boolean>()

interface Copy {
  message: ChatMessage
  arrived: number
  timers: ReturnType<typeof setTimeout>[]
}

/** The early copies of a timeline. They outlast the client's list, because a sender resends after a failed commit. */
export class EarlyCopies {
  /** By key, in the order of arrival. */
  readonly byKey = new Map<string, Copy>()
  /** The client repeats its whole list, which must not bring a removed copy back. */
  readonly #seen = new WeakSet<RoomEvent>()
  readonly #onAged: () => void

  constructor(onAged: () => void) {
    this.#onAged = onAged
  }

  add(event: RoomEvent): void {
    const key = keyOf(event)
    const known = this.#seen.has(event) || this.byKey.has(key)
    this.#seen.add(event)
    if (known) return
    const changeAfter = (delay: number, change: () => ChatMessage) =>
      setTimeout(() => {
        copy.message = change()
        this.#onAged()
      }, delay)
    const withoutContent = { ...event, type: '', content: '', attachments: undefined, metadata: undefined, removed: true }
    const copy: Copy = {
      message: { ...toMessage(event), status: 'early' },
      arrived: Date.now(),
      timers: [
        changeAfter(unconfirmedAfter, () => ({ ...copy.message, status: 'unconfirmed' })),
        changeAfter(undeliveredAfter, () => ({ ...toMessage(withoutContent), status: 'undelivered' })),
      ],
    }
    this.byKey.set(key, copy)
    for (const oldest of this.byKey.keys()) if (this.byKey.size > maxCopies) this.remove(oldest)
  }

  remove(key: string): void {
    this.byKey.get(key)?.timers.forEach(clearTimeout)
    this.byKey.delete(key)
  }

  removeObsolete(): void {
    for (const [key, { arrived }] of this.byKey) if (Date.now() - arrived >= obsoleteAfter) this.remove(key)
  }

  clear(): void {
    for (const key of this.byKey.keys()) this.remove(key)
  }
}

import type { Client, Room, StarlingError } from '@starling-im/client'
import { combined, Store } from './store.js'

/** The first and the last delay between requests for the stored positions, in milliseconds. It doubles. */
const firstPoll = 2000
const lastPoll = 256_000
/** The most readers in memory. Those who read least recently go first. */
const maxReaders = 1000

export const noReceipts: { positions: ReadonlyMap<string, number> } = { positions: new Map() }

/**
 * How far the other users of a room have read. A `read` signal can be lost, so this also requests the stored positions:
 * at the start, after each connection, and ever more rarely while nobody has read the user's latest message.
 */
export class Receipts extends Store<typeof noReceipts> {
  readonly #client: Client
  readonly #room: Room
  readonly #abort = new AbortController()
  #timer?: ReturnType<typeof setTimeout>
  #awaited = 0
  /** The room stores no positions, because of its type, size or settings. */
  #refused = false

  constructor(client: Client, room: string) {
    super(noReceipts)
    this.#client = client
    this.#room = client.room(room)
  }

  /** Runs until the returned function is called. The room must have a subscription. */
  start(): () => void {
    void this.#poll(firstPoll)
    return combined(
      () => this.#abort.abort(),
      () => clearTimeout(this.#timer),
      this.#client.on('node', () => this.#poll(firstPoll)),
      this.#room.on('read', ({ user, seq }) => this.#note([{ user, read_seq: seq }])),
      this.#room.on('event', ({ kind }) => {
        if (kind === 'join' || kind === 'set') this.#refused = false
      }),
      this.#room.on('end', ({ code }) => {
        if (code !== 'epoch_changed') return
        this.#awaited = 0
        this.update(noReceipts)
      }),
    )
  }

  /** Reports the seq of a message of the user. */
  expect(seq: number): void {
    if (seq <= this.#awaited) return
    this.#awaited = seq
    this.#schedule(firstPoll)
  }

  #schedule(delay: number): void {
    clearTimeout(this.#timer)
    if (delay > lastPoll || this.#abort.signal.aborted) return
    this.#timer = setTimeout(() => {
      if (this.#client.state === 'connected' && Math.max(0, ...this.state.positions.values()) < this.#awaited) void this.#poll(2 * delay)
    }, delay)
  }

  async #poll(nextDelay: number): Promise<void> {
    if (this.#refused) return
    this.#schedule(nextDelay)
    try {
      this.#note(await this.#room.readers(this.#abort.signal))
    } catch (error) {
      // Before the user's first message, the room may not exist yet, or the user may be only invited.
      this.#refused = this.#awaited > 0 && nextDelay > firstPoll && ['too_many', 'forbidden'].includes((error as StarlingError).code)
    }
  }

  #note(readers: { user: string; read_seq: number }[]): void {
    const advanced = readers.filter(({ user, read_seq }) => user !== this.#client.user && read_seq > (this.state.positions.get(user) ?? 0))
    if (advanced.length === 0) return
    const positions = new Map(this.state.positions)
    for (const { user, read_seq } of advanced) {
      positions.delete(user)
      positions.set(user, read_seq)
    }
    this.update({ positions: new Map([...positions].slice(-maxReaders)) })
  }
}

import type { Client, ReadReceipt, Room, RoomEvent, StarlingError } from '@starling-im/client'
import { encryptionOf, onEncryptionChange } from './encryption.js'
import { coalesced, combined, Store } from './store.js'

/** The first and the last delay between requests for the stored positions, in milliseconds. It doubles. */
const firstPoll = 2000
const lastPoll = 256_000
/** The most readers in memory. Those who read least recently go first. */
const maxReaders = 1000

interface Receipt extends Omit<ReadReceipt, 'delivered_seq'> {
  /** The seq of a join that the stored receipts may not reflect yet. */
  joined?: number
}

export const noReceipts: { positions: ReadonlyMap<string, number>; receipts: readonly Receipt[] } = { positions: new Map(), receipts: [] }

/**
 * How far the other users of a room have read. A `read` signal can be lost, so this also requests the stored positions:
 * at the start, after each connection, and ever more rarely while nobody has read the user's latest message.
 * A signal has no floor. Until the stored one is known, a reader gets the highest floor that they can have.
 */
export class Receipts extends Store<typeof noReceipts> {
  readonly #client: Client
  readonly #room: Room
  readonly #abort = new AbortController()
  readonly #hidesHistory: () => boolean
  /** By user, the most recent reader last. */
  readonly #receipts = new Map<string, Receipt>()
  #timer?: ReturnType<typeof setTimeout>
  #awaited = 0
  /** The room stores no positions, because of its type, size or settings. */
  #refused = false
  /** The first request has ended. */
  #polled = false
  /** A floor may be too high. */
  #unsure = false
  #lastJoin = 0

  constructor(client: Client, room: string, hidesHistory: () => boolean) {
    super(noReceipts)
    this.#client = client
    this.#room = client.room(room)
    this.#hidesHistory = hidesHistory
  }

  /** Runs until the returned function is called. The room must have a subscription. */
  start(): () => void {
    void this.#poll(firstPoll)
    return combined(
      () => this.#abort.abort(),
      () => clearTimeout(this.#timer),
      this.#client.on('node', () => this.#poll(firstPoll)),
      this.#room.on('read', ({ user, seq }) => this.#onRead(user, seq)),
      this.#room.on('event', (event) => {
        if (event.kind === 'join' || event.kind === 'set') this.#refused = false
        if (event.kind === 'join') for (const user of event.users ?? [event.user]) this.#onJoin(user, event)
      }),
      onEncryptionChange(this.#client, this.#room.name, this.#publishReceipts),
      this.#room.on('end', ({ code }) => {
        if (code !== 'epoch_changed') return
        this.#awaited = this.#lastJoin = 0
        this.#receipts.clear()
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
      const unread = Math.max(0, ...this.state.positions.values()) < this.#awaited
      if (this.#client.state === 'connected' && (unread || this.#unsure)) void this.#poll(2 * delay)
    }, delay)
  }

  async #poll(nextDelay: number): Promise<void> {
    if (this.#refused) return
    this.#schedule(nextDelay)
    this.#unsure = false
    const lastJoin = this.#lastJoin
    try {
      const stored = await this.#room.readers(this.#abort.signal)
      const hasJoinedSince = (user: string) => (this.#receipts.get(user)?.joined ?? 0) > lastJoin
      this.#note(stored.map(({ user, read_seq, floor_seq }) => ({ user, read_seq, ...(!hasJoinedSince(user) && { floor_seq }) })))
    } catch (error) {
      // Before the user's first message, the room may not exist yet, or the user may be only invited.
      this.#refused = this.#awaited > 0 && nextDelay > firstPoll && ['too_many', 'forbidden'].includes((error as StarlingError).code)
    }
    this.#polled = true
  }

  #onRead(user: string, read_seq: number): void {
    const mayHaveFloor = !this.#receipts.has(user) && (!this.#polled || this.#hidesHistory())
    if (mayHaveFloor) this.#guess({ user, read_seq, floor_seq: read_seq })
    else this.#note([{ user, read_seq }])
  }

  #onJoin(user: string, { seq, historyVisibility }: RoomEvent): void {
    const receipt = { user, read_seq: 0, joined: seq }
    this.#lastJoin = seq
    if (historyVisibility === 'joined' || this.#hidesHistory()) this.#guess({ ...receipt, floor_seq: seq })
    else this.#note([{ ...receipt, floor_seq: 0 }])
  }

  /** Notes a receipt with a provisional floor, and soon requests the real one if the user has written here. */
  #guess(receipt: Receipt): void {
    this.#note([receipt])
    if (this.#unsure || this.#awaited === 0 || receipt.user === this.#client.user) return
    this.#unsure = true
    this.#schedule(firstPoll)
  }

  #note(changes: Receipt[]): void {
    const all = this.#receipts
    for (const { user, read_seq, ...rest } of changes) {
      const old = all.get(user) ?? { user, read_seq: 0 }
      if (read_seq > old.read_seq) all.delete(user)
      if (user !== this.#client.user) all.set(user, { ...old, ...rest, read_seq: Math.max(read_seq, old.read_seq) })
    }
    for (const user of [...all.keys()].slice(0, -maxReaders)) all.delete(user)
    const positions = [...all.values()].flatMap(({ user, read_seq }) => (read_seq ? [[user, read_seq] as const] : []))
    if (positions.some(([user, seq]) => this.state.positions.get(user) !== seq)) this.update({ positions: new Map(positions) })
    void this.#publishReceipts()
  }

  /** A device reports what it cannot read before it marks the room as read, so the reports are loaded after the positions. */
  readonly #publishReceipts = coalesced(this.#abort.signal, async () => {
    const receipts = [...this.#receipts.values()]
    try {
      const { missed = [] } = (await encryptionOf(this.#client)?.status(this.#room.name)) ?? {}
      const current = receipts.filter(({ user }) => this.#receipts.has(user))
      this.update({ receipts: current.map((receipt) => ({ ...receipt, missed: missed.filter(({ user }) => user === receipt.user) })) })
    } catch {
      // without the reports, no further message counts as read
    }
  })
}

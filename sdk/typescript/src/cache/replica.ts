import { abortController, throwIfAborted } from '../abort.js'
import type { Client, Page, Range, RoomEvent, StarlingError } from '../starling.js'
import { type Position, isAhead } from './records.js'
import { Observable } from './view.js'

/** The shortest time between two writes of a value, and between two reloads, in milliseconds. */
const minInterval = 250
/** How long to wait before asking for an unreachable room again, in milliseconds. */
const unreachableDelay = 5000

/** The errors for a room that the user cannot read. */
const denials = ['not_found', 'forbidden', 'not_member', 'deleted']
const emptyPage: Page = { events: [], head: 0, epoch: 0, more: false, first: 1, last: 0, cut: 0, unread: 0 }

/** @internal The device's copy of a room or of the inbox. It catches up, subscribes, and stores its changes. */
export abstract class Replica<State extends { current: boolean; error?: StarlingError }> extends Observable<State> {
  abstract readonly loaded: Promise<void>
  protected abstract record: Position
  /** The latest position that is known to exist. A page before it is from a replica that lags. */
  protected known = { epoch: 0, head: 0 }
  #running: AbortController | undefined
  #retryTimer: ReturnType<typeof setTimeout> | undefined
  #writeTimer: ReturnType<typeof setTimeout> | undefined
  #unsaved = false

  constructor(protected readonly client: Client, protected readonly name: string, state: State) {
    super(state)
  }

  /** Brings the record up to date. Returns false if the room is unreachable. */
  protected abstract catchUp(signal: AbortSignal): Promise<boolean>
  /** Applies the next event. Returns false if the record must be loaded again. */
  protected abstract apply(event: RoomEvent): boolean
  /** Deletes the record, because its cursor is invalid. */
  protected abstract reset(): void
  protected abstract write(): void

  /** Catches up and subscribes, in place of any earlier attempt. */
  start(): void {
    const signal = this.cancel()
    if (this.client.state === 'connected') this.#run(signal).catch((error: StarlingError) => signal.aborted || this.#fail(error))
  }

  stop(): void {
    this.cancel()
    this.flush()
    if (this.state.current) this.publish({ ...this.state, current: false })
  }

  /** Starts the write of any unsaved change. */
  flush(): void {
    clearTimeout(this.#writeTimer)
    this.#writeTimer = undefined
    if (this.#unsaved) this.write()
    this.#unsaved = false
  }

  /** Writes the record: at once after a pause, and otherwise together with the next changes. */
  protected save(): void {
    this.#unsaved = true
    if (this.#writeTimer !== undefined) return
    this.flush()
    this.#writeTimer = setTimeout(() => {
      this.#writeTimer = undefined
      if (this.#unsaved) this.save()
    }, minInterval)
  }

  /** Ends all requests and the subscription. Returns the signal for the next ones. */
  protected cancel(): AbortSignal {
    clearTimeout(this.#retryTimer)
    this.#running?.abort()
    this.#running = abortController()
    return this.#running.signal
  }

  /** Reads a folded page, which is empty if the user cannot read the room. Only the leader can move the cursor back. */
  protected async read(range: Range, signal: AbortSignal): Promise<Page> {
    const page = await this.client.room(this.name).messages({ ...range, signal }).catch((error: StarlingError) => {
      if (denials.includes(error.code)) return emptyPage
      throw error
    })
    throwIfAborted(signal)
    if (page.stale) return page
    if (!range.linearizable && (isAhead(this.known, page) || isAhead(this.record, page))) return this.read({ ...range, linearizable: true }, signal)
    this.known = { epoch: page.epoch, head: page.head }
    return page
  }

  /** Subscribes after the record's position, until the signal aborts. */
  protected async follow(signal: AbortSignal, onEvent: (event: RoomEvent) => void, onEnd: (error: StarlingError) => void): Promise<void> {
    const { room, release } = this.client.privateRoom(this.name)
    signal.addEventListener('abort', release)
    room.on('end', onEnd)
    room.on('event', onEvent)
    await room.subscribe({ after: this.record.head, epoch: this.record.epoch })
  }

  async #run(signal: AbortSignal): Promise<void> {
    await this.loaded
    const reachable = await this.catchUp(signal)
    throwIfAborted(signal)
    if (!reachable) {
      this.#restartAfter(unreachableDelay)
      return this.publish({ ...this.state, current: false })
    }
    const onEvent = (event: RoomEvent): void => {
      this.known = { epoch: this.record.epoch, head: event.seq }
      if (!this.apply(event) && !signal.aborted) this.#restartAfter(minInterval)
    }
    await this.follow(signal, onEvent, (error) => this.#fail(error))
    if (!signal.aborted) this.publish({ ...this.state, current: true, error: undefined })
  }

  #fail(error: StarlingError): void {
    if (this.client.state === 'closed') return // the client's error says nothing about the room
    const invalid = error.code === 'epoch_changed' || error.code === 'too_far'
    if (invalid || error.offlineSite) this.#restartAfter(invalid ? minInterval : unreachableDelay)
    else this.cancel()
    if (invalid || denials.includes(error.code)) this.reset()
    this.publish({ ...this.state, current: false, error: invalid ? undefined : error })
  }

  #restartAfter(delay: number): void {
    this.cancel()
    this.#retryTimer = setTimeout(() => this.start(), delay * (1 + Math.random()))
  }
}

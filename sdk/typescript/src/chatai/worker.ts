import { addresses, commandOf } from '../dialogue.js'
import { type Room, type RoomEvent, StarlingError } from '../starling.js'
import { type StreamWriter, cancelStream } from '../streams.js'
import { claim, generate } from './answer.js'
import { currentMessage, hops } from './context.js'
import type { BotOptions, Handler } from './options.js'

/** @internal Whether an event is a trigger, or completes a streamed message that may be one. */
export function mayTrigger(event: RoomEvent, bot: string): boolean {
  return event.kind === 'edit' ? event.user !== bot && event.stream?.state === 'done' : addresses(event, bot) && !event.stream && !event.imported
}

/** @internal Answers the triggers of one room in order. Its durable cursor is the bot's read position. */
export class RoomWorker {
  /** The room may have events that the current pass does not see. */
  dirty = false
  #current: { trigger: RoomEvent; answer: StreamWriter; checked: number } | undefined
  readonly #room: Room
  readonly #handler: Handler
  readonly #options: Required<BotOptions>
  readonly #signal: AbortSignal

  constructor(room: Room, public cursor: number, handler: Handler, options: Required<BotOptions>, signal: AbortSignal) {
    this.#room = room
    this.#handler = handler
    this.#options = options
    this.#signal = signal
  }

  /** Notes new events. During an answer, it looks for the asker's `/stop` at once. */
  wake(): void {
    this.dirty = true
    this.#checkStop().catch((error) => this.#signal.aborted || this.#options.onError(error))
  }

  /** Handles all events after the cursor. */
  async catchUp(): Promise<void> {
    const room = this.#room
    const signal = this.#signal
    this.dirty = false
    for (let more = true; more;) {
      const range = { limit: 200, linearizable: true, signal }
      let page = await room.history(this.cursor, range)
      const from = new Date(Math.max(1, Date.now() - this.#options.maxAgeMs))
      if (page.more && (page.events.at(-1)?.time ?? from) < from) page = await room.history(0, { ...range, from })
      for (const event of page.events) {
        if (event.time >= from && mayTrigger(event, room.client.user)) await this.#handle(event)
        this.cursor = event.seq
      }
      const last = page.events.at(-1)
      if (!last) return
      await room.read(last).committed
      more = page.more
    }
  }

  async #handle(event: RoomEvent): Promise<void> {
    const room = this.#room
    const signal = this.#signal
    const options = this.#options
    const bot = room.client.user
    const trigger = await currentMessage(room, event.target ?? event.seq, signal)
    if (!trigger?.content || !addresses(trigger, bot) || commandOf(trigger, bot) === '/stop') return
    if (await hops(room, trigger, options.maxHops, signal) >= options.maxHops) return
    try {
      const answer = await claim(room, trigger, options.takeoverMs, signal)
      if (!answer) return
      this.#current = { trigger, answer, checked: trigger.seq }
      if (answer.seq > trigger.seq + 1) this.wake() // a /stop may have come before the answer opened
      await generate(room, trigger, answer, this.#handler, options, signal)
    } catch (error) {
      if (signal.aborted || (error instanceof StarlingError && error.unknown)) throw error
      options.onError(error) // the room refuses this answer, for example because the bot is muted
    } finally {
      this.#current = undefined
    }
  }

  async #checkStop(): Promise<void> {
    const current = this.#current
    for (let more = true; current && more && current === this.#current;) {
      const page = await this.#room.history(current.checked, { limit: 200, linearizable: true, signal: this.#signal })
      current.checked = Math.max(current.checked, page.events.at(-1)?.seq ?? 0)
      more = page.more && page.events.length > 0
      if (page.events.some((event) => event.user === current.trigger.user && commandOf(event, this.#room.client.user) === '/stop')) {
        return void await cancelStream(this.#room, current.answer.seq, { signal: this.#signal })
      }
    }
  }
}

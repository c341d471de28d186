import type { Hooks } from './encryption.js'
import { StarlingError, asError, errorOf } from './errors.js'
import { type RoomEvent, eventOf } from './event.js'
import type { Body, BodyOf } from './frames.js'
import type { Event, Signals } from './gen/im_pb.js'
import type { PendingEvents } from './pending.js'
import type { Session } from './session.js'
import { halfJitter, pause, retry } from './wait.js'

/** The position at which a subscription starts. */
export interface From {
  /** The `seq` of the last event that you have, or 0 to start at the beginning. Default: only new events. */
  after?: number
  /** The epoch in which you read that event. If the room's epoch differs, the subscription ends with `epoch_changed`. */
  epoch?: number
}

/** The position of a subscription. Save all of it, and pass it to {@link Room.subscribe} to resume later. */
export interface Cursor extends Required<From> {
  /** See {@link SubscribeOptions.afterMsgId}. */
  afterMsgId?: string
}

/** Options for {@link Room.subscribe}. */
export interface SubscribeOptions extends From {
  /**
   * The `msgId` of the event at `after`. If the room has lost that event, the subscription ends with `epoch_changed`
   * instead of skipping the events that reuse its `seq`.
   */
  afterMsgId?: string
  /** Also report the room's `pending` events. With `after`, a direct conversation can then be subscribed to while it is unreachable. */
  pending?: boolean
  /**
   * Also report early copies in the room's `pending` list: messages that the room's leader has checked, but not yet
   * committed. After a failure, a copy's message may never be stored. See {@link RoomEvent.early}.
   */
  early?: boolean
}

/** Who is told of a room. */
export interface Follower {
  event(event: RoomEvent): void
  signals(is: Signals): void
  ended(why: StarlingError): void
  /** A node has confirmed the subscription, for the first time or again. */
  confirmed(liveList: boolean, noSignals: boolean): void
  pending?: PendingEvents
  hooks?: Hooks
  /** For an inbox to which the node need not write messages. */
  list?: {
    options(): { known?: bigint[]; noUpdates?: boolean }
    update?(events: RoomEvent[], removed: bigint[]): void
  }
}

/** How many events are kept while a hole before them is fetched; those behind them are fetched too. */
const ahead = 1000

/** Brings each event of a room once and in order, over as many sessions as it takes. */
export class Follow {
  /** The last event that was told. */
  last: number
  epoch: number
  /** Resolves when a node has answered, rejects if it never takes the follow. */
  readonly begun: Promise<void>

  #begin!: () => void
  #refuse!: (why: StarlingError) => void
  #known: boolean
  /** The message ID of the event at `last`, or '' if it is unknown. */
  #lastId: string
  /** The one follow that counts; what still comes for others is dropped. */
  #now: { session: Session; id: bigint } | undefined
  /** It has its answer. */
  #live = false
  #tries = 0
  #over = false
  #filling = false
  /** The last event that was heard of. */
  #head = 0
  readonly #early = new Map<number, Event>()

  constructor(readonly room: string, private readonly from: SubscribeOptions, private readonly follower: Follower) {
    this.#known = from.after !== undefined
    this.last = from.after ?? 0
    this.#lastId = from.afterMsgId ?? ''
    this.epoch = from.epoch ?? 0
    this.begun = new Promise((resolve, reject) => { [this.#begin, this.#refuse] = [resolve, reject] })
    this.begun.catch(() => {})
  }

  get cursor(): Cursor {
    return { after: this.last, epoch: this.epoch, ...(this.#lastId && { afterMsgId: this.#lastId }) }
  }

  /** Follows over a session, instead of that of before. */
  attach(session: Session): void {
    if (this.#over) return
    const now = { session, id: 0n }
    const value = {
      room: this.room, afterSeq: BigInt(this.last), afterMsgId: this.#lastId, epoch: BigInt(this.last ? this.epoch : 0),
      fromHead: !this.#known, signals: true, pending: this.from.pending, early: this.from.early, list: this.follower.list?.options(),
    }
    now.id = session.call({ case: 'follow', value }, (error, answer) => {
      if (this.#now !== now) return
      if (error) this.#fails(error, session)
      else if (answer.case === 'followed') this.#followed(answer)
    }, (body) => {
      const hear = () => this.#now === now && this.#hear(body, session)
      if (this.follower.hooks) void this.follower.hooks.receive(this.room, body).then(hear)
      else hear()
    });
    [this.#now, this.#live, this.#filling, this.#head] = [now, false, false, 0]
    this.#early.clear()
  }

  #hear(body: Body, session: Session): void {
    if (body.case === 'error') this.#fails(errorOf(body.value), session)
    if (body.case === 'signals') this.follower.signals(body.value)
    if (body.case === 'pending') this.follower.pending?.apply(body.value, this.last)
    if (body.case === 'listUpdate') this.follower.list?.update?.(body.value.events.map((e) => eventOf(this.room, e)), body.value.removed)
    if (body.case !== 'events') return
    for (const e of body.value.events) this.#keep(e)
    if (this.#live) this.#drain() // else they have overtaken the answer
  }

  #keep(e: Event): void {
    this.#head = Math.max(this.#head, Number(e.seq))
    if (this.#early.size < ahead) this.#early.set(Number(e.seq), e)
  }

  #followed({ value: is }: BodyOf<'followed'>): void {
    const [epoch, headSeq] = [Number(is.epoch), Number(is.headSeq)]
    const otherEpoch = this.#known && this.last > 0 && this.epoch > 0 && epoch > 0 && epoch !== this.epoch
    if (otherEpoch || !is.recovered) {
      return this.end(new StarlingError('epoch_changed', `room ${this.room} has another history: reload it`, { headSeq }))
    }
    if (epoch > 0) this.epoch = epoch
    if (!this.#known) [this.#known, this.last] = [true, headSeq]
    if (this.last === headSeq && is.headMsgId) this.#lastId = is.headMsgId
    this.#live = true
    this.#tries = 0
    this.#begin()
    this.follower.pending?.reset(this.last)
    this.follower.confirmed(is.list, is.noSignals)
    this.#drain()
  }

  /** The session and frame ID of the subscription, while a node has confirmed it. */
  get confirmed(): { session: Session; id: bigint } | undefined {
    return this.#live ? this.#now : undefined
  }

  /** Tells what comes next, drops what was told, and has holes filled. */
  #drain(): void {
    for (const seq of this.#early.keys()) if (seq <= this.last) this.#early.delete(seq)
    for (let e = this.#early.get(this.last + 1); e && !this.#over; e = this.#early.get(this.last + 1)) {
      this.#early.delete(++this.last)
      this.#lastId = e.msgId
      const event = eventOf(this.room, e)
      this.follower.event(event)
      this.follower.pending?.delivered(event)
    }
    if (this.last < this.#head && !this.#filling) void this.#fill()
  }

  /** Fetches what is missing before the last event that was heard of. */
  async #fill(): Promise<void> {
    const now = this.#now
    this.#filling = true
    for (let tries = 0; now && this.last < this.#head && this.#now === now; tries++) {
      try {
        const history = { room: this.room, afterSeq: BigInt(this.last), limit: 200, derived: !!this.follower.list }
        const page = await now.session.ask({ case: 'history', value: history }, 'page')
        await this.follower.hooks?.receive(this.room, page)
        if (this.#now !== now) return
        const last = this.last
        for (const e of page.value.events) this.#early.set(Number(e.seq), e)
        this.#drain()
        if (this.last > last) tries = -1
      } catch (e) {
        if (this.#now !== now) return
        if (!asError(e).retryable) return this.end(asError(e))
      }
      if (tries >= 0) await pause(halfJitter(tries, ...retry))
    }
    if (this.#now === now) this.#filling = false
  }

  /** Takes the end of the follow by its node, which may be there again later. */
  #fails(why: StarlingError, session: Session): void {
    if (!why.retryable) return this.end(why)
    const now = (this.#now = undefined)
    setTimeout(() => {
      if (!this.#over && this.#now === now && !session.isOver) this.attach(session)
    }, Math.max(halfJitter(this.#tries++, ...retry), why.retryAfterMs))
  }

  /** Ends it. Who gives no reason is told of none. */
  end(why?: StarlingError): void {
    if (this.#over) return
    this.#over = true
    this.#now?.session.unfollow(this.#now.id)
    this.#now = undefined
    this.follower.pending?.end()
    this.#refuse(why ?? new StarlingError('closed', `the subscription to room ${this.room} was closed`))
    if (why) this.follower.ended(why)
  }
}

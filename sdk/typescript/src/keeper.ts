import { abortController, reasonOf, throwIfAborted } from './abort.js'
import { DialError } from './cause.js'
import { Emitter } from './emitter.js'
import type { Entrance, Link } from './entrance.js'
import { StarlingError, asError, lost } from './errors.js'
import type { Body, BodyOf, Case, Request } from './frames.js'
import type { Goaway } from './gen/im_pb.js'
import { originOf } from './knownnodes.js'
import { type Session, final } from './session.js'
import { fullJitter, halfJitter, pause, retry, until } from './wait.js'

/** How long to wait before the next round of connecting, in milliseconds: low and high. */
const reconnect = [50, 10_000] as const
/** A node that sends nothing for so many milliseconds during a ping is taken for dead. */
const pongWithin = 3000
/** The further periods of silence that are allowed within a frame, where a slow link may be repeating a lost packet. */
const midFrameGrace = 3

/** What a {@link Keeper} tells. */
export interface KeeperEvents {
  up: Link
  /** `briefly`: another link follows at once, or none ever. */
  down: { briefly: boolean }
  /** An attempt to connect failed and will be retried. `first`: it was the client's first attempt. */
  retry: { error: StarlingError; first: boolean }
  end: StarlingError
  push: Body
  resume: undefined
}

/** Keeps a session with one of several nodes alive. */
export class Keeper extends Emitter<KeeperEvents> {
  /** The session in service. */
  link: Link | undefined
  readonly #closing = abortController()
  /** Aborts at a suspension or at the end. `resume` replaces it. */
  #active = abortController()
  /** Connected to already, to go on with when the link ends. */
  #next: Link | undefined
  #moving: Session | undefined
  /** The origin of the last link, if its connection was lost. */
  #failed: string | undefined
  #nextBeat: ReturnType<typeof setTimeout> | undefined

  constructor(private readonly origins: readonly string[], readonly entrance: Entrance, private readonly heartbeat: number) {
    super()
  }

  /** Runs until there is no hope, or it is closed. `known`: the configuration is known to work. */
  async run(known = false): Promise<void> {
    const { nearest } = this.entrance
    const network = nearest && (globalThis.navigator as { connection?: Partial<EventTarget> } | undefined)?.connection
    const wake = () => {
      nearest?.wake()
      if (this.link) this.ping().catch(() => {})
    }
    globalThis.addEventListener?.('online', wake)
    network?.addEventListener?.('change', wake)
    if (nearest) await nearest.stored
    let why: StarlingError | undefined
    for (let tries = 0; !this.#closing.signal.aborted; tries++) {
      const active = this.#active.signal
      try {
        throwIfAborted(active)
        const link = this.#next ?? await this.#enter(this.#order())
        known = true
        const since = Date.now()
        this.#next = undefined
        if (active.aborted) link.session.close(asError(reasonOf(active)))
        const end = await (active.aborted ? link.session.ended : this.#serve(link))
        if (active.aborted || final(end)) throw end
        if (end.code === 'unavailable') this.#failed = link.origin
        if (Date.now() - since > reconnect[1]) tries = 0
        if (!this.#next) await this.#pause(tries, end)
      } catch (e) {
        if (active.aborted) {
          if (this.suspended) await this.once('resume', this.#closing.signal).catch(() => {})
          tries = -1
          continue
        }
        why = asError(e)
        if (final(why)) break
        // An untrusted certificate is a configuration error at the start. Later, the operator may be replacing it.
        if (!known && why instanceof DialError && why.untrusted) break
        this.emit('retry', { error: why, first: !known && tries === 0 })
        await this.#pause(tries, why)
      }
    }
    globalThis.removeEventListener?.('online', wake)
    network?.removeEventListener?.('change', wake)
    this.#closing.abort(why)
    this.emit('end', asError(reasonOf(this.#closing.signal)))
  }

  close(): void {
    const why = new StarlingError('closed', 'the client was closed')
    this.#closing.abort(why)
    this.#disconnect(why)
  }

  get suspended(): boolean {
    return this.#active.signal.aborted && !this.#closing.signal.aborted
  }

  /** Closes the connection, and opens none until `resume`. */
  suspend(): void {
    this.#disconnect(new StarlingError('unavailable', 'the client is suspended', { retryable: true }))
  }

  resume(): void {
    if (!this.suspended) return
    this.#active = abortController()
    this.emit('resume', undefined)
  }

  #disconnect(why: StarlingError): void {
    this.#active.abort(why)
    this.link?.session.close(why)
    this.#next?.session.close(why)
    this.#next = undefined
  }

  #order(): readonly string[] {
    return this.entrance.nearest?.order(this.#failed) ?? this.origins
  }

  #enter(origins: readonly string[]): Promise<Link> {
    return this.entrance.enter(origins, (body, session) => {
      if (body.case === 'goaway') void this.#move(session, body.value)
      else if (body.case === 'expiring') void this.#renew(session)
      else this.emit('push', body)
    }, this.#active.signal)
  }

  /** Waits before the next try; not when the device has a network again. */
  async #pause(tries: number, why: StarlingError): Promise<void> {
    const wake = abortController()
    const online = () => wake.abort()
    globalThis.addEventListener?.('online', online)
    const ms = why.retryAfterMs + fullJitter(tries, ...reconnect)
    await until([wake.signal, this.#active.signal], Infinity, (signal) => pause(ms, signal)).catch(() => {})
    globalThis.removeEventListener?.('online', online)
  }

  async #serve(link: Link): Promise<StarlingError> {
    this.link = link
    this.#failed = undefined
    void this.entrance.nearest?.run(link, (origin) => this.#handOver(link.session, [origin])) // its ping precedes the subscriptions' data
    this.emit('up', link)
    this.#beat(link.session)
    const why = await link.session.ended
    clearTimeout(this.#nextBeat)
    this.link = undefined
    if (why.code === 'conflict' || why.code === 'token_expired') this.entrance.forget()
    this.emit('down', { briefly: this.#next !== undefined || this.#closing.signal.aborted })
    return why
  }

  /** Follows a node's wish: connects elsewhere within the time that it gave, and only then leaves. */
  async #move(session: Session, { alternates, afterMinMs, afterMaxMs, search }: Goaway): Promise<void> {
    const wait = () => pause(afterMinMs + Math.random() * Math.max(0, afterMaxMs - afterMinMs), this.#active.signal).catch(() => {})
    if (search) return wait().then(() => this.entrance.nearest?.wake())
    if (this.#moving === session) return
    this.#moving = session
    const from = this.link?.origin
    const others = [...new Set([...alternates.map(originOf), ...this.#order()])].filter((origin) => origin !== from)
    await wait()
    for (let tries = 0; !session.isOver; tries++) {
      try {
        await this.#handOver(session, others.length > 0 ? others : this.origins)
      } catch (e) {
        await this.#pause(tries, asError(e))
      }
    }
  }

  /** Ends a session once another node has let the client in. */
  async #handOver(session: Session, origins: readonly string[]): Promise<void> {
    const next = await this.#enter(origins)
    if (session.isOver) return next.session.close(new StarlingError('closed', 'the connection is no longer needed'))
    this.#next = next
    session.close(new StarlingError('shutting_down', 'the session has moved to another node', { retryable: true }))
  }

  /** Says something if one of the two was silent for a while: nodes give up who says nothing, however much they hear. */
  #beat(session: Session): void {
    const idle = Math.max(0, Date.now() - Math.min(session.heard, session.spoke)) // the clock may be set back
    const due = idle >= this.heartbeat
    if (due) this.ping().catch(() => {})
    this.#nextBeat = setTimeout(() => this.#beat(session), this.heartbeat - (due ? 0 : idle))
  }

  /** Returns how many milliseconds the node takes to answer. If it is silent, its session ends, and the next one begins. */
  async ping(): Promise<number> {
    const { session } = await this.reach()
    const began = performance.now()
    let heard = session.heard
    let silent = 0
    // On a slow link, the pong is behind other data.
    const watch = setInterval(() => {
      if (heard !== session.heard) silent = 0
      else if (!session.midFrame || silent++ === midFrameGrace) session.close(lost(`no response within ${pongWithin} ms`))
      heard = session.heard
    }, pongWithin)
    try {
      await session.ask({ case: 'ping', value: {} }, 'pong')
      return performance.now() - began
    } catch (e) {
      session.close(asError(e))
      throw e
    } finally {
      clearInterval(watch)
    }
  }

  /** Gives the session a new token, and tries until it has one: without, it ends with the old one. */
  async #renew(session: Session): Promise<void> {
    for (let tries = 0; !session.isOver; tries++) {
      try {
        return await this.entrance.renew(session)
      } catch (e) {
        await this.#pause(tries, asError(e))
      }
    }
  }

  /** Asks one node after the other until one answers. The request must be one that may be carried out twice. */
  async ask<Name extends Case>(request: Request, kind: Name, signal?: AbortSignal): Promise<BodyOf<Name>> {
    for (let tries = 0; ; tries++) {
      const link = await this.reach(signal)
      try {
        return await link.session.ask(request, kind, signal)
      } catch (e) {
        throwIfAborted(signal)
        throwIfAborted(this.#closing.signal)
        if (!asError(e).retryable || asError(e).quota.startsWith('function_')) throw e // those quotas last until the next UTC day
        await pause(Math.max(asError(e).retryAfterMs, halfJitter(tries, ...retry)), signal)
      }
    }
  }

  /** Returns the link, as soon as there is one. */
  async reach(signal?: AbortSignal): Promise<Link> {
    return this.link ?? until([signal, this.#closing.signal], Infinity, (either) => this.once('up', either))
  }
}

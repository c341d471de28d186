import { throwIfAborted } from './abort.js'
import { type Memory, dialAny, longStagger, shortStagger } from './dial.js'
import { StarlingError, asError, lost } from './errors.js'
import type { Welcome } from './gen/im_pb.js'
import type { Nearest } from './nearest.js'
import type { Options } from './options.js'
import { type Hears, type Session, final } from './session.js'
import type { Transport } from './transport.js'
import { until } from './wait.js'

/** A session that a node has let in. */
export interface Link {
  readonly session: Session
  readonly welcome: Welcome
  readonly origin: string
}

/** How long a node may take to answer Hello, in milliseconds. */
const helloWithin = 5000

/** Gets sessions from nodes: with what the last one gave, or a new token. */
export class Entrance {
  #resume = ''
  /** Whether there has ever been a token. */
  #known = false
  /** The app and user of the first session. */
  #identity: string | undefined

  constructor(private readonly options: Options, private readonly transports: readonly Transport[], private readonly memory: Memory, readonly nearest?: Nearest) {}

  /** Accepts only this user, and keeps asking for a token from the start. */
  expect(app: string, user: string): void {
    this.#identity = JSON.stringify([app, user])
    this.#known = true
  }

  /** Has the next session begin with a new token. */
  forget(): void {
    this.#resume = ''
  }

  /** Has a session go on with a new token, and gets what the next one begins with instead. A guest sends none. */
  async renew(session: Session): Promise<void> {
    const answer = await session.ask({ case: 'refresh', value: { token: this.options.getToken && await this.#token() } }, 'refreshed')
    this.#resume = answer.value.resumeToken
  }

  /** Returns a link to the first node that connects and lets the client in. */
  async enter(origins: readonly string[], push: Hears, closing: AbortSignal): Promise<Link> {
    const { nearest } = this
    const isLearned = (origin: string) => nearest && !nearest.given.includes(origin)
    let last: unknown
    let expired = false
    for (let left = origins; left.length > 0;) {
      throwIfAborted(closing)
      const resume = this.#resume
      const who = resume ? { resume } : this.options.getToken ? { token: await this.#token() } : { app: this.options.guestOf }
      throwIfAborted(closing) // getToken may have taken long
      const candidates = { origins: left, stagger: nearest ? shortStagger : longStagger, shortcut: last ? undefined : nearest?.shortcut }
      const { session, origin } = await dialAny(candidates, this.transports, this.memory, push, closing).catch((e) => {
        throw left.every(isLearned) ? lost(asError(e).message, e) : e // their untrusted certificates are not final
      })
      try {
        return { session, origin, welcome: await this.#hello(session, origin, who, closing) }
      } catch (e) {
        const why = session.isOver ? await session.ended : asError(e)
        session.close(why)
        throwIfAborted(closing)
        last = why
        const refused = why.code === 'unauthenticated' || why.code === 'token_expired'
        if (refused && resume) this.#resume = '' // the same node takes a new token
        else if (why.code === 'token_expired' && !expired) expired = true // it may have expired during a slow dial
        else if (isLearned(origin)) { // it may have passed to another cluster, so its refusal is not final
          if (final(why)) last = lost(why.message, why)
          left = left.filter((other) => other !== origin)
        } else if (why.code === 'token_expired') throw new StarlingError('unauthenticated', 'getToken returned a token that has expired', { cause: why })
        else if (final(why)) break
        else left = left.filter((other) => other !== origin)
      }
    }
    throw asError(last)
  }

  async #hello(session: Session, origin: string, who: { resume: string } | { token: string } | { app: string | undefined }, closing: AbortSignal): Promise<Welcome> {
    const value = { ...who, device: this.options.device, agent: this.options.agent ?? 'starling-js', nearest: this.nearest && origin.startsWith('https:') }
    const answer = await until([closing], helloWithin, (signal) => session.ask({ case: 'hello', value }, 'welcome', signal))
    const identity = JSON.stringify([answer.value.app, answer.value.user])
    this.#identity ??= identity
    // Otherwise the outbox would be sent in another user's name. Guests can get a new name at any time.
    if (this.options.getToken && identity !== this.#identity) {
      throw new StarlingError('forbidden', `getToken returned a token for ${identity} instead of ${this.#identity}: connect a new client for each user`)
    }
    this.#resume = answer.value.resumeToken
    return answer.value
  }

  /** Returns a new token. `Options.getToken` says which failures are retried. */
  async #token(): Promise<string> {
    try {
      const token = String(await this.options.getToken!()).trim()
      if (!/^[\w=-]+\.[\w=-]+\.[\w=-]+$/.test(token)) throw asError('the result is not a JWT')
      this.#known = true
      return token
    } catch (e) {
      const message = `getToken failed: ${asError(e).message}`
      const retryable = e instanceof StarlingError ? e.retryable || (this.#known && e.code !== 'unauthenticated') : this.#known
      throw new StarlingError(retryable ? 'unavailable' : 'unauthenticated', message, { retryable, cause: e })
    }
  }
}

// The client's side of "Nearest node" in docs/reference/protocol.md.
import { abortController } from './abort.js'
import { withStorage } from './dial.js'
import type { Link } from './entrance.js'
import { StarlingError, asError } from './errors.js'
import type { BodyOf, Case, Request } from './frames.js'
import { type KnownNodes, dialOrder, nodesKey, originOf, parseNodes } from './knownnodes.js'
import type { Options } from './options.js'
import { measureAll } from './probe.js'
import type { Storage } from './storage.js'
import { decodeUtf8 } from './utf8.js'
import { pause, until } from './wait.js'

const maxSearchSteps = 16
const maxKnownNodes = 16
/** A node that is this many times nearer than the present one ends the other measurements. */
const clearGain = 4
// In milliseconds.
const stepTimeout = 10_000
const searchRetryDelay = 60_000
const minSearchDelay = 1000
const maxSearchDelay = 24 * 3600 * 1000

/** The answer to the query `nodes.nearest`. */
interface Advice {
  state?: string
  nodes?: string[] | null
  probe?: string[]
  move?: string
  again_ms?: number
}

/** Continues the session at another origin, or rejects and leaves it as it is. */
type Move = (origin: string) => Promise<void>

/** Searches for the nearest node, and remembers the cluster's addresses. */
export class Nearest {
  /** Resolves when all reads and writes of the storage so far have ended. */
  stored: Promise<unknown> = Promise.resolve()
  #known: KnownNodes | undefined
  #wake = abortController()

  /** `given` are the configured origins. */
  constructor(readonly given: readonly string[], private readonly options: Options) {
    this.#enqueue(async (storage) => { this.#known = parseNodes(await storage.getItem(nodesKey(given))) })
  }

  /** Returns the origins to try. One that has just failed comes last, unless it is the only configured one. */
  order(failed?: string): string[] {
    const isLast = (origin: string) => Number(origin === failed && origin !== this.given.join())
    return [...dialOrder(this.given, this.#known)].sort((a, b) => isLast(a) - isLast(b))
  }

  /** {@link Options.shortcut}, until a node has given advice. */
  get shortcut(): Promise<string> | undefined {
    return this.#known ? undefined : this.options.shortcut
  }

  /** Searches again now, or after the running search. */
  wake(): void {
    this.#wake.abort()
  }

  /** Searches whenever that is due, until the link ends. */
  async run(link: Link, move: Move): Promise<void> {
    const ended = abortController()
    void link.session.ended.then((why) => ended.abort(why))
    while (link.origin.startsWith('https:') && !link.session.isOver) {
      this.#wake = abortController()
      const signals = [this.#wake.signal, ended.signal]
      const delay = await this.#search(link, move, ended.signal).catch((e) => asError(e).retryable && searchRetryDelay)
      if (!delay) return // such as at an older node
      await until(signals, Infinity, (signal) => pause(delay, signal)).catch(() => {})
    }
  }

  /** Follows the node's advice, and returns the milliseconds until the next search. */
  async #search({ session, origin }: Link, move: Move, ended: AbortSignal): Promise<number> {
    const address = origin.replace('https://', '') + (/:\d+$/.test(origin) ? '' : ':443')
    let rtt = Infinity
    let probes: Record<string, number> | undefined
    const timedAsk = async <Name extends Case>(request: Request, kind: Name): Promise<BodyOf<Name>> => {
      const began = performance.now()
      const answer = await until([], stepTimeout, (signal) => session.ask(request, kind, signal))
      rtt = Math.min(rtt, performance.now() - began)
      return answer
    }
    await timedAsk({ case: 'ping', value: {} }, 'pong')
    for (let step = 0; step < maxSearchSteps; step++) {
      const report = JSON.stringify({ state: this.#known?.state ?? '', address, rtt_ms: rtt, probes })
      const { value } = await timedAsk({ case: 'query', value: { what: 'nodes.nearest', args: [report] } }, 'answer')
      const advice = JSON.parse(decodeUtf8(value.json)) as Advice
      this.#known = { version: 1, saved_ms: Date.now(), last: address, nodes: advice.nodes?.slice(0, maxKnownNodes) ?? [], state: advice.state ?? '' }
      this.#enqueue((storage) => storage.setItem(nodesKey(this.given), JSON.stringify(this.#known)))
      probes = undefined
      if (advice.probe?.length) probes = await measureAll(advice.probe, rtt / clearGain, ended)
      else if (advice.move) await move(originOf(advice.move)).catch(() => {}) // after a success, the next query ends this search
      else return Math.min(maxSearchDelay, Math.max(minSearchDelay, advice.again_ms ?? 0))
    }
    return searchRetryDelay
  }

  #enqueue(operation: (storage: Pick<Storage, 'getItem' | 'setItem'>) => unknown): void {
    const storage = this.options.storage ?? withStorage((local) => local)
    this.stored = this.stored.then(() => storage && operation(storage)).catch((cause) => {
      queueMicrotask(() => this.options.onStorageError?.(new StarlingError('internal', `cannot store or read the nodes: ${asError(cause).message}`, { cause })))
    })
  }
}

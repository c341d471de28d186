import { abortController, reasonOf, throwIfAborted } from './abort.js'
import { DialError, clusterFailure, nodeFailure } from './cause.js'
import { StarlingError, lost } from './errors.js'
import { type Hears, Session } from './session.js'
import type { Transport } from './transport.js'
import { pause, until } from './wait.js'

/** How long a transport is alone before the next one is tried too, in milliseconds. */
const headStart = 300

/** How long it is remembered that a transport has worked, in milliseconds: a better one may work again. */
const remembered = 24 * 3600 * 1000

/** Remembers which transport has worked, by network. */
export class Memory {
  readonly #known = new Map<string, string>()

  /** `network` names the network that one is in now. */
  constructor(private readonly network: () => string) {}

  /** Puts the one that worked here first. */
  sort(transports: readonly Transport[]): Transport[] {
    const [name, at] = (this.#known.get(this.#key()) ?? withStorage((storage) => storage.getItem(this.#key())) ?? '').split(' ')
    const best = Date.now() - Number(at) < remembered ? name : undefined
    return transports.filter((t) => t.available).sort((a, b) => Number(b.name === best) - Number(a.name === best))
  }

  worked(transport: Transport): void {
    const is = `${transport.name} ${Date.now()}`
    this.#known.set(this.#key(), is)
    withStorage((storage) => storage.setItem(this.#key(), is))
  }

  #key(): string {
    return `starling.transport.${this.network()}`
  }
}

/** Uses localStorage if it works. It may be missing, forbidden or full. */
export function withStorage<T>(use: (storage: Storage) => T): T | undefined {
  try {
    return typeof document === 'undefined' ? undefined : use(localStorage)
  } catch {
    return undefined
  }
}

/** What browsers say of the network: "wifi" or "cellular"; most say nothing. */
export function networkType(): string {
  return (globalThis.navigator as { connection?: { type?: string } } | undefined)?.connection?.type ?? ''
}

/** How long a node is alone before the next one is tried too, in milliseconds. */
const nodeHeadStart = 1000

/** How long a node may take to connect, in milliseconds. */
const dialWithin = 6000

/** When each node is tried, in milliseconds: two at a time, since all may be slow because many come. */
export const longStagger = (index: number): number => index === 1 ? nodeHeadStart : index * dialWithin / 2

/** The same for remembered nodes, which may be gone: after 250, 750, 1500 and so on. */
export const shortStagger = (index: number): number => 125 * index * (index + 1)

/** The nodes of a race. */
export interface Candidates {
  origins: readonly string[]
  stagger(index: number): number
  /** Joins the race as soon as it is known. Its failure is ignored. */
  shortcut?: Promise<string>
}

/** Races nodes, and returns a session with the first that connects, and where that is. */
export function dialAny({ origins, stagger, shortcut }: Candidates, transports: readonly Transport[], memory: Memory, push: Hears, signal: AbortSignal): Promise<{ session: Session, origin: string }> {
  return race(shortcut ? [...origins, shortcut] : origins, (way, i) => way === shortcut ? 0 : stagger(i), (way, stop) => until([stop], dialWithin, async (signal) => {
    const origin = typeof way === 'string' ? way : await way
    throwIfAborted(signal)
    return { session: await dial(origin, transports, memory, push, signal), origin }
  }), signal, (all) => {
    if (signal.aborted) return reasonOf(signal)
    const failures = all.slice(0, origins.length)
    return failures.every((e) => e instanceof DialError) ? clusterFailure(failures) : failures.at(-1)
  })
}

/** Races the transports to a node, each with a head start before the next, and returns a session over the first that connects. */
async function dial(origin: string, transports: readonly Transport[], memory: Memory, push: Hears, signal: AbortSignal): Promise<Session> {
  const usable = memory.sort(transports)
  if (usable.length === 0) throw lost('no transport is available in this runtime: pass a WebSocket implementation to connect')
  return race(usable, (transport) => transport.waits ?? headStart, async (transport, stop) => {
    const session = new Session(push)
    session.over(await transport.dial(origin, session, stop), transport.name)
    if (!transport.waits) memory.worked(transport) // a last resort is none for a day
    return session
  }, signal, (failures) => {
    const last = failures.at(-1)
    return last instanceof StarlingError && last.code !== 'unavailable' ? last : nodeFailure(origin, failures, signal.aborted)
  })
}

/**
 * Tries several ways, each after so many milliseconds or once the one before has failed, and returns
 * what the first gives that works. The others are stopped (RFC 8305, section 5).
 * If all fail, it throws what `combine` makes of their errors.
 */
async function race<Way, Got>(ways: readonly Way[], waits: (way: Way, index: number) => number, go: (way: Way, stop: AbortSignal) => Promise<Got>, signal: AbortSignal, combine: (failures: unknown[]) => unknown): Promise<Got> {
  const racers = ways.map((way, index) => ({ way, index, stop: abortController() }))
  const abort = () => racers.forEach(({ stop }) => stop.abort(reasonOf(signal)))
  signal.addEventListener('abort', abort)
  let before: Promise<Got> | undefined
  try {
    return await Promise.any(racers.map((racer) => (before = run(racer, before))))
  } catch (e) {
    throw combine((e as AggregateError).errors)
  } finally {
    signal.removeEventListener('abort', abort)
  }

  async function run({ way, index, stop }: (typeof racers)[number], earlier?: Promise<Got>): Promise<Got> {
    if (earlier) await Promise.race([pause(waits(way, index), stop.signal), new Promise((failed) => earlier.catch(failed))])
    const got = await go(way, stop.signal)
    for (const racer of racers) if (racer.stop !== stop) racer.stop.abort(lost('another transport connected first'))
    return got
  }
}

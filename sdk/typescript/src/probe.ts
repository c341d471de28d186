import { abortController } from './abort.js'
import { lost } from './errors.js'
import { until } from './wait.js'

/** The first request of a measurement also opens the connection. The timeout covers all, in milliseconds. */
const measureRequests = 3
const measureTimeout = 3000
/** The most URLs that are probed at once. */
const maxProbes = 16
const unreachable = -1

/** Returns the milliseconds of one request. */
async function probe(url: string, signal: AbortSignal): Promise<number> {
  const began = performance.now()
  const healthy = url.startsWith('https:') && (await fetch(url, { signal, credentials: 'omit', redirect: 'error' })).status === 204
  if (!healthy) throw lost(url)
  return performance.now() - began
}

async function measure(url: string, signal: AbortSignal): Promise<number> {
  let least = Infinity
  for (let i = 0; i < measureRequests; i++) least = Math.min(least, await probe(url, signal))
  return least
}

/** Measures URLs concurrently. It leaves out those that are unfinished when one is below `enough`. */
export async function measureAll(urls: string[], enough: number, ended: AbortSignal): Promise<Record<string, number>> {
  const times: Record<string, number> = {}
  const found = abortController()
  await until([ended, found.signal], measureTimeout, (signal) => Promise.all(urls.slice(0, maxProbes).map(async (url) => {
    const ms = await measure(url, signal).catch(() => unreachable)
    if (!found.signal.aborted) times[url] = ms
    if (ms !== unreachable && ms < enough) found.abort()
  })))
  return times
}

// Keeps the page's own requests working when the node that served it is gone.
import type { Client } from '@starling-im/client'
import { dialOrder, nodesKey, originOf, parseNodes } from '../../../sdk/typescript/src/knownnodes'
import { localStore } from '../storage'

/** The most nodes that get one request. They always include the page's origin. */
const maxAskedNodes = 5
/** How long a node is alone with a request, in milliseconds. */
const headStart = 1000
/** How long after the start of a session the on-demand scripts are stored, in milliseconds. */
const storeDelay = 3000
/** The most regions that a first visit probes, and how long that may take, in milliseconds. */
const maxProbedRegions = 16
const probeTimeout = 2000

/** The origin of this page's latest session. */
export let sessionOrigin: string | undefined

const knownNodes = () => parseNodes(localStore.getItem(nodesKey([location.origin])))
const knownOrigins = () => dialOrder([location.origin], knownNodes())

/** Returns the origin of a node in the region that answers first. It rejects if there is no choice. */
async function fastestRegion(token: string): Promise<string> {
  const signal = AbortSignal.timeout(probeTimeout)
  const response = await fetch('/v1/bootstrap', { signal, headers: { Authorization: `Bearer ${token}` } })
  const { regions = [] } = (await response.json()) as { regions?: { node: string; probe: string }[] }
  const choices = regions.length > 1 ? regions.slice(0, maxProbedRegions) : []
  const isHealthy = async (url: string) => (await fetch(url, { signal, credentials: 'omit', redirect: 'error' })).status === 204
  return Promise.any(choices.map(async ({ node, probe }) => ((await isHealthy(probe)) ? originOf(node) : Promise.reject())))
}

/** On a first visit, the page's open connection finds a near node in one distant round trip. A session would need seven. */
export function nearestOptions(token: string): { nearest: true; shortcut?: Promise<string> } {
  const shortcut = knownNodes() ? undefined : fastestRegion(token)
  shortcut?.catch(() => {}) // the client also dials the page's origin
  return { nearest: true, shortcut }
}

/** With other nodes the chat outlives its origin, which alone serves its scripts. Otherwise it stores only those for offline use. */
function storeScripts(): void {
  setTimeout(() => navigator.serviceWorker?.controller?.postMessage(knownOrigins().length > 1 ? 'store all' : 'store views'), storeDelay)
}

navigator.serviceWorker?.addEventListener('controllerchange', storeScripts)

/** Keeps `sessionOrigin` current until the returned function is called. */
export function followSession(client: Client): () => void {
  const update = async () => {
    sessionOrigin = await (client as Client & { at(path: string): Promise<string> }).at('') // the SDK's declarations leave it out
    storeScripts()
  }
  if (client.state === 'connected') void update()
  return client.on('node', update)
}

/**
 * Sends an idempotent request to one node after another, and returns the first success or refusal. A node that is only
 * remembered cannot refuse, because its name may have passed to another cluster.
 */
export function askAnyNode(first: string, send: (origin: string) => Promise<Response>): Promise<Response> {
  const origins = [...new Set([first, sessionOrigin ?? first, ...knownOrigins()])].slice(0, maxAskedNodes)
  let answer: Response | undefined
  const ask = async (origin: string) => {
    const response = await send(origin)
    const refused = response.status < 500 && [location.origin, sessionOrigin].includes(origin)
    if (!response.ok && !refused) throw new Error(`${origin}: HTTP ${response.status}: ${await response.text()}`)
    return (answer ??= response)
  }
  let turn: Promise<unknown> = Promise.resolve()
  const attempts = origins.map((origin) => {
    const attempt = turn.then(() => answer ?? ask(origin))
    turn = turn.then(() => Promise.race([attempt.catch(() => {}), new Promise((resolve) => setTimeout(resolve, headStart))]))
    return attempt
  })
  return Promise.any(attempts).catch(() => attempts[0]!)
}

import type { CallRecord } from '../incoming-calls.js'
import { type Client, StarlingError } from '../starling.js'

/** @internal */
export interface Relay extends RTCIceServer {
  node?: string
  urls: string[]
}

/** @internal The result of the query `calls.sync`. */
export interface SyncResult {
  call?: CallRecord & { seq: number }
  side?: 'caller' | 'callee'
  version?: string
  stored?: number
  signal?: string
  signal_id?: number
  relays?: Relay[]
}

// In milliseconds. A node answers a long poll within 2 seconds, and ends a call after 30 without a request.
const overdueAfter = 2500
const attemptTimeout = 6000
const retryDelay = 250
const retryTimeout = 30_000

/** @internal Sends a request, and repeats it across reconnects until `stop` aborts. A start does not wait for an uplink or a limit. */
export async function sync(client: Client, room: string, request: { action: string; [field: string]: unknown }, stop?: AbortSignal): Promise<SyncResult> {
  for (const deadline = Date.now() + retryTimeout; ; ) {
    stop?.throwIfAborted()
    try {
      return await attempt(client, room, request)
    } catch (e) {
      const final = e instanceof StarlingError && (!e.retryable || (request.action === 'start' && (e.offlineSite || ['rate_limited', 'too_many', 'overloaded'].includes(e.code))))
      if (final || client.state === 'closed' || Date.now() > deadline) throw e
      await new Promise((resolve) => setTimeout(resolve, retryDelay))
    }
  }
}

async function attempt(client: Client, room: string, request: object): Promise<SyncResult> {
  const { session } = client
  if (!session) throw new StarlingError('unavailable', 'not connected to a node', { retryable: true })
  // A failed ping reconnects. The client's own heartbeat finds a dead node too late for a call.
  const overdue = setTimeout(() => client.ping().catch(() => {}), overdueAfter)
  try {
    const { value } = await session.ask({ case: 'query', value: { what: 'calls.sync', args: [room, JSON.stringify(request)] } }, 'answer', AbortSignal.timeout(attemptTimeout))
    const result = JSON.parse(new TextDecoder().decode(value.json)) as SyncResult
    await addRelayAddresses(client, result.relays ?? [], client.session === session)
    return result
  } finally {
    clearTimeout(overdue)
  }
}

/** @internal Adds the addresses that only the client knows. `sameSession`: it is still at the node that answered. */
export async function addRelayAddresses(client: Client, relays: Relay[], sameSession: boolean): Promise<void> {
  const own = relays.find(({ node }) => node === client.node.id)
  if (own && sameSession) addAddress(own, new URL(await client.at('')))
  // Firefox ignores a relay at a loopback address, but uses it by name over TCP.
  for (const { urls } of relays) urls?.push(...urls.filter((url) => /^turn:127\.0\.0\.1:.*tcp$/.test(url)).map((url) => url.replace('127.0.0.1', 'localhost')))
}

/** Behind NAT or a port mapping, a node does not know the address at which this client reaches it. */
function addAddress(relay: Relay, { protocol, hostname, port }: URL): void {
  if (protocol !== 'https:') return // a node's own port has TLS
  relay.urls = [...new Set([...(relay.urls ?? []), ...['udp', 'tcp'].map((transport) => `turn:${hostname}:${port || 443}?transport=${transport}`)])]
}

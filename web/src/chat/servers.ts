import { type Options, type Transport, serverSentEvents, webSocket, webTransport } from '@starling-im/client'
import { localStore } from '../storage'
import { nearestOptions } from './nodes'

/** A node of a development cluster: its plain HTTP address for browsers, and its own address. */
interface Endpoint {
  door: string
  node: string
}

/** How long a development cluster may take to describe itself, in milliseconds. */
const timeout = 2000

/** Returns how to reach the cluster: through the nearest node, or through all nodes of a development cluster. */
export async function connectOptions(token: string): Promise<Options> {
  const [agent, others] = ['starling-web', [webSocket(WebSocket), serverSentEvents()]]
  if (location.protocol === 'https:') return { agent, servers: location.origin, ...nearestOptions(token), transports: [webTransport(), ...others] }
  const [endpoints, hashes] = await Promise.all([loadEndpoints(), certificateHashes(token)])
  const quic = webTransport(hashes)
  const dial: Transport['dial'] = (origin, ...rest) => {
    const endpoint = endpoints.find(({ door }) => door === origin)
    if (!endpoint) throw new Error(`${origin} has no HTTP address for browsers`)
    return quic.dial(endpoint.node, ...rest)
  }
  return { agent, servers: [...new Set([location.origin, ...endpoints.map(({ door }) => door)])], transports: [{ ...quic, dial }, ...others] }
}

/** Without a network, it returns the list of the last start. */
async function loadEndpoints(): Promise<Endpoint[]> {
  const known = localStore.getItem('endpoints')
  try {
    const endpoints = await (await fetch('servers.json', { signal: known ? AbortSignal.timeout(timeout) : null })).json()
    localStore.setItem('endpoints', JSON.stringify(endpoints))
    return endpoints
  } catch {
    return JSON.parse(known ?? '[]')
  }
}

/** WebTransport needs the hashes of the nodes' certificates. Without them, the page uses the other transports. */
async function certificateHashes(token: string): Promise<string[]> {
  try {
    const answer = await fetch('v1/bootstrap', { headers: { Authorization: `Bearer ${token}` }, signal: AbortSignal.timeout(timeout) })
    return ((await answer.json()) as { certificate_hashes?: string[] }).certificate_hashes ?? []
  } catch {
    return []
  }
}

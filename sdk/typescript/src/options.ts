import { StarlingError } from './errors.js'
import type { Store } from './store.js'
import type { Transport } from './transport.js'

/** Where nodes are, and who comes. */
export interface Options {
  /** Nodes, as `host:port` or a URL, the preferred one first. One that begins with `http:` is a door without TLS, which browsers take on their own machine. */
  servers: string | readonly string[]
  /** Returns a fresh token, which proves who the user is. It is asked for the first connection, and before a token ends: the session goes on with the next one. */
  getToken?: () => string | Promise<string>
  /** Without `getToken`: the app to come to as a guest. */
  guestOf?: string
  /** Tells the devices of one user apart. */
  device?: string
  /** The program's name and version. */
  agent?: string
  /** Gives up connecting for the first time. */
  signal?: AbortSignal
  /** Keeps messages on their way (default: IndexedDB, where there is one). */
  store?: Store
  /** For runtimes without a WebSocket of their own, such as Node 20. */
  WebSocket?: typeof WebSocket
  /**
   * The SHA-256 of nodes' certificates in base64, by which WebTransport knows nodes whose certificate the browser does
   * not trust by itself.
   */
  certificateHashes?: readonly string[]
  /** The ways to a node, the preferred one first (default: WebTransport, WebSocket and server-sent events). */
  transports?: readonly Transport[]
  /** Names the network that the device is in; for each is remembered which transport worked there. */
  network?: () => string
  /** Milliseconds of silence after which the client makes sure that its node is still there (default 10,000). */
  heartbeatMs?: number
}

/** Where the servers are, such as `https://host:port`. */
export function origins({ servers, getToken, guestOf }: Options): string[] {
  if (!getToken && !guestOf) throw new StarlingError('bad_request', 'connect requires getToken or guestOf')
  const all = typeof servers === 'string' ? [servers] : servers
  if (all.length === 0) throw new StarlingError('bad_request', 'connect requires at least one address in servers')
  return all.map((server) => {
    try {
      return new URL(server.includes('://') ? server.replace(/^ws/, 'http') : `https://${server}`).origin
    } catch {
      throw new StarlingError('bad_request', `invalid server ${JSON.stringify(server)}: must be host:port or a URL`)
    }
  })
}

import { type Options, serverSentEvents, webSocket, webTransport } from '@starling-im/client'

/** A door of a mesh that is tried out: plain HTTP for pages on the same machine or near by, and the node behind it. */
interface Door {
  door: string
  node: string
}

/** How long the node may take to say what it shows over WebTransport, in milliseconds. */
const patience = 2000

/** How the page comes to the mesh: by the node that it is from, and where a mesh is tried out by all of them. */
export async function ways(token: string): Promise<Pick<Options, 'servers' | 'transports'>> {
  const others = [webSocket(WebSocket), serverSentEvents()]
  if (location.protocol === 'https:') return { servers: location.origin, transports: [webTransport(), ...others] }
  const [doors, hashes] = await Promise.all([fetch('servers.json').then((answer) => answer.json() as Promise<Door[]>), hashesOf(token)])
  const [here, elsewhere] = [doors.filter((d) => d.door === location.origin), doors.filter((d) => d.door !== location.origin)]
  const quic = webTransport(hashes)
  return {
    servers: [...here, ...elsewhere].map((d) => d.door),
    transports: [
      {
        ...quic,
        dial: (origin, ...rest) => {
          const behind = doors.find((d) => d.door === origin)
          if (!behind) throw new Error(`${origin} has no HTTP address for browsers`)
          return quic.dial(behind.node, ...rest)
        },
      },
      ...others,
    ],
  }
}

/** What nodes show over WebTransport; without that the page has the other ways. */
async function hashesOf(token: string): Promise<string[]> {
  try {
    const answer = await fetch('v1/bootstrap', { headers: { Authorization: `Bearer ${token}` }, signal: AbortSignal.timeout(patience) })
    return ((await answer.json()) as { certificate_hashes?: string[] }).certificate_hashes ?? []
  } catch {
    return []
  }
}

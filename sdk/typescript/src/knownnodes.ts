// The stored result of a search for the nearest node. The web chat reads it too.

/** Addresses are `host:port`. */
export interface KnownNodes {
  version: 1
  saved_ms: number
  /** The address of the last session. */
  last: string
  nodes: string[]
  state: string
}

/** How long stored addresses are used, in milliseconds. A name can pass to another owner. */
const nodesLife = 30 * 24 * 3600 * 1000
/** How many fallbacks are tried before the configured addresses. */
const earlyFallbacks = 2

export const originOf = (address: string): string => `https://${address}`.replace(/:443$/, '')

export const nodesKey = (given: readonly string[]): string => `starling.nodes.${given}`

/** Returns undefined for a value that is damaged, too old or of another version. */
export function parseNodes(text: string | null | undefined): KnownNodes | undefined {
  try {
    const known = JSON.parse(text!) as KnownNodes
    const current = known.version === 1 && Date.now() - known.saved_ms < nodesLife
    return current && Array.isArray(known.nodes) ? known : undefined
  } catch {
    return undefined
  }
}

/** Returns all origins in the order to try them. Learned ones come first only if one has worked, because a firewall may allow none. */
export function dialOrder(given: readonly string[], known: KnownNodes | undefined): readonly string[] {
  if (!known) return given
  const [last, nodes] = [originOf(known.last), known.nodes.map(originOf)]
  return [...new Set([last, ...nodes.slice(0, given.includes(last) ? 0 : earlyFallbacks), ...given, ...nodes])]
}

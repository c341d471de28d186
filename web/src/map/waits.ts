import type { Group, Mesh, Node } from './mesh'

/** What a node and its disk typically add to the round trips, in milliseconds. */
const processing = 3

/** A leader makes early copies only if its quorum is at least this far away, in milliseconds. */
const earlyFrom = 10

/** What the users of a region wait for in its own rooms. A figure that is not known is undefined. */
export interface Waits {
  region: string
  /** Milliseconds until a reader who asks for early delivery has a message, and until its sender has the ack. */
  readers?: number
  ack?: number
  /** The percentage of the region's sends whose room was in that region. */
  ownRooms?: number
}

/** The waits of each region that has nodes. */
export function waitsOf(mesh: Mesh): Waits[] {
  const regions = new Set(mesh.nodes.filter((n) => n.state !== 'revoked').map((n) => n.region))
  return [...regions].sort().map((region) => waitsIn(mesh, region))
}

/** The waits in a region's slowest group. */
export function waitsIn(mesh: Mesh, region: string): Waits {
  const nodes = mesh.nodes.filter((n) => n.region === region && n.load)
  const groups = mesh.groups.filter((g) => g.region === region && g.group !== 0) // group 0 is the directory
  const times = groups.map((g) => timesOf(mesh, g, nodes))
  return { region, readers: longest(times.map((t) => t?.readers)), ack: longest(times.map((t) => t?.ack)), ownRooms: ownRoomsPercent(nodes) }
}

/** The times for a sender and a reader at the one of some nodes that is farthest from a group's leader. */
function timesOf(mesh: Mesh, group: Group, nodes: Node[]): { readers: number; ack: number } | undefined {
  const toLeader = longest(nodes.map((n) => roundTrip(mesh, n.node, group.leader)))
  if (toLeader === undefined || group.quorumRttMs === undefined) return undefined
  const ack = processing + toLeader + group.quorumRttMs
  const early = group.quorumRttMs >= earlyFrom && nodes.some((n) => n.node === group.leader)
  return { readers: early ? processing + toLeader : ack, ack }
}

function roundTrip(mesh: Mesh, from: string, to: string): number | undefined {
  if (from === to) return 0
  return mesh.links.find((l) => l.from === from && l.to === to)?.rttMs || undefined
}

/** The longest of some times, or undefined if there are none or one is unknown. */
function longest(times: (number | undefined)[]): number | undefined {
  const known = times.filter((time) => time !== undefined)
  return known.length > 0 && known.length === times.length ? Math.max(...known) : undefined
}

function ownRoomsPercent(nodes: Node[]): number | undefined {
  const total = (figure: 'localSends' | 'remoteSends') => nodes.reduce((sum, n) => sum + (n.load?.[figure] ?? 0), 0)
  const all = total('localSends') + total('remoteSends')
  return all ? Math.floor((100 * total('localSends')) / all) : undefined
}

import { signal } from '@preact/signals'

/** What the API of the nodes says of the mesh: docs/reference/api.md, MeshService. */
export interface Mesh {
  nodes: Node[]
  groups: Group[]
  links: Link[]
  cut: boolean
}
export interface Node {
  node: string
  region: string
  place?: { city: string; lat: number; lon: number }
  state: string
  version: string
  load?: { started: string; sessions: number; sends: number; deliveries: number; localSends: number; remoteSends: number }
}
export interface Group {
  group: number
  region: string
  leader: string
  rooms: number
  replicas: string[]
  missing: string[]
  /** Absent if it is not known. */
  quorumRttMs?: number
}
export interface Link {
  from: string
  to: string
  path: string
  rttMs: number
  sentBytes: number
}
export interface Traced {
  trace: string
  app: string
  room: string
  seq: number
  user: string
  clientMsgId: string
  node: string
  time: string
}
export interface Hop {
  node: string
  region: string
  what: string
  clientMsgId: string
  seq: number
  from: string
  to: string
  user: string
  arrivedUs: number
  leftUs: number
  queuedUs: number
  /** The relay of a link that takes a detour. */
  via: string
}

/** A refusal of the API; code is one of Connect's. */
export class Refusal extends Error {
  constructor(
    readonly code: string,
    message: string,
  ) {
    super(message)
  }
}

type Json = Record<string, unknown>

/** Answers leave out what is empty or 0, and have large numbers as text: here they come whole. */
const whole =
  <T extends object>(empty: T) =>
  (of: unknown): T => {
    const is = { ...(of as Json) }
    for (const [name, value] of Object.entries(empty)) is[name] = typeof value === 'number' ? Number(is[name] ?? 0) : (is[name] ?? value)
    return is as T
  }
const nodeOf = whole({ node: '', region: '', state: '', version: '' })
const loadOf = whole({ started: '', sessions: 0, sends: 0, deliveries: 0, localSends: 0, remoteSends: 0 })
const groupOf = whole<Group>({ group: 0, region: '', leader: '', rooms: 0, replicas: [], missing: [] })
const linkOf = whole<Link>({ from: '', to: '', path: '', rttMs: 0, sentBytes: 0 })
const tracedOf = whole<Traced>({ trace: '', app: '', room: '', seq: 0, user: '', clientMsgId: '', node: '', time: '' })
const hopOf = whole<Hop>({ node: '', region: '', what: '', clientMsgId: '', seq: 0, from: '', to: '', user: '', arrivedUs: 0, leftUs: 0, queuedUs: 0, via: '' })
const list = (of: unknown) => (of ?? []) as Json[]

type MeshCall = (method: 'GetMesh' | 'ListTraces' | 'GetTrace', request: Json) => Promise<Json>

/** The calls that the page makes. */
export class Api {
  constructor(private readonly call: MeshCall) {}

  async mesh(): Promise<Mesh> {
    const is = await this.call('GetMesh', {})
    const nodes = list(is.nodes).map((n): Node => ({ ...nodeOf(n), ...(n.load ? { load: loadOf(n.load) } : {}) }))
    return { nodes, groups: list(is.groups).map(groupOf), links: list(is.links).map(linkOf), cut: !!is.cut }
  }

  async traces(room: string, seq: number): Promise<Traced[]> {
    return list((await this.call('ListTraces', { room, messageSeq: seq })).messages).map(tracedOf)
  }

  async hops(of: Traced): Promise<Hop[]> {
    const { hops } = await this.call('GetTrace', { trace: of.trace })
    return list(hops)
      .map(hopOf)
      .filter((h) => h.clientMsgId === of.clientMsgId)
  }
}

/** Calls MeshService with an operator's token. */
export const withToken =
  (token: string): MeshCall =>
  async (name, request) => {
    const answer = await fetch(`/starling.api.v1.MeshService/${name}`, {
      method: 'POST',
      headers: { authorization: `Bearer ${token}`, 'content-type': 'application/json' },
      body: JSON.stringify(request),
      signal: AbortSignal.timeout(8000),
    })
    const is = (await answer.json().catch(() => ({}))) as Json
    if (!answer.ok) throw new Refusal(String(is.code ?? answer.status), String(is.message ?? answer.statusText))
    return is
  }

/** What the regions did over time: a number for each time, null where it is not known. */
export interface History {
  times: number[]
  of: Record<Figure, Map<string, (number | null)[]>>
}
export type Figure = 'sends' | 'deliveries' | 'sessions' | 'rtt'
export const figures: Figure[] = ['sends', 'deliveries', 'sessions', 'rtt']

/** historyLength bounds the times that are remembered: five minutes and more. */
const historyLength = 300

/** Watch is what the page shows, as it was last heard. */
export class Watch {
  readonly mesh = signal<Mesh | undefined>(undefined)
  /** Bytes per second of each link, by "from to". */
  readonly traffic = signal(new Map<string, number>())
  readonly history = signal<History>({ times: [], of: { sends: new Map(), deliveries: new Map(), sessions: new Map(), rtt: new Map() } })
  readonly problem = signal<Error | undefined>(undefined)
  private at = 0

  constructor(readonly api: Api) {}

  async look(): Promise<void> {
    try {
      const [mesh, at, before] = [await this.api.mesh(), performance.now() / 1000, this.mesh.peek()]
      this.traffic.value = trafficOf(mesh, before, at - this.at)
      this.history.value = after(this.history.peek(), mesh, before, at - this.at)
      this.mesh.value = mesh
      this.at = at
      this.problem.value = undefined
    } catch (err) {
      const mesh = this.mesh.peek()
      if (mesh) this.mesh.value = { ...mesh, nodes: mesh.nodes.map(({ load: _, ...n }) => ({ ...n, state: 'unknown' })) }
      this.problem.value = err as Error
    }
  }
}

export const linkName = (l: Link) => `${l.from} ${l.to}`

function trafficOf(mesh: Mesh, before: Mesh | undefined, seconds: number): Map<string, number> {
  const sent = new Map(before?.links.map((l) => [linkName(l), l.sentBytes]))
  return new Map(mesh.links.map((l) => [linkName(l), Math.max(0, l.sentBytes - (sent.get(linkName(l)) ?? l.sentBytes)) / seconds]))
}

/** The history with one more time. */
function after(history: History, mesh: Mesh, before: Mesh | undefined, seconds: number): History {
  const next: History = { times: [...history.times, Date.now() / 1000].slice(-historyLength), of: { ...history.of } }
  for (const figure of figures) {
    const regions = new Set([...history.of[figure].keys(), ...mesh.nodes.map((n) => n.region)])
    next.of[figure] = new Map(
      [...regions].map((region) => {
        const values = history.of[figure].get(region) ?? history.times.map(() => null)
        return [region, [...values, valueOf(figure, region, mesh, before, seconds)].slice(-historyLength)]
      }),
    )
  }
  return next
}

function valueOf(figure: Figure, region: string, mesh: Mesh, before: Mesh | undefined, seconds: number): number | null {
  const here = mesh.nodes.filter((n) => n.region === region && n.load)
  const sum = (values: number[]) => values.reduce((a, b) => a + b, 0)
  if (!here.length) return null
  if (figure === 'sessions') return sum(here.map((n) => n.load!.sessions))
  if (figure === 'rtt') {
    const far = mesh.links.filter((l) => l.rttMs && here.some((n) => n.node === l.from) && !here.some((n) => n.node === l.to))
    return far.length ? sum(far.map((l) => l.rttMs)) / far.length : null
  }
  if (!before) return null
  return sum(
    here.map((n) => {
      const was = before.nodes.find((b) => b.node === n.node)?.load
      return was?.started === n.load!.started ? (n.load![figure] - was[figure]) / seconds : 0
    }),
  )
}

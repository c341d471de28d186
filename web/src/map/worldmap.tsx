import { useLayoutEffect, useMemo, useRef, useState } from 'preact/hooks'
import { type Site, colourOf, layOut, way, written } from './geography'
import { type Hop, type Mesh, linkName } from './mesh'
import { movesOf } from './moves'
import { waitsIn } from './waits'
import { count, estimate, millis, say } from './words'
import './worldmap.css'

/** The mesh on a map of the world, and the way of a message if one is chosen. */
export function WorldMap({ mesh, traffic, hops }: { mesh: Mesh; traffic: Map<string, number>; hops: Hop[] }) {
  const box = useRef<HTMLDivElement>(null)
  const [[width, height], resize] = useState<[number, number]>([0, 0])
  useLayoutEffect(() => {
    const seen = new ResizeObserver(([entry]) => resize([entry!.contentRect.width, entry!.contentRect.height]))
    seen.observe(box.current!)
    return () => seen.disconnect()
  }, [])
  const geography = useMemo(() => (width ? layOut(mesh.nodes, width, height) : undefined), [mesh, width, height])
  return (
    <div class="map" ref={box}>
      {geography && (
        <svg width={width} height={height} role="img" aria-label={say('Map of the cluster')}>
          <path class="land" d={geography.land} />
          {pairs(geography.sites).map(([a, b]) => (
            <Between key={`${a.region} ${b.region}`} {...{ a, b, mesh, traffic }} sites={geography.sites} faint={hops.length > 0} />
          ))}
          {[...new Map(legs(hops, geography.sites).reverse())].map(([name, line]) => (
            <path key={name} class="leg" d={line} />
          ))}
          {geography.sites.map((site) => (
            <Mark key={site.region} {...{ site, mesh, hops }} regions={geography.sites.map((s) => s.region)} />
          ))}
        </svg>
      )}
    </div>
  )
}

const pairs = (sites: Site[]) => sites.flatMap((a, i) => sites.slice(i + 1).map((b): [Site, Site] => [a, b]))

const isIn = (site: Site, node: string) => site.nodes.some((n) => n.node === node)

/** Whether what is written beside a site would cover what is written here. */
function covers(site: Site, [x, y]: [number, number]): boolean {
  const [out, down] = [site.side * (x - site.at[0]), y - site.at[1]]
  return out > -30 && out < written && down > -18 && down < 48
}

/** All links between two regions, as one line. */
function Between(props: { a: Site; b: Site; sites: Site[]; mesh: Mesh; traffic: Map<string, number>; faint: boolean }) {
  const { a, b, sites, mesh, traffic, faint } = props
  const links = mesh.links.filter((l) => (isIn(a, l.from) && isIn(b, l.to)) || (isIn(b, l.from) && isIn(a, l.to)))
  if (!links.length) return null
  const { line, middle } = way(a, b)
  const bytes = links.reduce((sum, l) => sum + (traffic.get(linkName(l)) ?? 0), 0)
  const rtt = Math.min(...links.filter((l) => l.rttMs).map((l) => l.rttMs))
  const relays = [...new Set(links.flatMap((l) => /^through (.+)/.exec(l.path)?.[1] ?? []))]
  return (
    <g class={faint ? 'between faint' : 'between'}>
      <path class={relays.length ? 'link detour' : 'link'} d={line} stroke-width={1.5 + Math.min(4, Math.log10(1 + bytes / 1000))} />
      <path class="flow" d={line} />
      {isFinite(rtt) && !sites.some((s) => covers(s, middle)) && (
        <text x={middle[0]} y={middle[1] - 6}>
          {relays.length ? `${millis(rtt)}, ${say('detour through {}', relays.join(', '))}` : millis(rtt)}
        </text>
      )}
    </g>
  )
}

/** The moves of a message between regions, as lines by the names of the two. What came back goes the other way. */
const legs = (hops: Hop[], sites: Site[]) =>
  movesOf(hops).flatMap(({ from, to }): [string, string][] => {
    const [a, b] = [sites.find((s) => isIn(s, from)), sites.find((s) => isIn(s, to))]
    return a && b && a !== b ? [[[a.region, b.region].sort().join(), way(a, b).line]] : []
  })

/** A region: a dot for each node, how many groups are led there, and when a chosen message came or else what its users wait for. */
function Mark({ site, mesh, hops, regions }: { site: Site; mesh: Mesh; hops: Hop[]; regions: string[] }) {
  const [x, y] = site.at
  const leads = mesh.groups.filter((g) => isIn(site, g.leader)).length
  const came = hops.find((h) => isIn(site, h.node))
  const { readers, ack } = waitsIn(mesh, site.region)
  const around = site.nodes.length > 1 ? 9 : 0
  const text = { x: site.side * (around + 14), 'text-anchor': site.side > 0 ? 'start' : 'end' } as const
  return (
    <g class="site" transform={`translate(${x} ${y})`} style={{ '--own': colourOf(site.region, regions) }}>
      {leads > 0 && <circle class="halo" r={around + 11} />}
      {site.nodes.map((n, i) => {
        const angle = (2 * Math.PI * i) / site.nodes.length
        return (
          <circle key={n.node} class={n.load ? 'dot' : 'dot gone'} cx={around * Math.sin(angle)} cy={-around * Math.cos(angle)} r={around ? 4.5 : 6.5}>
            <title>{`${n.node}: ${say(n.state)}`}</title>
          </circle>
        )
      })}
      <text {...text} y="-4" class="name">
        {site.city}
      </text>
      <text {...text} y="11">
        {site.nodes.length > 1 ? count(site.nodes.length, 'node', 'nodes') : site.nodes[0]!.node}
        {leads > 0 && ` · ${say('leads {}', leads)}`}
      </text>
      {!hops.length && ack !== undefined && (
        <text {...text} y="26" class="waits">
          {say('readers {} · ack {}', estimate(readers), estimate(ack))}
        </text>
      )}
      {came && (
        <text {...text} y="26" class="came">
          {`+${((came.arrivedUs - hops[0]!.arrivedUs) / 1000).toFixed(1)} ms`}
        </text>
      )}
    </g>
  )
}

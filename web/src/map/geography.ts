import { type GeoPermissibleObjects, type GeoProjection, geoNaturalEarth1, geoPath } from 'd3-geo'
import land from './land.json'
import type { Node } from './mesh'

/**
 * The land of Natural Earth (naturalearthdata.com, 1:110m, public domain) without Antarctica, simplified to a fifth
 * of a degree. Each ring is a list of steps in tenths of a degree, the first one from 0, 0.
 */
const outline: GeoPermissibleObjects = {
  type: 'MultiPolygon',
  coordinates: land.map((rings) =>
    rings.map((steps) => {
      let [x, y] = [0, 0]
      const ring: [number, number][] = []
      for (let i = 0; i < steps.length; i += 2) ring.push([(x += steps[i]!) / 10, (y += steps[i + 1]!) / 10])
      return [...ring, ring[0]!]
    }),
  ),
}

type Point = [x: number, y: number]

/** A region on the map, with its nodes. */
export interface Site {
  region: string
  city: string
  nodes: Node[]
  at: Point
  /** On which side its name stands: 1 = right. */
  side: 1 | -1
}

export interface Geography {
  land: string
  sites: Site[]
}

/** A curve between two sites that stays on the map, as the shortest way does not, and the middle of it. */
export function way(a: Site, b: Site): { line: string; middle: Point } {
  const [[x1, y1], [x2, y2]] = [a.at, b.at]
  const [x, y] = [(x1 + x2) / 2, (y1 + y2) / 2 - 0.3 * Math.abs(x2 - x1) - 0.1 * Math.abs(y2 - y1)]
  return { line: `M${x1} ${y1}Q${x} ${y} ${x2} ${y2}`, middle: [(x1 + x2) / 4 + x / 2, (y1 + y2) / 4 + y / 2] }
}

/** closest is how far the map may zoom in on a mesh that is small, of how much the world takes. */
const closest = 5

/** margin is for what stands beside the places at the edge. */
const margin = 44

/** written is how wide that is. */
export const written = 190

/** Lays a mesh out on a map of a size. Regions without a place stand in a circle at the lower left, in the ocean. */
export function layOut(nodes: Node[], width: number, height: number): Geography {
  const regions = [...new Set(nodes.map((n) => n.region))].sort()
  const known = regions.flatMap((region) => nodes.find((n) => n.region === region && n.place)?.place ?? [])
  const projection = view(
    known.map((p) => [p.lon, p.lat]),
    width,
    height,
  )
  const lost = regions.filter((region) => !nodes.some((n) => n.region === region && n.place))
  const around = Math.min(width, height) / 7
  const sites = regions.map((region): Site => {
    const here = nodes.filter((n) => n.region === region)
    const place = here.find((n) => n.place)?.place
    if (place) return { region, city: place.city, nodes: here, at: projection([place.lon, place.lat])!, side: 1 }
    const angle = (2 * Math.PI * lost.indexOf(region)) / lost.length
    const r = lost.length > 1 ? around : 0
    return { region, city: region, nodes: here, at: [margin + around + r * Math.sin(angle), height - margin - around - r * Math.cos(angle)], side: 1 }
  })
  for (const site of sites) {
    const [x, y] = site.at
    const inTheWay = sites.some(({ at }) => at[0] > x && at[0] < x + written && Math.abs(at[1] - y) < 45)
    if (x > width - written || (inTheWay && x > written)) site.side = -1
  }
  return { land: geoPath(projection)(outline) ?? '', sites }
}

/** The whole world, or the part of it where the places are. */
function view(places: [number, number][], width: number, height: number): GeoProjection {
  const size: [number, number] = [width, height]
  const world = geoNaturalEarth1().fitSize(size, outline)
  const at = places.map((place) => world(place)!)
  const [left, top, right, bottom] = [
    Math.min(...at.map(([x]) => x)),
    Math.min(...at.map(([, y]) => y)),
    Math.max(...at.map(([x]) => x)),
    Math.max(...at.map(([, y]) => y)),
  ]
  const zoom = Math.min(closest, (width - 2 * margin) / (right - left), (height - 2 * margin) / (bottom - top))
  if (!places.length || zoom < 1.2) return world
  const [x, y] = world.translate()
  return world.scale(world.scale() * zoom).translate([width / 2 + (x - (left + right) / 2) * zoom, height / 2 + (y - (top + bottom) / 2) * zoom])
}

const colours = ['#3d7bf5', '#e8912d', '#1fa971', '#d4538f', '#8a63e8', '#12a5bd', '#db5246', '#86a51e']

/** Each region has a colour, on the map and in the charts. */
export const colourOf = (region: string, regions: string[]) => colours[regions.indexOf(region) % colours.length]!

import { fold, matchesName } from './names.js'

/** The most rooms that one `in:` stands for. */
const maxRooms = 8

const phraseOrFilter = /(?<!\S)(-?)(from|mentions|in):([@#]?)(?:["“„]([^"”“]*)["”“]|([^\s"“„]+)(?!\S))|["“„][^"”“]*["”“]/giu

/**
 * Rewrites a query so that its filters take what the page shows. Nodes know users' names, which need an `@`, but take
 * rooms only by ID. `rooms` has the name of each.
 */
export function resolveFilters(query: string, rooms: ReadonlyMap<string, string>): string {
  return query.replace(phraseOrFilter, (whole, minus: string, filter?: string, sign?: string, quoted?: string, word?: string) => {
    const value = quoted ?? word
    if (!filter || !value) return whole
    if (filter.toLowerCase() !== 'in') return sign || word?.toLowerCase() === 'me' ? whole : whole.replace(':', ':@')
    if (rooms.has(sign + value)) return whole
    const matching = [...rooms].filter(([room, name]) => room === value || matchesName(name, value))
    const exact = matching.filter(([room, name]) => room === value || fold(name) === fold(value))
    const meant = (exact.length ? exact : matching).slice(0, maxRooms)
    return meant.map(([room]) => `${minus}in:${JSON.stringify(room)}`).join(' ') || whole
  })
}

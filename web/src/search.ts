import { signal } from '@preact/signals'
import type { Client } from '@starling-im/client'
import { type Hit as FoundMessage, type TextPart, searchPage, splitHighlights } from '@starling-im/client/search'
import type { Hit, Search, SearchState } from './chat'
import { printable } from './core'

const pageHits = 20
/** A request can end without hits. After this many of them, the user decides whether to search further. */
const maxEmptyPages = 10
/** How many characters an excerpt has before its first match, and in total. */
const excerptLead = 40
const excerptLength = 240

const idle: SearchState = { hits: [], status: 'idle', more: false, incomplete: false }

/** One search box: its latest query replaces the earlier ones. */
export class MeshSearch implements Search {
  readonly state = signal(idle)
  #request = { query: '', room: '', cursor: '', stop: new AbortController() }

  constructor(private readonly client: Client) {}

  async start(query: string, room = '') {
    this.#request.stop.abort()
    this.#request = { query: query.trim(), room, cursor: '', stop: new AbortController() }
    this.state.value = idle
    if (this.#request.query) await this.more()
  }

  async more() {
    const request = this.#request
    const { query, room, stop } = request
    const update = (change: Partial<SearchState>) => stop.signal.aborted || (this.state.value = { ...this.state.peek(), ...change })
    if (this.state.peek().status === 'searching') return
    update({ status: 'searching', problem: undefined })
    try {
      for (let pages = 0; pages < maxEmptyPages; pages++) {
        const page = await searchPage(this.client, query, { room, cursor: request.cursor, limit: pageHits, signal: stop.signal })
        const { hits, incomplete } = this.state.peek()
        request.cursor = page.cursor
        update({ hits: [...hits, ...page.hits.map(hitOf)], more: !!page.cursor, incomplete: incomplete || page.incomplete })
        if (page.hits.length || !page.cursor) break
      }
      update({ status: 'done' })
    } catch (e) {
      update({ status: 'done', problem: (e as Error).message })
    }
  }
}

function hitOf(hit: FoundMessage): Hit {
  const { room, seq, thread, user, time } = hit.event
  const shown = [hit, ...hit.attachments].find((field) => field.highlights.length) ?? (hit.text ? hit : (hit.attachments[0] ?? hit))
  return { room, seq, thread, user, at: time.getTime(), parts: excerpt(splitHighlights(shown)) }
}

/** Shortens a text so that its first match is near the start. */
function excerpt(parts: TextPart[]): TextPart[] {
  const short: TextPart[] = []
  let left = excerptLength
  for (const [i, { text, match }] of parts.entries()) {
    let characters = [...text]
    if (i === 0 && !match && parts.length > 1 && characters.length > excerptLead) {
      const lead = characters.slice(-excerptLead)
      characters = ['…', ...lead.slice(lead.indexOf(' ') + 1)]
    }
    short.push({ text: printable(characters.slice(0, left).join('')) + (characters.length > left ? '…' : ''), match })
    if ((left -= characters.length) < 0) break
  }
  return short
}

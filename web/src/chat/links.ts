// A link to a message is the page's address with ?room=ROOM&seq=N, and &thread=ROOT for a reply in a thread.
import type { ChatLocation } from '@starling-im/react'

/** Returns the query string for a room or a message, or '' for the conversation list. */
export function queryOf({ room, seq, thread }: ChatLocation): string {
  if (!room) return ''
  return `?room=${encodeURIComponent(room)}${seq ? `&seq=${seq}` : ''}${thread ? `&thread=${thread}` : ''}`
}

/** Reads a query string. A link with a damaged position still opens its room. */
export function locationOf(query: string): ChatLocation {
  const params = new URLSearchParams(query)
  const position = (name: string) => (/^[1-9]\d{0,14}$/.test(params.get(name) ?? '') ? Number(params.get(name)) : undefined)
  return { room: params.get('room') ?? '', seq: position('seq'), thread: position('thread') }
}

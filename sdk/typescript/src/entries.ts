import type { Conversation, RoomEvent } from './starling.js'

/** Returns the events' entries, the latest first. A scheduled message only names its room. */
export const entriesOf = (events: RoomEvent[]): Conversation[] => events.flatMap(({ kind, conversation }) => (kind !== 'later' && conversation?.room ? conversation : [])).reverse()

/** The entry of an unreachable room may lack the text of a preview that the client has. */
export const keepPreview = (entry: Conversation, old?: Conversation): Conversation => (entry.stale && old?.last?.seq && old.last.seq === entry.last?.seq ? { ...entry, last: old.last } : entry)

import { AckLevel, Access as WireAccess, Kind as WireKind, Role as WireRole, State as WireState, StreamState as WireStreamState } from './gen/im_pb.js'

/** The kind of an event. See docs/reference/protocol.md. */
export type Kind = Name<typeof WireKind>
/** A user's role in a room. A higher role has all permissions of the lower ones. */
export type Role = Name<typeof WireRole>
/** The type of a room, which sets its default permissions. */
export type Access = Name<typeof WireAccess>
/** A user's presence. */
export type State = Name<typeof WireState>
/** The durability of a message: stored on the connected node, on a quorum of the room's replicas, or also in a second region. */
export type Level = Name<typeof AckLevel>
/** Whether a streamed message is still being written, and why it ended. */
export type StreamState = Name<typeof WireStreamState>
/** Who can see a user's presence: all users of the app, those who share a room with the user, or nobody. */
export type Visibility = 'everyone' | 'rooms' | 'nobody'

type Name<Values> = Exclude<Lowercase<keyof Values & string>, 'unspecified'>

/** Maps the values of an enum of the schema to their names in lower case, and back. */
function names<Values extends object>(values: Values) {
  const of = new Map<number, Name<Values>>()
  const value = new Map<string, number>()
  for (const [key, n] of Object.entries(values)) {
    if (typeof n !== 'number' || n === 0) continue
    of.set(n, key.toLowerCase() as Name<Values>)
    value.set(key.toLowerCase(), n)
  }
  return {
    /** The name; undefined for none, and for those of later releases. */
    of: (n: number) => of.get(n),
    /** The value; 0 for none. */
    value: (name: Name<Values> | undefined) => value.get(name ?? '') ?? 0,
  }
}

export const kinds = names(WireKind)
export const roles = names(WireRole)
export const accesses = names(WireAccess)
export const states = names(WireState)
export const levels = names(AckLevel)
export const streamStates = names(WireStreamState)

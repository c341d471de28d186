// Package directory holds a cluster's metadata: its apps, nodes and Raft groups, and the rules that
// map rooms to groups.
//
// It is a pure state machine. Its log is [SystemRoom] in group 0, where each event holds one
// [Change] as a JSON document. Every node subscribes to that room and applies the changes to its
// own [State]. Reads are therefore local, and a partitioned node continues with its last state.
//
// # Guarantees
//
//   - A State is immutable; [State.Apply] returns a new one. Nodes that have applied the same
//     changes have equal states.
//   - [State.Locate] is a pure function of the room ID and the State. Creating a room does not
//     write to the directory.
//   - A document in the format of a later release is refused with newer_format, and never partly
//     read. "Since format N" marks the oldest document format that has a field.
//
// # Placement
//
// A change to home regions, rules, groups or exceptions starts a new placement version. It does not
// move existing rooms, so the directory keeps the earlier versions until Change.Settle discards
// them, and [State.Places] lists the groups to search. A rule may name a [Class], which restricts
// its rooms to the groups with that replication policy.
//
// # Terms
//
// Some exported names differ from the standard terms:
//
//	Class       replication and residency policy
//	Earlier     superseded placement rules
//	Exception   placement override for one room
//	Expelled    session revocation
//	Home        home region
//	Leave       decommission a node
//	Root        the directory's group, group 0
//	Sealed      encrypted at rest
//	Settle      finalize a placement change
package directory

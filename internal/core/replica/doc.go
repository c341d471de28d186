// Package replica manages the Raft replicas on this node. It applies each
// group's log to its rooms, hands the resulting events to subscribers and
// observers, tracks which node leads each group, and holds the content keys.
//
// If an app has content keys, no plain text reaches a disk, even from pending.Queue. The router
// encrypts a command once, with [Keys.Encrypt]. A [Decrypter] decrypts events for subscribers,
// history, webhooks and inboxes (docs/adr/0020-encryption-at-rest.md).
//
// A leader with distant voters shows a message to the subscribers who ask for that as it hands the
// message to Raft. It runs the room's rules on the applied state, and makes no such early copy while an
// uncommitted command, or one with an unknown outcome, could change their answer
// (docs/adr/0075-early-delivery.md).
package replica

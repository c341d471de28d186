// Package retention removes stored data: it expires old messages, removes deleted rooms
// and apps, erases users, and purges what was removed from the disk. It also re-encrypts
// stored events after a key change.
//
// Data leaves in two stages. A group's leader first proposes commands that remove it from
// the replicated state. It then remains in Raft logs and table files until a scrub
// rewrites them on each replica.
package retention

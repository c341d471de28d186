// Package consensus runs many small Raft groups on one store, using hashicorp/raft and Pebble.
//
// A [Host] runs one node's replicas. It keeps the logs, votes and data of all groups in one
// database, so groups share a write-ahead log and its fsyncs. It sends to each peer over one
// ordered stream, on which the heartbeats of all groups are batched. DESIGN.md in this folder gives
// the reasons for the design.
//
// # Guarantees
//
//   - A command is acknowledged only after a quorum has synced it.
//   - Every replica applies the same entries in the same order, each once.
//   - Commands take effect in the order in which they were proposed, or not at all.
//   - A storage error stops the Host: it accepts, acknowledges and sends nothing more.
//   - A data folder in a newer format is rejected.
//   - All queues are bounded, and a closed Host leaves no goroutine running.
//
// # Writes and reads
//
// [Host.Propose] queues a command, and queued commands are batched into one Raft entry. The leader
// replicates the entry while it syncs it, and notifies followers of the commit at once. Each
// replica's [Machine] applies the entry to a write buffer, which is flushed to the store later.
// [Host.Read] reads the local replica; after [Host.Barrier], that read is linearizable.
//
// With three distant voters, the leader syncs first, and a follower commits an entry by storing it.
// So a follower may apply an entry before its leader does. A distant leader also holds a lease, which
// [Host.EarlyTerm] reports.
//
// # Membership and failover
//
// Replicas are added, promoted, demoted and removed one at a time (see [Host.AddLearner]). A change
// is rejected if it would leave no reachable quorum, or was planned on an older membership. A
// replica without a leader asks other nodes whether it was removed, and reports that in [Status],
// so that the caller can delete it with [Host.Drop].
//
// After Config.Heartbeat without contact from the leader, followers campaign in turn. A leader
// whose disk stalls gives up leadership within 3 s.
//
// # Data loss and quorum loss
//
// A disk can lose acknowledged writes: its newest records are damaged, or it is replaced by an old
// copy or an empty disk. The replica detects this, reports it in Status, and does not vote until it
// has caught up. DESIGN.md lists the cases that are not detected.
//
// If a quorum is lost, an operator lets one replica continue with [Host.Recover]. That starts a new
// epoch. Every Raft message carries its epoch, which excludes the old voters.
//
// # Names in the API
//
//   - Doubt, Doubtful: possible data loss on a replica.
//   - Tip: the durable write watermark, which such a replica must catch up to.
//   - Outlived: superseded by a forced recovery.
//   - Heard, Unheard: last contact; no recent contact.
//   - Note, Keep: a node-local record; persist such records.
//   - Hold: a long-running read. Held: the groups stored on this node.
//   - Scrub: purge deleted data from the disk; not an integrity check.
package consensus

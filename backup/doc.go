// Package backup creates, verifies and restores backups of a cluster's rooms. Backups are
// stored in an archive: a folder, or a bucket of an object store.
//
// A backup holds each room's events, as the cluster stores them, and the resulting room state.
// It does not refer to groups, nodes or Raft logs, so it can be restored into a cluster with
// a different topology or a later release.
//
// # Guarantees
//
//   - All rooms of a group are captured at one instant, with every event that was acknowledged
//     before Create began. Manifest.Lacks names the exceptions, such as a group without a leader.
//   - Every object is checked against its hash when read. Every verified or restored event is
//     checked against the earlier events of its room, from which its msg_id is derived.
//   - Restore overwrites nothing, and resumes an interrupted restore. It lists the keys and settings
//     that it does not restore, and revives no key whose deletion the cluster or the archive records.
//   - A backup never mixes the rooms of two apps that had the same name.
//
// # Format
//
// An archive has three kinds of immutable objects:
//
//   - objects/HASH: [wire.Parts] frames or the apps' settings, compressed, and encrypted if
//     there is a key. HASH is the SHA-256 of the stored bytes.
//   - files/HASH: the content and the catalog of attachments (see [Files]), stored likewise.
//   - backups/NAME.HASH.json: a [Manifest]. It is written last, so an interrupted backup is
//     never listed.
//
// Backups are incremental. Each adds a [Layer] with the events that the previous backup lacked.
// A manifest lists all its layers, including the inherited ones, and depends on no other manifest.
//
// # Creating and restoring
//
// [Archive.Create] starts from each room's last seq in the previous backup. It reads a snapshot
// of the room states from each group's leader, and then the missing events.
//
// [Archive.Restore] replays each room with [room.State.Next], and removes the messages of users
// who were erased after the backup, unless a legal hold has kept them. The cluster imports the room
// as in a room migration, and rejects it unless the members, receipts, IDs and digest match.
//
// # Names
//
//   - Mesh: the cluster.
//   - Copy, Adopt: snapshot export, import.
//   - Harm: a damage report.
//   - Keep: prune old backups.
//   - ErrBarred, ErrUnbound: data residency errors.
package backup

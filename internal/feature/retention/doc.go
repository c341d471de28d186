// Package retention removes stored data: it expires old messages, removes deleted rooms
// and apps, erases users, and purges what was removed from the disk. It also re-encrypts
// stored events after a key change.
//
// Data leaves in two stages. A group's leader first proposes commands that remove it from
// the replicated state. It then remains in Raft logs and table files until a scrub
// rewrites them on each replica.
//
// Service.runExpiry removes expired messages and the remains of deleted rooms, an eraser removes a
// user's data (room.Erasing), and Service.runScrubs purges it from disk. forgetJobs continues an
// erasure after the API call that asked for it. "edge-node apps seal" re-encrypts events with the
// newest key (room.Resealed).
//
// From feature level 4, Service.finishErasures completes an erasure after a cut, a crash or a restore,
// and Service.runSiteSends erases what the user sent at a site that did not know of it. From level 7,
// an erasure reaches to the end of a cut in the groups that served during it; see reach.go.
//
// Copies follow their source: Service.redactCopies removes them from reports and bots' answers, and
// Service.checkPending stops the pending sends of erased users. docs/guide/erasure.md lists what remains.
//
// From feature level 3, Service.runAppPurges removes deleted apps without a caller
// (docs/adr/0037-app-identity.md).
//
// The subpackage erase runs the steps that erase a user or an app across the cluster.
package retention

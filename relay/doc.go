// Package relay serves the sessions of clients and other nodes, and delivers
// room events and transient signals to subscribers.
//
// A subscriber receives every event after its position, in order and once, or
// an error. Memory per session is bounded, and a slow subscriber does not delay
// others. DESIGN.md in this folder gives the reasons for the design.
//
// # Events
//
// A [Hub] gets events from a [Feed]. For each room with subscribers it keeps a
// topic: a bounded tail of encoded events that all subscribers share. A
// subscription is a cursor into that tail, so there is no queue per client. A
// cursor that falls off the tail continues from history. A few workers write for
// all sessions, and a stalled peer blocks none of them (see [Sender]).
//
// [Backend.Admit] checks read access when a subscription starts. An event that
// may change that access ends the subscription, so that the client subscribes,
// and is checked, again.
//
// A subscriber can ask for early copies, which show a message before its commit
// ([Hub.AddEarly]). They travel with the events, and only to a cursor that has
// passed all of them, so they need no access check of their own.
//
// # Sends
//
// A [Session] authorizes each frame. A send must then pass the session's
// [Limits], the app's quota ([Account]) and the node's limits ([Admission])
// before the [Backend] gets it. After a retryable failure, the session also
// rejects the sends queued behind it for that room, which keeps their order.
// Local subscribers can ask to see sends that the node has accepted but not yet
// committed ([Backend.Watch]).
//
// # Signals
//
// Typing, subscriber counts, presence and ephemeral messages bypass the log and
// may be dropped. For each active room and user, [Signals] keeps one state per
// node. It batches ephemeral messages and counts any overflow. The nodes form a
// tree ([SignalsConfig.Parent]), and at most every 250 ms each sends its changes
// to its parent, its children and its clients. For a user, the root reads the
// visibility settings from the user's inbox and stores the last-seen time there.
//
// # Terms in exported names
//
//   - Follow, follower: subscribe, subscriber
//   - Admission: admission control for sends
//   - Asks: requests other than sends
//   - Duty: relay role
//   - Guarded, Barred: access-controlled, access denied
//   - Moment: failure generation
//   - Spread: confirm cross-region replication
//   - Copy, Adopt: export a snapshot, import it
//   - live: ephemeral messages
package relay

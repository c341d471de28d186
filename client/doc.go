// Package client is the Go SDK of Starling. It sends messages to rooms and
// subscribes to them, over QUIC, or over WebSocket where UDP is blocked.
//
// Start with [Dial]. [Client.Room] has the everyday operations, such as [Room.Send],
// [Room.Subscribe] and [Room.History]. A room is an ordered log of events, and an
// event's seq is its position in that log, starting at 1.
//
// # Guarantees
//
//   - A send has one of three outcomes. An [Ack] means, by default, that the message is
//     on the disks of a quorum. [*Rejected] means that it never takes effect. After
//     [*Unknown], the caller may send it again with the same ID, which creates no duplicate.
//   - Sends of one client to one room take effect in the order in which they were made.
//   - A [Subscription] yields every event after its start position once and in order,
//     across lost connections and failed nodes, or ends with an error.
//   - A subscription that is not read delays neither other subscriptions nor sends.
//   - The client refreshes its token before it expires, without a reconnect.
//
// # Reconnecting
//
// The client keeps a queue of unacknowledged sends per room. When a stateless reset or
// an unanswered ping reveals a dead node, it connects again with the session's resume
// token, and resends each queue in order with the same IDs. Subscriptions continue from
// their last seq and fill any gap from the room's history.
//
// [Config.Storage] keeps unacknowledged sends across restarts, and [Client.Suspend]
// closes the connection while an app is in the background. A [Session] is the layer
// below the client: one connection, without reconnecting. Nodes use it between themselves.
//
// # Streamed messages
//
// [Client.OpenStream] writes a message whose text grows while others read it with
// [Follow.ReadStream].
//
// # Names
//
// Some names come from the protocol and have a standard name beside them. Both are supported:
//
//   - [Follow] is a [Subscription].
//   - [Fold] is a [MessageState], [Glimpse] a [MessagePreview] and [Reader] a [ReadReceipt].
//   - [Line] is an [EphemeralMessage], and [Client.SayLive] is [Client.SendEphemeral].
//   - [Client.Said] is [Client.Event], and [Client.Present] is [Client.SetPresence].
//   - [Later] builds a [ScheduledMessage], and [Marking] a [ConversationUpdate].
//   - [KindRecall] is [KindDeleteMessage], and [KindAppoint] is [KindSetRole].
package client

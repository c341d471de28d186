// Package hook calls an app's backend over HTTP. Webhooks notify the backend of room events.
// Pre-send (before_send) hooks let it accept, reject or rewrite a message before it is committed.
//
// # Guarantees
//
//   - Each webhook receives each event that it subscribes to at least once, in order within a room.
//   - A sender's messages keep their order during pre-send checks, and each check has a deadline.
//   - An endpoint that hangs, fails or sends oversized responses delays only its own deliveries
//     and the messages that wait for its decision.
//   - No endpoint can make a node connect to a private network that the operator has not allowed.
//
// # Message flow
//
// Before a command is proposed, the node applies the app's word filters and pre-send hooks
// ([Asker]), and keeps each sender's order meanwhile. The node marks commands that a webhook
// subscribes to, so that the room's group records a replicated backlog ([room.Owed]). On the
// group's leader, a [Courier] delivers the backlog room by room, at each endpoint's own pace, and
// checkpoints a cursor for each room and webhook. A [Caller] signs each request and checks its
// destination address.
//
// # Names
//
//   - Courier: webhook dispatcher.
//   - Asker: pre-send hook client.
//   - Lane: the ordered queue of one sender in one room.
//   - Owing: having a backlog of undelivered events.
//   - Keep, Kept: checkpoint.
//   - News, Turned: notice of a new event, notice of a room's relocation.
//   - Away: offline.
package hook

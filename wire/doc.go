// Package wire defines the protocol of clients and nodes: the protobuf schema,
// framing, compression, limits and error codes. docs/reference/protocol.md
// describes its behavior.
//
// # Framing
//
// A frame is a six-byte header (version, flags and payload length) followed by a
// [Frame] or a [RaftMessage]. [AppendMessage] writes one, [Packer] also compresses it
// for another node, and [Reader] reads both forms. Decoding allocates only within
// named limits. A malformed frame, or one with a newer version, yields an [*Error].
//
// # JSON
//
// Clients without an SDK can exchange frames as JSON; see [DecodeJSON] and [Texts].
// Fields have their schema names, and are omitted if zero, false or empty. Integers are
// JSON numbers, and those from nodes stay below 2^53. Bytes are base64. Enum values are
// short: "message", not "KIND_MESSAGE".
//
// # Names
//
// These names are fixed by the protocol:
//
//   - [Follow]: a subscription request.
//   - [Fold]: a message's current state, after edits and reactions.
//   - [Glimpse]: the preview of a room's last message.
//   - [Line], [Talk]: an ephemeral message, and a batch of them.
//   - [Share]: one node's presence and typing state.
//   - [Copy], [Part]: a snapshot export, and a segment of a room's history.
//   - [NodeLife]: a node's incarnation.
//   - [Beat]: a Raft heartbeat.
package wire

package room

import "fmt"

// StreamState says whether a streamed message is still being written, and why it ended. The
// numbers are those of the protocol.
type StreamState uint8

// The states of a streamed message.
const (
	StreamOpen StreamState = 1 + iota
	StreamDone
	StreamCancelled
	StreamFailed
	StreamTooLong
)

var streamStateNames = [...]string{StreamOpen: "open", StreamDone: "done", StreamCancelled: "cancelled", StreamFailed: "failed", StreamTooLong: "too_long"}

// String returns the state's name in lower case.
func (s StreamState) String() string {
	if s == 0 || s > StreamTooLong {
		return fmt.Sprintf("state(%d)", uint8(s))
	}
	return streamStateNames[s]
}

// Limits of streamed messages.
const (
	// StreamExtraBytes limits Stream.Reasoning and Stream.Data, each.
	StreamExtraBytes = 8 << 10
	// MaxStreamAttempts limits how often one message is written from its start.
	MaxStreamAttempts = 16
)

// Stream is the stored state of a streamed message. A Message without content opens the stream,
// and an Edit with a state other than StreamOpen ends it with the whole text. The text in between
// never reaches the room.
type Stream struct {
	State StreamState
	// Attempt counts restarts from 0. Edits of another attempt are refused.
	Attempt uint32
	// Restart makes an Edit start the next attempt. Without it, an open Edit only replaces Data.
	Restart bool
	// Reasoning is a model's reasoning. Only the end has it.
	Reasoning string
	// Data is a JSON object with a bot's sources, tool calls and error. It needs the rank Owner.
	Data string
	// InputTokens and OutputTokens are the usage that the writer reports.
	InputTokens, OutputTokens uint32
}

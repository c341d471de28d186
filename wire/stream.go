package wire

import (
	"time"

	"github.com/starling-im/starling/room"
)

// Timing and limits of streamed messages.
const (
	// DeltaInterval is the shortest time between two Delta frames of one read.
	DeltaInterval = 40 * time.Millisecond
	// StreamIdleTimeout is the time without an Append after which a streamed message ends as failed.
	StreamIdleTimeout = time.Minute
	// MaxStreamDuration is the age at which a streamed message ends as too long.
	MaxStreamDuration = time.Hour
)

// StreamOf converts a stream's state for the protocol. It returns nil for nil.
func StreamOf(s *room.Stream) *StreamInfo {
	if s == nil {
		return nil
	}
	return &StreamInfo{
		State: StreamState(s.State), Attempt: s.Attempt, Restart: s.Restart, Reasoning: s.Reasoning, Data: s.Data,
		InputTokens: s.InputTokens, OutputTokens: s.OutputTokens,
	}
}

// Room converts x to a [room.Stream]. It is the inverse of [StreamOf].
func (x *StreamInfo) Room() *room.Stream {
	if x == nil {
		return nil
	}
	return &room.Stream{
		State: room.StreamState(min(uint32(x.State), 255)), Attempt: x.Attempt, Restart: x.Restart, Reasoning: x.Reasoning, Data: x.Data,
		InputTokens: x.InputTokens, OutputTokens: x.OutputTokens,
	}
}

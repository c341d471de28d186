package room

import (
	"encoding/binary"
	"fmt"
	"slices"
)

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
	// StreamBytes limits the total size of the content, Stream.Reasoning and Stream.Data.
	StreamBytes = 40 << 10
	// MaxStreamAttempts limits how often one message is written from its start.
	MaxStreamAttempts = 16
)

// Stream is the stored state of a streamed message. A Message without content opens the stream,
// and an Edit with a state other than StreamOpen ends it with the whole text. The text in between
// never reaches the room.
type Stream struct {
	State StreamState
	// Attempt counts restarts, from 0. An Edit that belongs to another attempt is refused.
	Attempt uint32
	// Restart makes an Edit start the next attempt. Without it, an open Edit only replaces Data.
	Restart bool
	// Reasoning is a model's reasoning. Only the Edit that ends the stream has it.
	Reasoning string
	// Data is a JSON object with a bot's sources, tool calls and error. It needs the rank Owner.
	Data string
	// InputTokens and OutputTokens are the usage that the writer reports.
	InputTokens, OutputTokens uint32
}

// IsOpen reports whether s is the state of a message that is still being written. s may be nil.
func (s *Stream) IsOpen() bool { return s != nil && s.State == StreamOpen }

// IsEnd reports whether s ends a streamed message. s may be nil.
func (s *Stream) IsEnd() bool { return s != nil && s.State > StreamOpen }

// stream returns d.Stream. d may be nil.
func (d *Detail) stream() *Stream {
	if d == nil {
		return nil
	}
	return d.Stream
}

// append appends the encoding of s: five uvarints and two strings.
func (s *Stream) append(dst []byte) []byte {
	restart := uint32(0)
	if s.Restart {
		restart = 1
	}
	for _, n := range [...]uint32{uint32(s.State), s.Attempt, restart, s.InputTokens, s.OutputTokens} {
		dst = binary.AppendUvarint(dst, uint64(n))
	}
	return appendString(appendString(dst, s.Reasoning), s.Data)
}

// decodeStream decodes what append made. decodeDetail detects damage by encoding the result again.
func decodeStream(b string) *Stream {
	s := scanner{rest: []byte(b)}
	return &Stream{
		State: StreamState(s.number()), Attempt: uint32(s.number()), Restart: s.number() == 1,
		InputTokens: uint32(s.number()), OutputTokens: uint32(s.number()), Reasoning: s.text(), Data: s.text(),
	}
}

// mapStreamTexts is mapTexts for a Detail with a Stream.
func (d *Detail) mapStreamTexts(fn func(text string) string) *Detail {
	detail, stream := *d, *d.Stream
	for _, text := range [...]*string{&stream.Reasoning, &stream.Data} {
		if *text != "" {
			*text = fn(*text)
		}
	}
	detail.Stream = &stream
	return &detail
}

// wellFormedStream holds the rules for c.Detail.Stream that every replica checks.
func (c *Command) wellFormedStream() *Refusal {
	s := c.Detail.Stream
	switch {
	case s.State == 0 || s.State > StreamTooLong:
		return refuse(CodeBadRequest, "invalid stream state %d: must be open, done, cancelled, failed or too_long", s.State)
	case c.Kind == Message && (!s.IsOpen() || s.Attempt != 0 || s.Restart):
		return refuse(CodeBadRequest, "a streamed message must start with the state open and attempt 0")
	case s.Restart && !s.IsOpen():
		return refuse(CodeBadRequest, "a restart must have the stream state open, not %v", s.State)
	case s.Attempt >= MaxStreamAttempts:
		return refuse(CodeTooMany, "a streamed message can have at most %d attempts", MaxStreamAttempts)
	case exceeds(s.Reasoning, StreamExtraBytes), exceeds(s.Data, StreamExtraBytes):
		return refuse(CodeTooLarge, "a stream's reasoning has %d bytes and its data %d; the limit for each is %d", len(s.Reasoning), len(s.Data), StreamExtraBytes)
	case !readable(s.Reasoning), !readable(s.Data):
		return refuse(CodeBadRequest, "a stream's reasoning and data must be valid UTF-8")
	case s.Data != "" && c.Rank < Owner:
		return refuse(CodeForbidden, "only a backend token can set the data of a streamed message")
	}
	return nil
}

// validateStream holds the rules that apply only to plain text, before it is encrypted.
func (c *Command) validateStream() *Refusal {
	s := c.Detail.stream()
	switch {
	case s == nil:
	case s.IsOpen() && c.Content+s.Reasoning != "":
		return refuse(CodeBadRequest, "an open streamed message must have no content or reasoning: append the text instead")
	case len(c.Content)+len(s.Reasoning)+len(s.Data) > StreamBytes:
		return refuse(CodeTooLarge, "content, reasoning and data have %d bytes together, the limit is %d", len(c.Content)+len(s.Reasoning)+len(s.Data), StreamBytes)
	}
	return nil
}

// continuesStream checks an Edit with a Stream against the message's current version. The attempt
// fences writers: a deposed leader's commands are still forwarded, so leadership alone does not.
func (me *actor) continuesStream(message *Event) *Refusal {
	if me.replay { // earlier versions may have lost their state with their text
		return nil
	}
	if message.User != me.User {
		return me.checkAuthor(message)
	}
	current, next := currentVersion(me.facts, message.Seq).Detail.stream(), me.Detail.Stream
	if !current.IsOpen() {
		return refuse(CodeConflict, "message %d is not an open stream: it has ended, or was never streamed", message.Seq)
	}
	want := current.Attempt
	if next.Restart {
		want++
	}
	if next.Attempt != want {
		return refuse(CodeConflict, "streamed message %d is at attempt %d, so this edit must have attempt %d, not %d", message.Seq, current.Attempt, want, next.Attempt)
	}
	return nil
}

// UsesStreams reports whether any of the events belongs to a streamed message. Releases without
// streams cannot import such events.
func UsesStreams(events []Event) bool {
	return slices.ContainsFunc(events, func(e Event) bool { return e.Detail.stream() != nil })
}

// streamReserve returns how many of a message's kept versions an edit must leave free. An open
// stream leaves one for its end, which must not displace a version under a legal hold.
func streamReserve(d *Detail) int {
	if d.Stream.IsOpen() {
		return 1
	}
	return 0
}

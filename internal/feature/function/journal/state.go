// Package journal stores the state of a room's functions in the room's companion
// (room.Companion), as a chain of records (docs/adr/0029-functions-commit-their-effects.md).
//
// A record's client_msg_id names the record that it was computed from. A room accepts each ID once,
// and remembers it for ever, so of two writers with the same base only one succeeds.
package journal

import (
	"encoding/json"
	"maps"
	"slices"
)

// Limits of one function in one room.
const (
	// MaxFailures limits the failed events that are stored with their errors. Further ones go into Ranges.
	MaxFailures = 100
	// MaxCalls and MaxCallBytes limit the remembered results of calls.
	MaxCalls, MaxCallBytes = 128, 128 << 10
)

// entryBytes estimates the size of an entry without its text.
const entryBytes = 64

// State is what a companion holds for one function. It is never changed in place.
type State struct {
	// Revision counts the changes, except those that only report sent messages.
	Revision uint64                     `json:"rev"`
	Values   map[string]json.RawMessage `json:"values,omitempty"`
	Cursor   Cursor                     `json:"cursor,omitzero"`
	// Ticks has the last due time of each schedule that has run, in Unix milliseconds.
	Ticks map[string]int64 `json:"ticks,omitempty"`
	// Outbox holds the committed messages that are not known to be sent, oldest first.
	Outbox   []Message `json:"outbox,omitempty"`
	Failures []Failure `json:"failures,omitempty"`
	Ranges   Ranges    `json:"ranges,omitempty"`
	Calls    []Call    `json:"calls,omitempty"`
	// Forgotten is the highest Marker of the calls that were dropped from Calls.
	Forgotten uint64 `json:"forgotten,omitzero"`
}

// Cursor is the last event of the room that a function has handled.
type Cursor struct {
	Seq uint64 `json:"seq"`
	TS  int64  `json:"ts"`
	// Left counts the users who follow in a merged join, each of whom has a run.
	Left int `json:"left,omitzero"`
}

// Done returns the last seq that has no run left.
func (c Cursor) Done() uint64 { return c.Seq - uint64(min(c.Left, 1)) }

// After reports whether c is further in the room than other, whatever their times.
func (c Cursor) After(other Cursor) bool {
	return c.Seq > other.Seq || c.Seq == other.Seq && c.Left < other.Left
}

// Covers reports whether an event is at or before the cursor. A room that was restored, or recovered
// with loss, uses seqs again; those events are later than the cursor, so it does not cover them.
func (c Cursor) Covers(event Cursor) bool { return !event.After(c) && event.TS <= c.TS }

// Message is a message that a function sends. ID is its client_msg_id.
type Message struct {
	ID       string   `json:"id"`
	Room     string   `json:"room"`
	Type     string   `json:"type,omitempty"`
	Content  string   `json:"content"`
	ReplyTo  uint64   `json:"reply_to,omitzero"`
	Thread   uint64   `json:"thread,omitzero"`
	Mentions []string `json:"mentions,omitempty"`
	Silent   bool     `json:"silent,omitzero"`
	Subject  string   `json:"subject,omitempty"`
	TTL      uint64   `json:"ttl,omitzero"` // in seconds; from feature level 3
}

// Failure refers to an event that was set aside.
type Failure struct {
	Event    Cursor `json:"event"`
	Version  uint32 `json:"version"`
	Export   string `json:"export"`
	Attempts int    `json:"attempts"`
	Error    string `json:"error"`
	TS       int64  `json:"ts"`
}

// Call is the result of a call that had effects.
type Call struct {
	ID     string          `json:"id"`
	Input  string          `json:"input"`  // a hash
	Marker uint64          `json:"marker"` // from Journal.MarkCall
	Output json.RawMessage `json:"output"`
	TS     int64           `json:"ts"`
}

// Change is the effects of some runs of one function.
type Change struct {
	Set    map[string]json.RawMessage `json:"set,omitempty"`
	Delete []string                   `json:"delete,omitempty"`
	Cursor Cursor                     `json:"cursor,omitzero"`
	Ticks  map[string]int64           `json:"ticks,omitempty"` // replaces all
	Send   []Message                  `json:"send,omitempty"`
	Sent   []string                   `json:"sent,omitempty"` // IDs that leave the outbox
	// Fail adds or replaces failures, and Resolve removes them, by seq.
	Fail    []Failure `json:"fail,omitempty"`
	Resolve []uint64  `json:"resolve,omitempty"`
	// AddRanges and RemoveRanges change State.Ranges.
	AddRanges    Ranges `json:"add_ranges,omitempty"`
	RemoveRanges Ranges `json:"remove_ranges,omitempty"`
	Call         *Call  `json:"call,omitempty"`
}

// HasEffects reports whether the change has more than Cursor and Sent, which need no record of their own.
func (c *Change) HasEffects() bool {
	failures := len(c.Fail) + len(c.Resolve) + len(c.AddRanges) + len(c.RemoveRanges)
	return len(c.Set)+len(c.Delete)+len(c.Ticks)+len(c.Send)+failures > 0 || c.Call != nil
}

// with returns the state after a change.
func (s State) with(c *Change) State {
	if c.HasEffects() || c.Cursor != (Cursor{}) {
		s.Revision++
	}
	if len(c.Set)+len(c.Delete) > 0 {
		values := make(map[string]json.RawMessage, len(s.Values)+len(c.Set))
		maps.Copy(values, s.Values)
		maps.Copy(values, c.Set)
		for _, key := range c.Delete {
			delete(values, key)
		}
		s.Values = values
	}
	if c.Cursor != (Cursor{}) {
		s.Cursor = c.Cursor
	}
	if len(c.Ticks) > 0 {
		s.Ticks = c.Ticks
	}
	s.Outbox = append(without(s.Outbox, func(m Message) bool { return slices.Contains(c.Sent, m.ID) }), c.Send...)
	if len(c.Fail)+len(c.Resolve) > 0 {
		s.Failures = append(without(s.Failures, func(old Failure) bool {
			return slices.Contains(c.Resolve, old.Event.Seq) || slices.ContainsFunc(c.Fail, func(f Failure) bool { return f.Event.Seq == old.Event.Seq })
		}), c.Fail...)
		s.Failures = s.Failures[max(0, len(s.Failures)-MaxFailures):] // only earlier releases write more
	}
	if len(c.AddRanges)+len(c.RemoveRanges) > 0 {
		s.Ranges = s.Ranges.Without(c.RemoveRanges...).With(c.AddRanges...)
	}
	if c.Call != nil {
		s.Calls = append(slices.Clone(s.Calls), *c.Call)
		for len(s.Calls) > MaxCalls || callBytes(s.Calls) > MaxCallBytes {
			s.forgetCall()
		}
	}
	return s
}

// without returns a copy of list that lacks the selected elements.
func without[T any](list []T, selected func(T) bool) []T {
	return slices.DeleteFunc(slices.Clone(list), selected)
}

func (s *State) forgetCall() {
	s.Forgotten, s.Calls = max(s.Forgotten, s.Calls[0].Marker), s.Calls[1:]
}

func callBytes(calls []Call) (n int) {
	for _, c := range calls {
		n += len(c.Output)
	}
	return n
}

// size estimates the bytes of a state in memory and in a snapshot.
func (s *State) size() int {
	n := callBytes(s.Calls) + entryBytes*(1+len(s.Ticks)+len(s.Values)+len(s.Outbox)+len(s.Failures)+2*len(s.Ranges)+len(s.Calls))
	for key, value := range s.Values {
		n += len(key) + len(value)
	}
	for _, m := range s.Outbox {
		n += len(m.Content)
	}
	for _, f := range s.Failures {
		n += len(f.Error)
	}
	return n
}

package cli

import (
	"encoding/json"
	"fmt"
	"io"

	"github.com/starling-im/starling/client"
)

// exportedStream is the JSON form of a streamed message's state, with the protocol's field names.
type exportedStream struct {
	State        string `json:"state"`
	Attempt      uint32 `json:"attempt,omitempty"`
	Restart      bool   `json:"restart,omitempty"`
	Reasoning    string `json:"reasoning,omitempty"`
	Data         any    `json:"data,omitempty"`
	InputTokens  int    `json:"input_tokens,omitempty"`
	OutputTokens int    `json:"output_tokens,omitempty"`
}

func exportStream(s *client.StreamInfo) *exportedStream {
	if s == nil {
		return nil
	}
	is := &exportedStream{
		State: s.State.String(), Attempt: s.Attempt, Restart: s.Restart, Reasoning: s.Reasoning,
		InputTokens: s.InputTokens, OutputTokens: s.OutputTokens,
	}
	if json.Valid([]byte(s.Data)) {
		is.Data = json.RawMessage(s.Data)
	}
	return is
}

// visibleFold returns a message's state without the edits that only wrote its stream.
func visibleFold(e client.Event) *client.Fold {
	if e.Fold == nil || e.StreamInfo() == nil {
		return e.Fold
	}
	f := *e.Fold
	if f.Versions = 0; !f.Gone && f.Pinned == 0 && len(f.Reactions) == 0 && f.Replies == 0 {
		return nil
	}
	return &f
}

// StreamNote returns what follows the text of a streamed message that is not complete.
func StreamNote(e client.Event) string {
	s := e.StreamInfo()
	switch {
	case s == nil || s.State == client.StreamDone || e.Removed || e.Fold != nil && e.Fold.Gone:
		return ""
	case s.State == client.StreamOpen && e.Kind == client.KindEdit:
		return ""
	}
	note := " (" + s.State.String() + ")"
	switch s.State {
	case client.StreamOpen:
		note = " (streaming)"
	case client.StreamTooLong:
		note = " (too long)"
	}
	if e.Content == "" && e.Kind == client.KindMessage {
		return note[1:] // the line already ends with a space
	}
	return note
}

// describeStreamEdit describes an edit that restarts, updates or ends a streamed message.
func describeStreamEdit(d *client.Detail, text string) string {
	switch {
	case d.Stream.Restart:
		return fmt.Sprintf("restarted message %d", d.Target)
	case d.Stream.State == client.StreamOpen:
		return fmt.Sprintf("updated the status of message %d", d.Target)
	}
	return fmt.Sprintf("ended message %d: %s", d.Target, text)
}

// FinishedStream returns the message that an edit ends, with its final text. ok is false for all
// other events.
func FinishedStream(e client.Event) (message client.Event, ok bool) {
	s := e.StreamInfo()
	if s == nil || e.Kind != client.KindEdit || s.State == client.StreamOpen {
		return e, false
	}
	e.Seq, e.Kind = e.Detail.Target, client.KindMessage
	return e, true
}

// FollowWriter is EventWriter for live events. As text, a streamed message is one line, written
// when it ends.
func (a *App) FollowWriter(w io.Writer) func(client.Event) error {
	write := a.EventWriter(w)
	if a.JSON {
		return write
	}
	return func(e client.Event) error {
		if s := e.StreamInfo(); s != nil && s.State == client.StreamOpen {
			return nil
		}
		e, _ = FinishedStream(e)
		return write(e)
	}
}

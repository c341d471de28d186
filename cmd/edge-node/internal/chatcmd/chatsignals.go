package chatcmd

import (
	"context"
	"errors"
	"fmt"
	"strings"

	tea "charm.land/bubbletea/v2"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
)

// newest returns a callback that keeps only the newest value in a channel of capacity one. It
// does not block.
func newest[T any](heard chan T) func(T) {
	return func(is T) {
		select {
		case <-heard:
		default:
		}
		heard <- is // there is no other sender
	}
}

// forwardSignals passes signals and queued messages to the screen until ctx ends.
func forwardSignals(ctx context.Context, p *tea.Program, heard <-chan client.Signals, kept <-chan []client.Event, lines <-chan client.Live) {
	for {
		select {
		case is := <-heard:
			p.Send(signalsMsg(is))
		case all := <-kept:
			p.Send(keptMsg(all))
		case is := <-lines:
			p.Send(liveMsg(is))
		case <-ctx.Done():
			return
		}
	}
}

// signal updates the typing indicator. Slash commands do not count as typing.
func (s *screen) signal() {
	text := s.input.Value()
	switch {
	case text == "":
		s.rests()
	case !strings.HasPrefix(text, "/") || strings.HasPrefix(text, "/me "):
		s.types()
	}
}

// maxTypingNames limits the names in “alice and bob are typing”.
const maxTypingNames = 2

// signalsText returns the status line text about other users in the room.
func signalsText(is client.Signals) (text string) {
	if is.Unheard {
		return "  " + liveUnavailable
	}
	if is.Users > 1 {
		text = fmt.Sprintf("  %d here", is.Users)
	}
	names := is.Typing[:min(len(is.Typing), maxTypingNames)]
	shown := make([]string, len(names))
	for i, name := range names {
		shown[i] = cli.Printable(name)
	}
	if more := len(is.Typing) - len(names) + is.Others; more > 0 {
		shown = append(shown, cli.Plural(more, "other"))
	}
	switch n := len(shown); n {
	case 0:
		return text
	case 1:
		verb := "is"
		if len(names) == 0 && is.Others > 1 {
			verb = "are"
		}
		return fmt.Sprintf("%s  %s %s typing", text, shown[0], verb)
	default:
		return fmt.Sprintf("%s  %s and %s are typing", text, strings.Join(shown[:n-1], ", "), shown[n-1])
	}
}

// chatRenewed is shown after a room was recovered with data loss or restored from a backup.
const chatRenewed = "The room was recovered or restored, so recent messages may be lost. Current history:"

// forwardEvents passes events to the screen, and subscribes again when the room's epoch changes.
func forwardEvents(ctx context.Context, p *tea.Program, follow *client.Follow, again func(from uint64) (*client.Follow, error)) {
	defer func() { follow.Close() }()
	growing := make(chan struct{}, maxGrowing)
	for {
		events, err := follow.NextBatch(ctx, printBatch)
		changed := (*client.EpochChanged)(nil)
		if errors.As(err, &changed) { // the messages on the screen may have been lost
			p.Send(renewedMsg{})
			var next *client.Follow
			if next, err = again(changed.Head - min(changed.Head, chatHistory)); err == nil {
				follow = next
				continue
			}
		}
		if err != nil {
			p.Send(endedMsg{err})
			return
		}
		p.Send(saidMsg(events))
		forwardStreams(ctx, p.Send, follow, events, growing)
	}
}

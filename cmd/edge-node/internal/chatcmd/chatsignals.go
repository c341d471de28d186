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

// newest keeps the newest of what is heard for who takes it from the channel, which holds
// one. It does not block.
func newest[T any](heard chan T) func(T) {
	return func(is T) {
		select {
		case <-heard:
		default:
		}
		heard <- is // nobody else puts anything there
	}
}

// tell tells the screen of what is heard until ctx ends.
func tell(ctx context.Context, p *tea.Program, heard <-chan client.Signals, kept <-chan []client.Event, lines <-chan client.Live) {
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

// signal says whether the user types; commands are not for others.
func (s *screen) signal() {
	text := s.input.Value()
	switch {
	case text == "":
		s.rests()
	case !strings.HasPrefix(text, "/") || strings.HasPrefix(text, "/me "):
		s.types()
	}
}

// typingShown bounds the names in “alice and bob are typing”.
const typingShown = 2

// also is what the status line says of others in the room.
func also(is client.Signals) (text string) {
	if is.Unheard {
		return "  " + unheard
	}
	if is.Users > 1 {
		text = fmt.Sprintf("  %d here", is.Users)
	}
	names := is.Typing[:min(len(is.Typing), typingShown)]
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

// chatRenewed stands where a room was recovered with loss, or restored from a backup.
const chatRenewed = "The room was recovered or restored, so recent messages may be lost. Current history:"

// hear tells the screen what is said, also where the room gets another epoch and is followed
// anew.
func hear(ctx context.Context, p *tea.Program, follow *client.Follow, again func(from uint64) (*client.Follow, error)) {
	defer func() { follow.Close() }()
	for {
		events, err := follow.NextBatch(ctx, printBatch)
		changed := (*client.EpochChanged)(nil)
		if errors.As(err, &changed) { // what is on the screen may be no more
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
	}
}

package chatcmd

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"time"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
)

const (
	// liveBuffer limits the batches of live messages, 250 ms each, that wait to be shown.
	liveBuffer = 16
	// liveInterval is the pause between a script's live messages, which matches the node's rate limit.
	liveInterval = 100 * time.Millisecond
	// liveLabel replaces the seq for live messages.
	liveLabel = "live"
)

// forwardLive returns a callback that sends live messages to the channel. It drops them if the
// channel is full.
func forwardLive(heard chan<- client.Live) func(client.Live) {
	missed := 0
	return func(is client.Live) {
		is.LeftOut += missed
		select {
		case heard <- is:
			missed = 0
		default:
			missed = is.LeftOut + len(is.Lines)
		}
	}
}

// omittedText reports how many lines are not shown.
func omittedText(n int) string { return fmt.Sprintf("… and %d more", n) }

// exportedLine is the JSON form of a live message.
type exportedLine struct {
	Room string `json:"room"`
	Live bool   `json:"live"`
	User string `json:"user,omitempty"`
	Text string `json:"text,omitempty"`
	TS   int64  `json:"ts,omitempty"`
	// LeftOut counts the messages that were omitted.
	LeftOut int `json:"left_out,omitempty"`
}

// liveWriter returns a function that writes live messages to w.
func (a *app) liveWriter(w io.Writer, room string) func(client.Live) error {
	write := func(l exportedLine, at time.Time, text string) error {
		_, err := fmt.Fprintf(w, "%s %6s  %s\n", at.Local().Format("15:04:05"), liveLabel, text)
		return err
	}
	if a.JSON {
		lines := json.NewEncoder(w)
		lines.SetEscapeHTML(false)
		write = func(l exportedLine, _ time.Time, _ string) error { return lines.Encode(l) }
	}
	return func(is client.Live) error {
		for _, l := range is.Lines {
			text := cli.Printable(l.User) + ": " + cli.Printable(l.Content)
			if err := write(exportedLine{Room: room, Live: true, User: l.User, Text: l.Content, TS: l.Time.UnixMilli()}, l.Time, text); err != nil {
				return err
			}
		}
		if is.LeftOut == 0 {
			return nil
		}
		return write(exportedLine{Room: room, Live: true, LeftOut: is.LeftOut}, time.Now(), omittedText(is.LeftOut))
	}
}

// liveOptions returns the subscription options that print live messages.
func (l *lineChat) liveOptions(ctx context.Context) []client.FollowOption {
	if !l.live {
		return nil
	}
	heard := make(chan client.Live, liveBuffer)
	go func() {
		out := bufio.NewWriter(l.app.Stdout)
		write := l.app.liveWriter(out, l.room)
		for {
			select {
			case is := <-heard:
				l.printing.Lock()
				err := write(is)
				if err == nil {
					err = out.Flush()
				}
				l.printing.Unlock()
				if err != nil {
					return // the event printer reports the error
				}
			case <-ctx.Done():
				return
			}
		}
	}()
	return []client.FollowOption{client.WithLive(forwardLive(heard)), client.WithSignals(func(is client.Signals) {
		if is.Unheard {
			fmt.Fprintln(l.app.Stderr, "edge-node: "+liveUnavailable)
		}
	})}
}

// liveUnavailable is shown when the node has no capacity for live messages.
const liveUnavailable = "no live messages: node at capacity"

// sendLive sends a live message and waits until the rate limit allows another.
func (l *lineChat) sendLive(ctx context.Context, number int, text string) {
	l.count(0)
	l.some = true
	if err := l.c.SayLive(l.room, text); err != nil {
		l.failed(number, err)
	}
	select {
	case <-time.After(liveInterval):
	case <-ctx.Done():
	}
}

// flushLive waits until the node has read all live messages. The node reads frames in order.
func (l *lineChat) flushLive(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, quitTimeout)
	defer cancel()
	_, _ = l.c.History(ctx, l.room, 0, 1)
}

// showLive shows live messages.
func (s *screen) showLive(is client.Live) {
	for _, l := range is.Lines {
		b := eventBlock(client.Event{Room: s.room, User: l.User, Kind: client.KindMessage, Content: l.Content})
		b.label = fmt.Sprintf("%6s", liveLabel)
		s.text.add(b)
	}
	if is.LeftOut > 0 {
		s.text.add(&block{label: fmt.Sprintf("%6s", ""), text: omittedText(is.LeftOut), style: styleOther})
	}
}

// sendLive sends the input as a live message. On failure the text stays in the input field.
func (s *screen) sendLive(text string) {
	if err := s.live(text); err != nil {
		s.note = "not sent: " + cli.ErrorLine(err)
		return
	}
	s.input.Reset()
}

package simcluster

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/wire"
)

// StreamLog holds the updates of one Follow.ReadStream.
type StreamLog struct {
	Done    chan struct{}
	Updates []client.StreamUpdate
	Err     error
}

// LogStream reads a message in the background, and pauses after each update.
func LogStream(t *testing.T, c *client.Client, room string, seq uint64, pause time.Duration) *StreamLog {
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	f, err := c.FollowFromHead(ctx, room)
	OK(t, err)
	l := &StreamLog{Done: make(chan struct{})}
	go func() {
		defer close(l.Done)
		defer cancel()
		defer f.Close()
		for u, err := range f.ReadStream(ctx, seq) {
			if l.Err = err; err == nil {
				l.Updates = append(l.Updates, u)
			}
			time.Sleep(pause)
		}
	}()
	return l
}

// Ended waits for the read, checks that the updates add up to the text, and returns how many came
// while the message was open.
func (l *StreamLog) Ended(t *testing.T, state client.StreamState, text string) int {
	t.Helper()
	<-l.Done
	OK(t, l.Err)
	sum := ""
	for _, u := range l.Updates {
		if u.Reset {
			sum = ""
		}
		if sum += u.Added; sum != u.Text {
			t.Fatalf("the additions make %q, but the text is %q", sum, u.Text)
		}
	}
	if last := l.Updates[len(l.Updates)-1]; last.State != state || sum != text {
		t.Errorf("the read ended as %v with %q, want %v with %q", last.State, sum, state, text)
	}
	return len(l.Updates) - 1
}

// GrewTo checks that the text was complete before the message ended, and never started again.
func (l *StreamLog) GrewTo(t *testing.T, text string) {
	t.Helper()
	open := l.Ended(t, client.StreamDone, text)
	if open == 0 || l.Updates[open-1].Text != text || slices.ContainsFunc(l.Updates, func(u client.StreamUpdate) bool { return u.Reset }) {
		t.Errorf("the text did not grow to its end without a reset: %+v", l.Updates[max(0, open-1):])
	}
}

// OpenStream starts a streamed message.
func OpenStream(t *testing.T, c *client.Client, m client.Message) *client.StreamWriter {
	t.Helper()
	out, err := c.OpenStream(t.Context(), m)
	OK(t, err)
	return out
}

// StartStream opens a message and writes a text to it.
func StartStream(t *testing.T, c *client.Client, m client.Message, text string) *client.StreamWriter {
	t.Helper()
	out, err := c.OpenStream(t.Context(), m)
	OK(t, err)
	_, err = out.WriteString(text)
	OK(t, err)
	return out
}

func (w *World) RawAs(user string) *Asker {
	token, err := edge.Mint(w.Key, edge.Claims{User: user, Expires: time.Now().Add(time.Hour)})
	OK(w.T, err)
	return w.Asker(&wire.Hello{Token: token})
}

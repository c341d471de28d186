package sendq

import (
	"bytes"
	"fmt"
	"testing"
	"testing/synctest"
	"time"
)

// stalledStream takes any amount without blocking, as QUIC does within a huge window. Write waits for the peer.
type stalledStream struct {
	taken   []byte
	resumed chan struct{}
}

func (s *stalledStream) SetWriteDeadline(time.Time) error { return nil }

func (s *stalledStream) TryWriteAll(p []byte) error {
	s.taken = append(s.taken, p...)
	return nil
}

func (s *stalledStream) Write(p []byte) (int, error) {
	<-s.resumed
	return len(p), s.TryWriteAll(p)
}

func TestDirectWritesKeepOrderAndLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &stalledStream{resumed: make(chan struct{})}
		q := New(s, Config{Max: 100})
		var pushed []byte
		for i := range 2 * maxDirectBytes {
			if frame := fmt.Append(nil, i); q.Push(frame) == nil {
				pushed = append(pushed, frame...)
			}
		}
		if n := len(s.taken); n == 0 || n > maxDirectBytes {
			t.Errorf("the stalled stream has %d bytes, want 1 to %d", n, maxDirectBytes)
		}
		close(s.resumed)
		if err := q.Flush(t.Context()); err != nil || !bytes.Equal(s.taken, pushed) {
			t.Errorf("wrote %q, want %q: %v", s.taken, pushed, err)
		}
	})
}

package relay

import (
	"context"
	"sync"
	"time"

	"github.com/starling-im/starling/wire"
)

// blockingSender adapts a blocking write function to Sender, with a goroutine per write.
type blockingSender struct {
	write func([]byte) error
}

// writes are the buffers of blocking writes.
var writes = sync.Pool{New: func() any { return new([]byte) }}

func (b blockingSender) Send(buf []byte, sent func(error)) (bool, error) {
	p := writes.Get().(*[]byte)
	*p = append((*p)[:0], buf[wire.Headroom:]...)
	go func() {
		err := b.write(*p)
		writes.Put(p)
		sent(err)
	}()
	return false, nil
}

// newSender returns the Sender for the session's events.
func (s *Session) newSender() Sender {
	if s.cfg.Events != nil {
		return blockingSender{s.openEvents}
	}
	if to, ok := s.cfg.Replies.(Sender); ok {
		return to
	}
	return blockingSender{func(p []byte) error { return s.replies.PushWait(s.ctx, p) }}
}

// openEvents opens the event stream, makes it the session's Sender, and writes p to it.
func (s *Session) openEvents(p []byte) error {
	ctx, cancel := context.WithTimeout(s.ctx, s.cfg.Limits.WriteStall)
	defer cancel()
	events, err := s.cfg.Events(ctx)
	if err != nil {
		return err
	}
	s.mu.Lock()
	s.events = events
	s.mu.Unlock()
	to, ok := events.(Sender)
	if !ok {
		to = blockingSender{s.writeEvents}
	}
	s.sender = to
	return s.writeEvents(p)
}

// writeEvents writes to the stream of events with a deadline, which the end of the
// session cuts short.
func (s *Session) writeEvents(p []byte) error {
	s.mu.Lock()
	err := s.ctx.Err()
	if err == nil {
		err = s.events.SetWriteDeadline(time.Now().Add(s.cfg.Limits.WriteStall))
	}
	s.mu.Unlock()
	if err == nil {
		_, err = s.events.Write(p)
	}
	return err
}

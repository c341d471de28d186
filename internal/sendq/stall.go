package sendq

import (
	"errors"
	"os"
	"sync"
	"time"
)

// progressInterval is how often a blocked write checks for progress. Waiting is not enough, because
// the kernel wakes a writer only when a third of the socket's buffer is free.
const progressInterval = time.Second

// A StallTimer makes a write deadline start again whenever the peer accepts bytes, so that a slow peer
// is not taken for a stalled one. A deadline within progressInterval stays as it is.
//
// The Writer must be usable after a timeout, as TCP and QUIC streams are and TLS is not. The zero value
// has no deadline.
type StallTimer struct {
	mu       sync.Mutex
	deadline time.Time
	timeout  time.Duration
}

// SetDeadline replaces w.SetWriteDeadline. It also applies to a write in progress.
func (s *StallTimer) SetDeadline(w Writer, t time.Time) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.deadline, s.timeout = t, time.Until(t)
	return s.arm(w)
}

// Write replaces w.Write.
func (s *StallTimer) Write(w Writer, p []byte) (written int, err error) {
	for {
		n, err := w.Write(p[written:])
		written += n
		if !errors.Is(err, os.ErrDeadlineExceeded) || !s.rearm(w, n > 0) {
			return written, err
		}
	}
}

// rearm reports whether a write that has timed out may continue.
func (s *StallTimer) rearm(w Writer, progressed bool) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if progressed && s.timeout > progressInterval {
		s.deadline = time.Now().Add(s.timeout)
	}
	return time.Now().Before(s.deadline) && s.arm(w) == nil
}

func (s *StallTimer) arm(w Writer) error {
	if next := time.Now().Add(progressInterval); next.Before(s.deadline) {
		return w.SetWriteDeadline(next)
	}
	return w.SetWriteDeadline(s.deadline)
}

// A Duplex is a bidirectional stream.
type Duplex interface {
	Writer
	Read([]byte) (int, error)
	SetReadDeadline(time.Time) error
	Close() error
}

// StallDuplex is a Duplex whose writes have a StallTimer.
type StallDuplex struct {
	Duplex
	stall StallTimer
}

// Write implements Writer.
func (d *StallDuplex) Write(p []byte) (int, error) { return d.stall.Write(d.Duplex, p) }

// SetWriteDeadline implements Writer.
func (d *StallDuplex) SetWriteDeadline(t time.Time) error { return d.stall.SetDeadline(d.Duplex, t) }

// TryWriteAll calls that method of the Duplex, if it has one.
func (d *StallDuplex) TryWriteAll(p []byte) error {
	if w, ok := d.Duplex.(tryWriter); ok {
		return w.TryWriteAll(p)
	}
	return errors.ErrUnsupported
}

// StallWriter is a Writer with a StallTimer.
type StallWriter struct {
	Writer
	stall StallTimer
}

// Write implements Writer.
func (w *StallWriter) Write(p []byte) (int, error) { return w.stall.Write(w.Writer, p) }

// SetWriteDeadline implements Writer.
func (w *StallWriter) SetWriteDeadline(t time.Time) error { return w.stall.SetDeadline(w.Writer, t) }

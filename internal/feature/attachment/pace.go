package attachment

import (
	"context"
	"io"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/starling-im/starling/internal/backoff"
	"github.com/starling-im/starling/internal/tasks/procs"
)

const (
	// A node is busy for busyTime after it has applied busyEvents events within that time.
	busyEvents, busyTime = 16, time.Second
	// busyRatePerCore limits the uploads and copies of a busy node together, in bytes a second.
	busyRatePerCore = 8 << 20
	// paceBytes is the most that is transferred between two pauses.
	paceBytes = 32 << 10
)

// A pacer leaves the processors and the disk of a busy node to its messages. The congestion control
// of a link protects only the network. The zero value is ready.
type pacer struct {
	events atomic.Uint64

	mu                 sync.Mutex
	counted, busyUntil time.Time
	next               time.Time // when the bytes so far are paid for
}

// noteEvent counts an applied event.
func (p *pacer) noteEvent() {
	if p.events.Add(1)%busyEvents != 0 {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	now := time.Now()
	if now.Sub(p.counted) < busyTime {
		p.busyUntil = now.Add(busyTime)
	}
	p.counted = now
}

// pause returns how long to wait after a transfer of n bytes.
func (p *pacer) pause(n int) time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	now := time.Now()
	if !now.Before(p.busyUntil) {
		return 0
	}
	if earliest := now.Add(-time.Millisecond); p.next.Before(earliest) { // timers fire about that late
		p.next = earliest
	}
	p.next = p.next.Add(time.Duration(n) * time.Second / busyRatePerCore / time.Duration(procs.Count()))
	return p.next.Sub(now)
}

// waiter returns a function that makes the pauses of one transfer.
func (p *pacer) waiter(ctx context.Context) func(bytes int) {
	return func(bytes int) {
		if d := p.pause(bytes); d > 0 {
			backoff.Sleep(ctx, d)
		}
	}
}

// pacedBody is the body of an upload.
type pacedBody struct {
	io.ReadCloser
	wait func(bytes int)
}

func (b pacedBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p[:min(len(p), paceBytes)])
	b.wait(n)
	return n, err
}

// pacedConn is a connection on which this node answers another one.
type pacedConn struct {
	net.Conn
	wait func(bytes int)
}

func (c pacedConn) Write(p []byte) (written int, _ error) {
	for chunk := range slices.Chunk(p, paceBytes) {
		n, err := c.Conn.Write(chunk)
		if written += n; err != nil {
			return written, err
		}
		c.wait(n)
	}
	return written, nil
}

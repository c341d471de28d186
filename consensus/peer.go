package consensus

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/starling-im/starling/internal/sendq"
	"github.com/starling-im/starling/wire"
)

var (
	errBackoff = errors.New("consensus: peer was unreachable a moment ago")
	errTimeout = errors.New("consensus: peer did not respond in time")
	errClosed  = errors.New("consensus: host is closed")
)

// peer is the sending side to one other node: a stream that is opened on demand, and the pending
// requests. Responses arrive on the stream that the other node opens.
type peer struct {
	h    *Host
	node string
	// copies counts the commands in AppendEntries sent.
	copies atomic.Uint64
	// breaks counts the streams in either direction that have ended.
	breaks atomic.Uint64
	beats  *heartbeatBatcher
	// copying is held while the peer is sent a snapshot. A second stream that waits for the receiver
	// could use up the link's flow control window.
	copying chan struct{}
	packer  *wire.Packer // uses the dictionaries named in the peer's current handshake

	mu             sync.Mutex
	conn           *conn
	redial         time.Time // earliest time of the next dial
	inbound        int       // open streams from the peer
	disconnectedAt time.Time // when the last of them ended
	handshakeSent  bool      // a stream to the peer was opened and the handshake written
	pause          time.Duration
	nextID         uint64
	waiting        map[uint64]*request
}

// request is a pending request. done is called once.
type request struct {
	done  func(*wire.RaftMessage, error)
	timer *time.Timer
}

// conn is one outgoing stream with its queue. It dials in the first Write, on the queue's
// goroutine, so frames can be queued meanwhile.
type conn struct {
	p *peer
	q *sendq.Queue

	mu      sync.Mutex
	s       Stream
	closed  bool
	watched bool
}

func newPeer(h *Host, node string) *peer {
	// IDs start at a random value, so that a response to this node's previous process matches no
	// request.
	packer := new(wire.Packer)
	if h.cfg.RTT != nil {
		packer.RTT = func() time.Duration { return h.cfg.RTT(node) }
	}
	p := &peer{h: h, node: node, packer: packer, copying: make(chan struct{}, 1), nextID: rand.Uint64() | 1, waiting: map[uint64]*request{}}
	p.beats = newHeartbeatBatcher(p)
	return p
}

// call sends a request and calls done with the response or with a local or remote error. If bulk is
// set, it may wait for space in the queue.
func (p *peer) call(m *wire.RaftMessage, bulk bool, done func(*wire.RaftMessage, error)) {
	r, timeout := &request{done: done}, p.timeout(m)
	p.mu.Lock()
	p.nextID++
	if p.nextID == 0 { // ID 0 means that no response is expected
		p.nextID++
	}
	id := p.nextID
	m.Id = id
	p.waiting[id] = r
	r.timer = time.AfterFunc(timeout, func() { p.complete(id, nil, errTimeout) })
	p.mu.Unlock()
	if err := p.send(m, bulk); err != nil {
		p.complete(id, nil, err)
	}
}

// callWait is the blocking form of call.
func (p *peer) callWait(m *wire.RaftMessage, bulk bool) (*wire.RaftMessage, error) {
	type answer struct {
		m   *wire.RaftMessage
		err error
	}
	ch := make(chan answer, 1)
	p.call(m, bulk, func(m *wire.RaftMessage, err error) { ch <- answer{m, err} })
	a := <-ch
	return a.m, a.err
}

// complete calls the callback of a request, if it is still pending.
func (p *peer) complete(id uint64, m *wire.RaftMessage, err error) {
	p.mu.Lock()
	r := p.waiting[id]
	delete(p.waiting, id)
	p.mu.Unlock()
	if r == nil {
		return
	}
	r.timer.Stop()
	if err == nil && m.Error != "" {
		m, err = nil, &peerError{p.node, m.Error}
	}
	r.done(m, err)
}

// peerError is an error response from another node.
type peerError struct{ node, text string }

func (e *peerError) Error() string { return "consensus: " + e.node + ": " + e.text }

// failAll fails all pending requests after a stream has broken.
func (p *peer) failAll(err error) {
	p.mu.Lock()
	lost := p.waiting
	p.waiting = map[uint64]*request{}
	p.mu.Unlock()
	for _, r := range lost {
		r.timer.Stop()
		r.done(nil, err)
	}
	p.beats.failAll(err)
}

// send queues a message after any batched heartbeats. An error means that it was not sent.
func (p *peer) send(m *wire.RaftMessage, bulk bool) error {
	if m.GetLife() == nil && !isResponse(m) && !p.h.cfg.Trust.Shares(p.node, m.Group) {
		return errNotShared
	}
	if bulk { // push may block, so it must not hold the batcher's lock
		_ = p.beats.flushThen(func() error { return nil })
		return p.push(m, bulk)
	}
	return p.beats.flushThen(func() error { return p.push(m, bulk) })
}

func (p *peer) push(m *wire.RaftMessage, bulk bool) error {
	c, err := p.connection()
	if err != nil {
		return err
	}
	buf := frames.Get().(*[]byte)
	frame := p.packer.Append((*buf)[:0], m)
	if bulk {
		err = c.q.PushWait(p.h.ctx, frame)
	} else {
		err = c.q.Push(frame)
	}
	if cap(frame) <= maxPooledFrame {
		*buf = frame
		frames.Put(buf)
	}
	return err
}

// frames holds buffers for encoding; the queue copies.
var frames = sync.Pool{New: func() any { b := make([]byte, 0, 4<<10); return &b }}

// maxPooledFrame is the largest buffer kept for encoding, in bytes.
const maxPooledFrame = 256 << 10

func (p *peer) connection() (*conn, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.conn != nil {
		return p.conn, nil
	}
	if err := p.h.down(); err != nil {
		return nil, err
	}
	if time.Now().Before(p.redial) {
		return nil, errBackoff
	}
	c := &conn{p: p}
	c.q = sendq.New(c, sendq.Config{Max: unsentBytes, Stall: wire.WriteStall, Failed: c.broken})
	p.conn = c
	return c, nil
}

// broken is called when the stream fails.
func (c *conn) broken(err error) {
	c.close()
	p := c.p
	p.mu.Lock()
	if p.conn == c {
		p.conn = nil
		p.breaks.Add(1)
		p.pause = min(max(2*p.pause, minRedialDelay), maxRedialDelay)
		p.redial = time.Now().Add(p.pause)
	}
	p.mu.Unlock()
	p.failAll(fmt.Errorf("consensus: stream to %s failed: %w", p.node, err))
}

func (c *conn) close() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.closed = true
	if c.s != nil {
		_ = c.s.Close()
	}
}

// Write writes to the stream, dialing it first if necessary. Only the queue calls it.
func (c *conn) Write(b []byte) (int, error) {
	s, err := c.stream()
	if err != nil {
		return 0, err
	}
	return s.Write(b)
}

func (c *conn) stream() (Stream, error) {
	if c.s != nil { // only this goroutine sets it
		return c.s, nil
	}
	ctx, cancel := context.WithTimeout(c.p.h.ctx, dialTimeout)
	defer cancel()
	s, err := c.p.h.cfg.Dial(ctx, c.p.node, false)
	if err != nil {
		return nil, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed {
		_ = s.Close()
		return nil, errClosed
	}
	if c.s = s; c.p.h.metered(c.p.node) {
		c.watch()
	}
	c.p.mu.Lock()
	c.p.pause = 0
	c.p.mu.Unlock()
	if err := s.SetWriteDeadline(time.Now().Add(wire.WriteStall)); err != nil {
		return nil, err
	}
	_, err = s.Write(wire.AppendMessage(nil, c.p.h.handshake(c.p.node)))
	c.p.mu.Lock()
	c.p.handshakeSent = c.p.handshakeSent || err == nil
	c.p.mu.Unlock()
	return s, err
}

func (c *conn) SetWriteDeadline(t time.Time) error {
	if c.s == nil {
		return nil // set after dialling
	}
	return c.s.SetWriteDeadline(t)
}

// retry resets the dial backoff, because the peer has just connected.
func (p *peer) retry() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.redial, p.pause = time.Time{}, 0
}

func (p *peer) close() {
	p.mu.Lock()
	c := p.conn
	p.mu.Unlock()
	if c != nil {
		c.close()
	}
	p.failAll(errClosed)
}

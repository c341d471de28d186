package mesh

import (
	"net"
	"os"
	"sync"
	"time"
)

// A tunnel connects two nodes that cannot reach each other over UDP, through a third node's links
// or over TLS on TCP. It carries packets rather than streams, so a tunneled link is ordinary
// end-to-end QUIC, which forwarding nodes cannot read.

// nodeAddr is a node's tunnel address: its ID. So a change of forwarding node is invisible to QUIC.
type nodeAddr string

func (nodeAddr) Network() string  { return "tunnel" }
func (a nodeAddr) String() string { return string(a) }

// tunnelConn is the virtual socket under the tunnels' quic.Transport. Like UDP, it silently drops
// packets that it cannot send.
type tunnelConn struct {
	self  nodeAddr
	send  func(packet)
	queue chan packet // for this node
	read  deadline
	once  sync.Once
	ended chan struct{}
}

func newTunnelConn(self string, send func(packet)) *tunnelConn {
	return &tunnelConn{self: nodeAddr(self), send: send, queue: make(chan packet, tunnelQueue), ended: make(chan struct{})}
}

// receive queues a packet for this node. It returns false if the queue is full.
func (c *tunnelConn) receive(p packet) bool {
	select {
	case c.queue <- p:
		return true
	default:
		return false
	}
}

func (c *tunnelConn) ReadFrom(b []byte) (int, net.Addr, error) {
	for {
		expired, changed := c.read.wait()
		select {
		case p := <-c.queue:
			return copy(b, p.data), nodeAddr(p.from), nil
		case <-expired:
			return 0, nil, os.ErrDeadlineExceeded
		case <-changed:
		case <-c.ended:
			return 0, nil, net.ErrClosed
		}
	}
}

func (c *tunnelConn) WriteTo(b []byte, to net.Addr) (int, error) {
	c.send(packet{hops: tunnelHops, to: to.String(), from: string(c.self), data: append([]byte(nil), b...)})
	return len(b), nil
}

func (c *tunnelConn) Close() error {
	c.once.Do(func() { close(c.ended) })
	return nil
}

func (c *tunnelConn) LocalAddr() net.Addr                { return c.self }
func (c *tunnelConn) SetDeadline(t time.Time) error      { return c.SetReadDeadline(t) }
func (c *tunnelConn) SetWriteDeadline(time.Time) error   { return nil } // writes never wait
func (c *tunnelConn) SetReadDeadline(at time.Time) error { c.read.set(at); return nil }

// deadline is a deadline that can be changed during a wait.
type deadline struct {
	mu      sync.Mutex
	at      time.Time
	changed chan struct{}
}

func (d *deadline) set(at time.Time) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.at = at
	if d.changed != nil {
		close(d.changed)
		d.changed = nil
	}
}

// wait returns a channel that fires at the deadline, and one that is closed when the deadline
// changes.
func (d *deadline) wait() (expired <-chan time.Time, changed <-chan struct{}) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.changed == nil {
		d.changed = make(chan struct{})
	}
	if !d.at.IsZero() {
		expired = time.After(time.Until(d.at))
	}
	return expired, d.changed
}

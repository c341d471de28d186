package wanem

import (
	"bytes"
	"net"
	"sync"
	"time"

	"github.com/starling-im/starling/geo"
)

// maxQueued limits the packets in flight to one peer.
const maxQueued = 16 << 10

// Peer is another node's region and UDP address.
type Peer struct {
	Region, Addr string
}

type conn struct {
	net.PacketConn
	links     map[string]*link // by peer address; read-only after Wrap
	closed    chan struct{}
	closeOnce sync.Once
}

// link holds the packets in flight to one peer.
type link struct {
	queue chan packet
	delay time.Duration
	start sync.Once
}

type packet struct {
	sent time.Time
	data []byte
	to   net.Addr
}

// Wrap returns a socket for a node in region that delays writes to peers in other
// regions. Writes to any other address, or to a region without a measured round-trip
// time, are not delayed. Closing the result closes socket.
func Wrap(socket net.PacketConn, region string, peers []Peer) net.PacketConn {
	c := &conn{PacketConn: socket, links: make(map[string]*link), closed: make(chan struct{})}
	for _, p := range peers {
		rtt, ok := geo.Pops().RTT(region, p.Region)
		if !ok || p.Region == region {
			continue
		}
		addr, err := net.ResolveUDPAddr("udp", p.Addr)
		if err != nil {
			continue
		}
		c.links[addr.String()] = &link{queue: make(chan packet, maxQueued), delay: rtt / 2}
	}
	return c
}

// WriteTo implements net.PacketConn.
func (c *conn) WriteTo(b []byte, to net.Addr) (int, error) {
	l, ok := c.links[to.String()]
	if !ok {
		return c.PacketConn.WriteTo(b, to)
	}
	l.start.Do(func() { go c.forward(l) })
	select {
	case l.queue <- packet{time.Now(), bytes.Clone(b), to}:
	default:
	}
	return len(b), nil
}

// forward sends each queued packet once the link's delay has passed.
func (c *conn) forward(l *link) {
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		var p packet
		select {
		case p = <-l.queue:
		case <-c.closed:
			return
		}
		timer.Reset(time.Until(p.sent.Add(l.delay)))
		select {
		case <-timer.C:
		case <-c.closed:
			return
		}
		// A failed write counts as packet loss.
		_, _ = c.PacketConn.WriteTo(p.data, p.to)
	}
}

// Close implements net.PacketConn.
func (c *conn) Close() error {
	c.closeOnce.Do(func() { close(c.closed) })
	return c.PacketConn.Close()
}

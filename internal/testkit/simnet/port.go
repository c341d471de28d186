package simnet

import (
	"context"
	"net"
	"net/netip"
	"sync"
	"syscall"
	"time"
)

// answerWithin is how long the first attempt to connect waits for an answer.
const answerWithin = time.Second

// port is a TCP port that listens.
type port struct {
	n    *Net
	addr *net.TCPAddr
	news *sync.Cond

	came   []*stream
	closed bool
}

// Listen opens a TCP port at an address such as "10.0.0.1:7400". One that is open there
// already is closed.
func (n *Net) Listen(addr string) net.Listener {
	n.t.Helper()
	at, err := netip.ParseAddrPort(addr)
	if err != nil {
		n.t.Fatalf("simnet: %v", err)
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if old := n.ports[at]; old != nil {
		old.close()
	}
	p := &port{n: n, addr: net.TCPAddrFromAddrPort(at), news: sync.NewCond(&n.mu)}
	n.ports[at] = p
	delete(n.off, at.Addr())
	return p
}

// Accept implements net.Listener.
func (p *port) Accept() (net.Conn, error) {
	p.n.mu.Lock()
	defer p.n.mu.Unlock()
	for len(p.came) == 0 {
		if p.closed {
			return nil, net.ErrClosed
		}
		p.news.Wait()
	}
	s := p.came[0]
	p.came = p.came[1:]
	return s, nil
}

// Addr implements net.Listener.
func (p *port) Addr() net.Addr { return p.addr }

// Close implements net.Listener.
func (p *port) Close() error {
	p.n.mu.Lock()
	defer p.n.mu.Unlock()
	p.close()
	return nil
}

func (p *port) close() {
	if at := p.addr.AddrPort(); p.n.ports[at] == p {
		delete(p.n.ports, at)
	}
	for _, s := range p.came {
		s.peer.fail(syscall.ECONNRESET)
	}
	p.came, p.closed = nil, true
	p.news.Broadcast()
}

// Dial connects from a host to a TCP port. It fails where none is open, and waits where
// nothing gets through.
func (n *Net) Dial(ctx context.Context, from, to string) (net.Conn, error) {
	at, err := netip.ParseAddrPort(to)
	if err != nil {
		return nil, err
	}
	way := path{n.host(from), at.Addr()}
	for pause := answerWithin; ; pause *= 2 {
		s, trip, err := n.knock(way, at)
		if err == nil && s == nil {
			trip = pause
		}
		select {
		case <-time.After(trip):
		case <-ctx.Done():
			if s != nil {
				_ = s.Close()
			}
			return nil, ctx.Err()
		}
		if s != nil || err != nil {
			return s, err
		}
	}
}

// knock tries to connect once; without a stream and an error there is no answer.
func (n *Net) knock(way path, at netip.AddrPort) (s *stream, trip time.Duration, err error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	now, back := time.Now(), path{way.to, way.from}
	if !n.passes(way, 0, now) || !n.passes(back, 0, now) {
		n.lost++
		return nil, 0, nil
	}
	there := n.arrives(way, now).Sub(now)
	trip = there + n.arrives(back, now).Sub(now)
	p := n.ports[at]
	if p == nil {
		return nil, trip, syscall.ECONNREFUSED
	}
	n.dialled++
	s = &stream{n: n, way: way, news: sync.NewCond(&n.mu), remote: p.addr, local: &net.TCPAddr{IP: way.from.AsSlice(), Port: 32768 + n.dialled%28000}}
	s.peer = &stream{n: n, way: back, news: sync.NewCond(&n.mu), remote: s.local, local: p.addr, peer: s}
	n.streams[s], n.streams[s.peer] = true, true
	time.AfterFunc(there, func() {
		n.mu.Lock()
		defer n.mu.Unlock()
		if p.closed {
			s.fail(syscall.ECONNRESET)
			return
		}
		p.came = append(p.came, s.peer)
		p.news.Broadcast()
	})
	return s, trip, nil
}

// PowerOff ends all that a host has open, and tells nobody. It is on again when something
// is opened there.
func (n *Net) PowerOff(host string) {
	at := n.host(host)
	n.mu.Lock()
	defer n.mu.Unlock()
	n.off[at] = true
	for s := range n.streams {
		if s.way.from == at {
			s.fail(net.ErrClosed)
		}
	}
	for addr, p := range n.ports {
		if addr.Addr() == at {
			p.close()
		}
	}
	for addr, c := range n.conns {
		if addr.Addr() == at {
			delete(n.conns, addr)
			c.shut()
		}
	}
}

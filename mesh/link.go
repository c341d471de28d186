package mesh

import (
	"context"
	"crypto/x509"
	"fmt"
	"net"
	"sync/atomic"
	"time"

	"github.com/quic-go/quic-go"
)

// link is the connection to another node.
type link struct {
	node       string
	conn       *quic.Conn
	tunnelPath func(node string) string // describes the path of a tunneled link
	pacer      pacer
	traffic    *traffic
	lost       atomic.Uint64 // see packets
	site       bool          // one end or both are site nodes
	since      time.Time
	process    process           // at the other end
	successor  atomic.Value      // ID of a process that was admitted because this link was silent
	cert       *x509.Certificate // of node; nil if shared is set
	proxyDials semaphore
	state      pathState

	datagrams *datagramSender // nil if shared is set
	// These are nil if a hub lies between the two nodes.
	screens     *mediaRate
	screenConns semaphore

	uplink *uplink                 // set if conn is an uplink
	hub    *hub                    // set at the hub's end of an uplink
	far    atomic.Pointer[farSide] // set if a hub lies between this node and the other
	// shared is set on a leaf's link through its hub, which does not own conn. It ends with the link.
	shared  context.Context
	unshare context.CancelFunc
	// routed, if set, serves the streams whose header names a third node.
	routed func(ctx context.Context, node string, kind byte, s *Stream)
}

func (m *Mesh) newLink(node string, conn *quic.Conn) *link {
	return &link{
		node: node, conn: conn, tunnelPath: m.tunnels.path, traffic: m.meter.of(node), site: m.involvesSite(conn), since: time.Now(), process: m.processOf(conn),
		cert: conn.ConnectionState().TLS.PeerCertificates[0], proxyDials: make(semaphore, maxProxyDials),
		state:       pathState{moves: make(chan struct{}, 1)},
		datagrams:   newDatagramSender(conn, &m.meter, datagramRate),
		screens:     newScreenRate(conn),
		screenConns: make(semaphore, maxScreenConns),
	}
}

// leaf reports whether the link crosses an uplink.
func (l *link) leaf() bool { return l.uplink != nil || l.far.Load() != nil }

// addr returns the address from which the node has connected.
func (l *link) addr() net.Addr {
	if far := l.far.Load(); far != nil {
		return stringAddr(far.Addr)
	}
	return l.conn.RemoteAddr()
}

// stats returns the connection's statistics, with the round trips of the whole link.
func (l *link) stats() quic.ConnectionStats {
	s := l.conn.ConnectionStats()
	if far := l.far.Load(); far != nil {
		s.SmoothedRTT, s.MinRTT = s.SmoothedRTT+far.RTT, s.MinRTT+far.MinRTT
	}
	return s
}

// path returns the value for Member.Path.
func (l *link) path() string {
	if far := l.far.Load(); far != nil {
		return far.Path
	}
	if l.tunnelled() {
		return l.tunnelPath(l.node)
	}
	return PathUDP
}

// tunnelled reports whether the link uses a tunnel instead of direct UDP.
func (l *link) tunnelled() bool { return tunnelled(l.conn) }

func tunnelled(c *quic.Conn) bool {
	_, is := c.RemoteAddr().(nodeAddr)
	return is
}

func (l *link) rtt() time.Duration { return l.stats().SmoothedRTT }

// packets returns the numbers of packets sent and lost. Spurious losses stay counted, because
// monitoring would read a decrease as a counter reset.
func (l *link) packets() (sent, lost uint64) {
	s := l.conn.ConnectionStats()
	for {
		had := l.lost.Load()
		if s.PacketsLost <= had || l.lost.CompareAndSwap(had, s.PacketsLost) {
			return s.PacketsSent, max(had, s.PacketsLost)
		}
	}
}

// LeastRTT returns the minimum round-trip time seen on the link to a node, or 0 if there is no
// link. Unlike the smoothed RTT, it does not rise under load.
func (m *Mesh) LeastRTT(node string) time.Duration {
	l := m.table.to(node)
	if l == nil {
		return 0
	}
	return l.stats().MinRTT
}

// PacketsFrom returns the number of packets received on the link to a node, or 0 if there is no link.
func (m *Mesh) PacketsFrom(node string) uint64 {
	if l := m.table.to(node); l != nil {
		return l.conn.ConnectionStats().PacketsReceived
	}
	return 0
}

// Open opens a stream of the given kind, such as StreamRaft, to a node. If there is no link to the
// node, it waits for one, and returns ErrNoLink if ctx ends first.
//
// A StreamScreen gets a connection of its own on the link's path, which costs a handshake. Its
// opener's writes are capped, and Close discards what has not arrived. Sites have none to the outside.
func (m *Mesh) Open(ctx context.Context, node string, kind byte) (*Stream, error) {
	for {
		l, changed, stop := m.table.watch(node)
		if l != nil {
			s, err := m.openOn(ctx, l, kind)
			if err == nil || ctx.Err() != nil || l.conn.Context().Err() == nil {
				stop()
				return s, err
			}
			// The link just closed; serveLink will remove it.
		}
		select {
		case <-changed:
			stop()
		case <-ctx.Done():
			stop()
			return nil, fmt.Errorf("%w to %s: %w", ErrNoLink, node, context.Cause(ctx))
		}
	}
}

func (m *Mesh) openOn(ctx context.Context, l *link, kind byte) (*Stream, error) {
	if kind == StreamScreen {
		return m.openScreen(ctx, l)
	}
	return openStream(ctx, l, kind)
}

package mesh

import (
	"context"
	"fmt"
	"math"
	"net"
	"time"

	"github.com/quic-go/quic-go"

	"github.com/starling-im/starling/wire"
)

// Each stream of the kind StreamScreen has a connection of its own, so that it takes nothing from
// the congestion window of the link. The connection takes the link's path, and ends with the link.
// So a detour, a fallback path and a revocation apply to it too.

const (
	// The rate of all screens on a link starts at 2 Mbit/s, and is capped at 40 Mbit/s.
	screenStartRate, screenRate = 250_000, 5_000_000
	// screenQueueDelay is the queue on the path at which that rate falls.
	screenQueueDelay = 25 * time.Millisecond
	// maxScreenConns limits the connections for screens that a node accepts beside one link.
	maxScreenConns = 16
)

// newScreenRate returns the cap for the screens beside a link. In a tunnel they share a queue with
// the link itself, whose window may be small, so they start slowly.
func newScreenRate(link *quic.Conn) *mediaRate {
	if tunnelled(link) {
		return newMediaRate(screenStartRate/4, screenRate, screenQueueDelay)
	}
	return newMediaRate(screenStartRate, screenRate, screenQueueDelay)
}

// carriesScreens reports whether both ends of l are ordinary nodes, or belong to the same site.
func (m *Mesh) carriesScreens(l *link) bool {
	return !l.site || !l.leaf() && m.site && m.Site(l.node) == m.cfg.Region
}

// pathBeside returns where to dial a second connection that takes the same path as l.
func (m *Mesh) pathBeside(l *link) (*quic.Transport, net.Addr) {
	if p, _ := m.View().Member(l.node); l.tunnelled() || !m.dialable(p) {
		return m.tunnels.transport, nodeAddr(l.node)
	}
	return m.transport, l.conn.RemoteAddr()
}

// openScreen dials a connection beside l, and opens its only stream.
func (m *Mesh) openScreen(ctx context.Context, l *link) (*Stream, error) {
	if !m.carriesScreens(l) {
		return nil, fmt.Errorf("%w: screens do not enter or leave a site", ErrUnknownKind)
	}
	ctx, cancel := during(ctx, l.conn)
	defer cancel()
	over, addr := m.pathBeside(l)
	conn, err := over.Dial(ctx, addr, m.dialTLS(alpnScreen, l.node), dialConfig())
	if err != nil {
		return nil, fmt.Errorf("mesh: connect to %s for a screen: %w", l.node, err)
	}
	s, err := openStream(ctx, &link{node: l.node, conn: conn, traffic: l.traffic}, StreamScreen)
	if err != nil {
		_ = conn.CloseWithError(wire.CloseNormal, "no stream")
		return nil, err
	}
	s.conn, s.screens = conn, l.screens
	closeWithLink := func(context.Context) {
		select {
		case <-s.Context().Done():
		case <-l.conn.Context().Done():
		}
		_ = conn.CloseWithError(wire.CloseNormal, "the stream or the link ended")
	}
	if !m.spawn(closeWithLink) {
		_ = conn.CloseWithError(wire.CloseShuttingDown, "the node is shutting down")
		return nil, net.ErrClosed
	}
	return s, nil
}

// serveScreen serves the one stream of a connection that openScreen has dialed.
func (m *Mesh) serveScreen(ctx context.Context, node string, conn *quic.Conn) {
	l := m.table.to(node)
	if l == nil || !m.carriesScreens(l) {
		_ = conn.CloseWithError(wire.CloseForbidden, "no link that carries screens")
		return
	}
	select {
	case l.screenConns <- struct{}{}:
		defer l.screenConns.release()
	default:
		_ = conn.CloseWithError(wire.CloseForbidden, "too many connections for screens")
		return
	}
	end := func() { _ = conn.CloseWithError(wire.CloseNormal, "the stream or the link ended") }
	defer end()
	defer context.AfterFunc(l.conn.Context(), end)()
	ctx, cancel := during(ctx, conn)
	defer cancel()
	accepting, stop := context.WithTimeout(ctx, headerTimeout)
	defer stop()
	if s, err := conn.AcceptStream(accepting); err == nil {
		own := &link{node: node, conn: conn, traffic: l.traffic}
		m.dispatch(ctx, own, map[byte]Handler{StreamScreen: m.onScreen}, s)
	}
}

// writeScreen is Write for the opener of a StreamScreen.
func (s *Stream) writeScreen(b []byte) (written int, err error) {
	for written < len(b) && err == nil {
		bytes := min(len(b)-written, ledbatFewPackets)
		pause, _ := s.screens.reserve(bytes, s.conn.ConnectionStats(), math.MaxInt64)
		if pause > shortPause {
			sleep(s.Context(), pause)
		}
		var n int
		n, err = s.s.Write(b[written : written+bytes])
		written += n
	}
	return written, err
}

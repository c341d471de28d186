package mesh

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/quic-go/quic-go"

	"github.com/starling-im/starling/identity"
	"github.com/starling-im/starling/wire"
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
	process    process      // at the other end
	successor  atomic.Value // ID of a process that was admitted because this link was silent
}

func (m *Mesh) newLink(node string, conn *quic.Conn) *link {
	return &link{node: node, conn: conn, tunnelPath: m.tunnels.path, traffic: m.meter.of(node), site: m.involvesSite(conn), since: time.Now(), process: m.processOf(conn)}
}

// path returns the value for Member.Path.
func (l *link) path() string {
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

func (l *link) rtt() time.Duration { return l.conn.ConnectionStats().SmoothedRTT }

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
	return l.conn.ConnectionStats().MinRTT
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
func (m *Mesh) Open(ctx context.Context, node string, kind byte) (*Stream, error) {
	for {
		view := m.View()
		l := m.table.to(node)
		if l != nil {
			s, err := openStream(ctx, l, kind)
			if err == nil || ctx.Err() != nil || l.conn.Context().Err() == nil {
				return s, err
			}
			// The link just closed; serveLink will publish a new view.
		}
		if l != nil && m.table.to(node) != l {
			continue
		}
		select {
		case <-view.Next():
		case <-ctx.Done():
			return nil, fmt.Errorf("%w to %s: %w", ErrNoLink, node, context.Cause(ctx))
		}
	}
}

// dials reports whether this node is the one that dials the link to p. If exactly one of the two is
// a site node, or else outbound-only, it dials; otherwise the smaller ID does.
func (m *Mesh) dials(p Member) bool {
	if p.Site != m.site {
		return m.site
	}
	if p.Outbound != m.cfg.Outbound {
		return m.cfg.Outbound
	}
	return m.cfg.Node < p.ID
}

// maintainLinks maintains a link to each member that this node dials.
func (m *Mesh) maintainLinks(ctx context.Context) {
	kept := make(map[string]bool)
	ended := make(chan string)
	for {
		view := m.View()
		m.updateParents(view)
		for _, p := range view.Members {
			if _, wanted := m.table.wanted(p.ID); p.ID == m.cfg.Node || !m.dials(p) || kept[p.ID] || !wanted {
				continue
			}
			kept[p.ID] = true
			m.wg.Go(func() {
				m.maintainLink(ctx, p.ID)
				select {
				case ended <- p.ID:
				case <-ctx.Done():
				}
			})
		}
		select {
		case <-view.Next():
		case id := <-ended:
			delete(kept, id)
		case <-ctx.Done():
			return
		}
	}
}

// maintainLink dials and redials a node for as long as a link to it is wanted.
func (m *Mesh) maintainLink(ctx context.Context, id string) {
	failures := 0
	for ctx.Err() == nil {
		view := m.View()
		p, wanted := m.table.wanted(id)
		if !wanted || !m.dials(p) {
			return
		}
		began := time.Now()
		conn, _, err := m.dial(ctx, p.Addr, m.linkALPN(), id)
		if err != nil {
			m.log.Debug("link not up", "peer", id, "addr", p.Addr, "err", err)
			conn = nil
		}
		for addr := p.Addr; conn != nil; {
			conn, addr = m.serveUntilMoved(ctx, id, addr, conn)
		}
		if time.Since(began) > stableAfter && err == nil {
			failures = 0
		}
		m.pause(ctx, view, p, backoff(failures, backoffMin, backoffMax))
		failures++
	}
}

// pause waits for d, or until the node changes its address or comes back up.
func (m *Mesh) pause(ctx context.Context, view *View, p Member, d time.Duration) {
	timer := time.NewTimer(d)
	defer timer.Stop()
	for {
		select {
		case <-timer.C:
			return
		case <-ctx.Done():
			return
		case <-view.Next():
		}
		view = m.View()
		if now, _ := view.Member(p.ID); now.Addr != p.Addr || now.State.Here() && !p.State.Here() {
			return
		}
	}
}

// serveUntilMoved serves a dialed link until it closes. If a new address or a better path was
// found, it returns the replacement connection and its address.
func (m *Mesh) serveUntilMoved(ctx context.Context, id, addr string, conn *quic.Conn) (*quic.Conn, string) {
	var next *quic.Conn
	found := make(chan struct{})
	m.wg.Go(func() {
		defer close(found)
		if next, addr = m.findMoved(ctx, id, addr, conn); next != nil {
			_ = conn.CloseWithError(closeMoved, "switching to another path to the node")
		}
	})
	m.serveLink(ctx, m.newLink(id, conn))
	<-found
	return next, addr
}

// findMoved returns a replacement for conn once the node is reachable at a newly gossiped address
// or over a better path, or nil if conn closes first. The node must authenticate on the new
// connection, so forged gossip cannot break a working link.
func (m *Mesh) findMoved(ctx context.Context, id, addr string, conn *quic.Conn) (*quic.Conn, string) {
	ticker := time.NewTicker(pathCheckInterval)
	defer ticker.Stop()
	health := health{conn: conn, lastOK: time.Now(), lastUDPDial: time.Now()}
	for failures := 0; conn.Context().Err() == nil; {
		view := m.View()
		p, ok := view.Member(id)
		if !ok || p.Addr == addr || m.isRemote(ctx, conn, p.Addr) {
			failures = 0
			select {
			case <-view.Next():
			case <-ticker.C:
				if next := m.findBetter(ctx, &health, id, addr); next != nil {
					return next, addr
				}
			case <-conn.Context().Done():
			}
			continue
		}
		next, _, err := m.dial(ctx, p.Addr, m.linkALPN(), id)
		if err == nil {
			return next, p.Addr
		}
		m.log.Debug("the node is not reachable at its advertised address", "peer", id, "addr", p.Addr, "err", err)
		pausing, cancel := context.WithCancel(ctx)
		unlink := context.AfterFunc(conn.Context(), cancel)
		m.pause(pausing, view, p, backoff(failures, backoffMin, backoffMax))
		unlink()
		cancel()
		failures++
	}
	return nil, ""
}

// isRemote reports whether an address is the other end of a connection: one
// address may have two names.
func (m *Mesh) isRemote(ctx context.Context, conn *quic.Conn, addr string) bool {
	to, err := m.resolver.resolve(ctx, addr)
	return err == nil && to.String() == conn.RemoteAddr().String()
}

// sendWelcome tells the dialling side that it was accepted. The first byte is the
// highest version of stream headers that this node reads.
func sendWelcome(conn *quic.Conn, self process) error {
	s, err := conn.OpenUniStream()
	if err != nil {
		return err
	}
	if _, err := s.Write(append([]byte{streamVersion}, self.announce()...)); err != nil {
		return err
	}
	return s.Close()
}

// serve serves an accepted connection until it ends.
func (m *Mesh) serve(ctx context.Context, conn *quic.Conn) {
	state := conn.ConnectionState().TLS
	if state.NegotiatedProtocol == ALPNClient || state.NegotiatedProtocol == ALPNWeb {
		if m.cfg.Clients == nil {
			_ = conn.CloseWithError(wire.CloseForbidden, "this node serves no clients")
			return
		}
		m.cfg.Clients(ctx, conn, m.wg.Go)
		return
	}
	switch state.NegotiatedProtocol {
	case alpnEnroll:
		m.serveEnroll(ctx, conn)
		return
	case alpnProbe:
		m.serveProbe(ctx, conn)
		return
	}
	name, err := identity.NameOf(state.PeerCertificates[0], m.cfg.Cluster)
	node := name.Node
	isLink := state.NegotiatedProtocol == ALPNLink || state.NegotiatedProtocol == alpnOutbound
	if err == nil && isLink && m.dials(Member{ID: node, Site: name.Site, Outbound: state.NegotiatedProtocol == alpnOutbound}) {
		err = fmt.Errorf("%w: %s", ErrNotDialler, node)
	}
	if err != nil {
		m.reportRejection(conn.RemoteAddr(), err)
		_ = conn.CloseWithError(closeNotDialler, "the other node must dial this link")
		return
	}
	m.watchRefusal(conn)
	if m.admitConn(ctx, node, conn) != nil {
		return
	}
	if err := sendWelcome(conn, m.process); err != nil {
		_ = conn.CloseWithError(wire.CloseProtocol, err.Error())
		return
	}
	if isLink && !m.awaitChosen(ctx, conn) {
		_ = conn.CloseWithError(wire.CloseNormal, "not chosen")
		return
	}
	if isLink {
		l := m.newLink(node, conn)
		if m.cfg.DialTCP != nil && !l.tunnelled() {
			m.wg.Go(func() { m.closeWhenStalled(l) })
		}
		m.serveLink(ctx, l)
		return
	}
	m.serveStreams(ctx, m.newLink(node, conn), map[byte]Handler{StreamGossip: m.handlers[StreamGossip], StreamKeys: m.handlers[StreamKeys], streamMembers: m.serveMembers})
}

// serveLink makes l the link to its node and serves it until it ends.
func (m *Mesh) serveLink(ctx context.Context, l *link) {
	m.recordLink(l)
	m.linkConns.Store(l.conn, true)
	defer m.linkConns.Delete(l.conn)
	if old := m.table.linkUp(l); old != nil {
		_ = old.conn.CloseWithError(closeReplaced, "replaced by a newer link")
	}
	m.closeUnadmitted() // the peer may have been revoked since the handshake
	if !l.tunnelled() {
		m.tunnels.closeCarriers(l.node)
	}
	m.log.Info("link up", "peer", l.node, "addr", l.conn.RemoteAddr().String())
	if l.site {
		m.wg.Go(func() { m.followMembers(ctx, l) })
	}
	m.serveStreams(ctx, l, m.handlers)
	cause := context.Cause(l.conn.Context())
	var app *quic.ApplicationError
	graceful := errors.As(cause, &app) && app.Remote && app.ErrorCode == wire.CloseShuttingDown
	m.table.linkDown(l, graceful)
	if errors.As(cause, &app) && app.Remote && app.ErrorCode == closeNotAdmitted {
		m.log.Error("another node refuses this node's connections; check whether this node was revoked", "peer", l.node, "reason", app.ErrorMessage)
	}
	if ctx.Err() == nil {
		m.log.Info("link down", "peer", l.node, "reason", cause)
	}
}

// serveStreams serves the streams that a node opens until the connection ends.
func (m *Mesh) serveStreams(ctx context.Context, l *link, handlers map[byte]Handler) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(l.conn.Context(), cancel)()
	for {
		s, err := l.conn.AcceptStream(ctx)
		if err != nil {
			break
		}
		m.wg.Go(func() { m.dispatch(ctx, l, handlers, s) })
	}
	if yielded(ctx) {
		_ = l.conn.CloseWithError(closeReplaced, "this process is a duplicate")
	}
	_ = l.conn.CloseWithError(wire.CloseShuttingDown, "the node is shutting down") // nothing happens if it was closed before
}

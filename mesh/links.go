package mesh

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/quic-go/quic-go"

	"github.com/starling-im/starling/identity"
	"github.com/starling-im/starling/wire"
)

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

// keepsLink reports whether maintainLink is responsible for p. A leaf dials only within its site.
func (m *Mesh) keepsLink(p Member) bool {
	return p.ID != m.cfg.Node && m.dials(p) && (!m.isLeaf() || p.Region == m.cfg.Region)
}

// maintainLinks maintains a link to each member that this node dials.
func (m *Mesh) maintainLinks(ctx context.Context) {
	kept := make(map[string]bool)
	ended := make(chan string)
	for {
		view := m.View()
		m.updateParents(view)
		for _, p := range view.Members {
			if kept[p.ID] || !m.keepsLink(p) {
				continue
			}
			if _, wanted := m.table.wanted(p.ID); !wanted {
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
		if !wanted || !m.keepsLink(p) {
			return
		}
		began := time.Now()
		conn, err := m.dialLink(ctx, view, p)
		if errors.Is(err, errReturned) {
			continue
		}
		if err != nil {
			m.log.Debug("link not up", "peer", id, "addr", p.Addr, "err", err)
			conn = nil
		}
		for addr := p.Addr; conn != nil; {
			if !m.keepsLink(p) { // this node became a leaf during the dial
				_ = conn.CloseWithError(closeMoved, "not chosen")
				return
			}
			conn, addr = m.serveUntilMoved(ctx, id, addr, conn)
		}
		if time.Since(began) > stableAfter && err == nil {
			failures = 0
		}
		m.pause(ctx, view, p, backoff(failures, backoffMin, backoffMax))
		failures++
	}
}

var errReturned = errors.New("the node has returned during the dial")

// dialLink dials a node, and gives up with errReturned if the node returns meanwhile. A handshake with its
// previous process would otherwise hold up the link until dialTimeout.
func (m *Mesh) dialLink(ctx context.Context, view *View, p Member) (*quic.Conn, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	m.wg.Go(func() {
		m.awaitReturn(ctx, view, p)
		cancel(errReturned)
	})
	conn, _, err := m.dial(ctx, p.Addr, m.linkALPN(), p.ID)
	if err != nil {
		return nil, cmp.Or(context.Cause(ctx), err)
	}
	return conn, nil
}

// pause waits for d, or until the node changes its address or comes back up.
func (m *Mesh) pause(ctx context.Context, view *View, p Member, d time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, d)
	defer cancel()
	m.awaitReturn(ctx, view, p)
}

// awaitReturn waits until the node, which is p in view, changes its address or comes back up.
func (m *Mesh) awaitReturn(ctx context.Context, view *View, p Member) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-view.Next():
		}
		view = m.View()
		now, _ := view.Member(p.ID)
		if now.Addr != p.Addr || now.State.Here() && !p.State.Here() {
			return
		}
		p = now
	}
}

// serveUntilMoved serves a dialed link until it closes. If a new address or a better path was
// found, it returns the replacement connection and its address.
func (m *Mesh) serveUntilMoved(ctx context.Context, id, addr string, conn *quic.Conn) (*quic.Conn, string) {
	var next *quic.Conn
	l, found := m.newLink(id, conn), make(chan struct{})
	m.wg.Go(func() {
		defer close(found)
		if next, addr = m.findMoved(ctx, l, addr); next != nil {
			_ = conn.CloseWithError(closeMoved, "switching to another path to the node")
		}
	})
	m.serveLink(ctx, l)
	<-found
	return next, addr
}

// findMoved returns a replacement for l once the node is reachable at a newly gossiped address
// or over a better path, or nil if l closes first. The node must authenticate on the new
// connection, so forged gossip cannot break a working link.
func (m *Mesh) findMoved(ctx context.Context, l *link, addr string) (*quic.Conn, string) {
	id, conn := l.node, l.conn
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
			case <-l.state.moves:
				if next := m.moveLink(ctx, l, addr); next != nil {
					return next, addr
				}
			case <-conn.Context().Done():
			}
			continue
		}
		// A detour would succeed although the address is unreachable, and replace a link that works.
		next, _, err := m.dialAny(ctx, p.Addr, m.linkALPN(), id, m.attempts(p.Addr, m.linkALPN(), id))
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
		m.cfg.Clients(ctx, conn, &m.wg)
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
	isUplink, isProxy := state.NegotiatedProtocol == alpnUplink, state.NegotiatedProtocol == alpnProxy
	if err == nil && (isUplink && (m.site || !name.Site) || isProxy && (m.site || name.Site) || isLink && m.isLeaf() && name.Region != m.cfg.Region) {
		err = fmt.Errorf("%w: %s", ErrNotDialler, node)
	}
	if err != nil {
		m.reportRejection(conn.RemoteAddr(), err)
		_ = conn.CloseWithError(closeNotDialler, "the other node must dial this link")
		return
	}
	if state.NegotiatedProtocol == alpnScreen {
		m.serveScreen(ctx, node, conn)
		return
	}
	if isProxy {
		if err := m.serveProxy(ctx, node, conn); err != nil {
			closeRefused(conn, err)
		}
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
	if isUplink {
		m.serveHub(ctx, node, conn)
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

// replaceLink makes l the link to its node.
func (m *Mesh) replaceLink(l *link) {
	if old := m.table.linkUp(l); old != nil {
		_ = old.conn.CloseWithError(closeReplaced, "replaced by a newer link")
	}
}

// serveLink makes l the link to its node and serves it until it ends.
func (m *Mesh) serveLink(ctx context.Context, l *link) {
	m.recordLink(l)
	m.linkConns.Store(l.conn, true)
	defer m.linkConns.Delete(l.conn)
	m.table.detours.noteLink(l, !l.tunnelled() || m.tunnels.carrierTo(l.node) != nil)
	m.replaceLink(l)
	m.checkLink(l) // the peer may have been revoked since the handshake
	if !l.tunnelled() && l.far.Load() == nil {
		m.tunnels.closeCarriers(l.node)
	}
	m.log.Info("link up", "peer", l.node, "addr", l.addr().String())
	if m.site && l.uplink != nil {
		m.wg.Go(func() { m.followRoutes(l) })
	} else if l.site {
		m.wg.Go(func() { m.followMembers(ctx, l) })
	} else {
		m.wg.Go(func() { m.watchPath(ctx, l) })
	}
	if m.onDatagram != nil && l.uplink == nil { // an uplink's datagrams belong to flows
		m.wg.Go(func() { m.receiveDatagrams(ctx, l) })
	}
	m.serveStreams(ctx, l, m.handlers)
	cause := context.Cause(l.conn.Context())
	var app *quic.ApplicationError
	m.table.linkDown(l, closedWith(l.conn, wire.CloseShuttingDown))
	if errors.As(cause, &app) && app.Remote && app.ErrorCode == closeNotAdmitted {
		m.log.Error("another node refuses this node's connections; unless this node is leaving the cluster, check whether it was revoked", "peer", l.node, "reason", app.ErrorMessage)
	}
	if ctx.Err() == nil {
		m.log.Info("link down", "peer", l.node, "reason", cause)
	}
}

// acceptStreams dispatches the streams that a node opens until the connection or ctx ends.
func (m *Mesh) acceptStreams(ctx context.Context, l *link, handlers map[byte]Handler) {
	for {
		s, err := l.conn.AcceptStream(ctx)
		if err != nil {
			return
		}
		s.ReleaseStreamCredit()
		m.wg.Go(func() { m.dispatch(ctx, l, handlers, s) })
	}
}

// serveStreams serves the streams that a node opens until the connection ends.
func (m *Mesh) serveStreams(ctx context.Context, l *link, handlers map[byte]Handler) {
	ctx, cancel := during(ctx, l.conn)
	defer cancel()
	m.acceptStreams(ctx, l, handlers)
	if yielded(ctx) {
		_ = l.conn.CloseWithError(closeReplaced, "this process is a duplicate")
	}
	_ = l.conn.CloseWithError(wire.CloseShuttingDown, "the node is shutting down") // nothing happens if it was closed before
}

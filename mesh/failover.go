package mesh

import (
	"context"
	"fmt"
	"net"
	"time"

	"github.com/starling-im/starling/identity"
	"github.com/starling-im/starling/wire"
)

const (
	// uplinkRetryMin and uplinkRetryMax bound the pause after a failed handshake or a short-lived uplink.
	uplinkRetryMin, uplinkRetryMax = 100 * time.Millisecond, 2 * time.Minute
	// A leaf with a poor hub or path looks for a better one after a pause within these bounds.
	improveMin, improveMax = 5 * time.Second, 10 * time.Minute
	// suspectAfter, plus three round trips, is how long packets are unanswered before a leaf looks
	// for another hub.
	suspectAfter = 2 * time.Second
)

// maintainUplink keeps an uplink whenever this node is a leaf. It runs one handshake at a time.
func (m *Mesh) maintainUplink(ctx context.Context) {
	failed := map[candidate]bool{}
	for failures, timeouts := 0, 0; ctx.Err() == nil; {
		if view := m.View(); !m.isLeaf() {
			select {
			case <-view.Next():
			case <-ctx.Done():
			}
			continue
		}
		// A path can pass knocks and drop handshakes, so TCP gets every third attempt.
		r, ok := m.findHub(ctx, avoidRounds, func(c candidate) bool { return !failed[c] && (c.tcp || timeouts%3 != 2) })
		if !ok {
			if excluded := m.admitted.Load().NoHubIn; m.isLeaf() && len(m.cfg.UplinkRegions)+len(excluded) > 0 {
				m.log.Warn("no node of the regions that are allowed for the uplink answers", "uplink_regions", m.cfg.UplinkRegions, "excluded_by_residency", excluded)
			}
			clear(failed)
			if r, ok = m.findHub(ctx, -1, func(candidate) bool { return true }); !ok {
				continue
			}
		}
		l, err := m.dialHub(ctx, r)
		if m.leaf.failing.Store(err != nil); err != nil {
			if failed[r.candidate] = true; isRejection(err) {
				failed[candidate{r.node, r.addr, !r.tcp}] = true
			} else {
				timeouts++
			}
		} else {
			timeouts = 0
			clear(failed)
			began := time.Now()
			if m.serveUplinks(ctx, l); time.Since(began) > stableAfter {
				failures = 0
			}
		}
		select {
		case <-time.After(backoff(failures, uplinkRetryMin, uplinkRetryMax)):
		case <-m.leaf.retry:
		case <-ctx.Done():
		}
		failures++
	}
}

// dialHub shakes hands with the ordinary node that has answered, whichever it is.
func (m *Mesh) dialHub(ctx context.Context, r response) (l *link, err error) {
	ctx, cancel := context.WithTimeout(ctx, 2*slowTimeout)
	defer cancel()
	over, to, carrier := m.transport, net.Addr(r.udp), ""
	defer func() {
		if err = wrapRejection(err); err != nil {
			m.tunnels.closeCarriers(carrier)
			m.log.Debug("uplink not up", "addr", r.addr, "err", err)
		}
		if isRejection(err) {
			m.reportRejection(stringAddr(r.addr), err)
		}
	}()
	if r.tcp {
		opening, cancel := context.WithTimeout(ctx, slowTimeout/2)
		defer cancel()
		if carrier, err = m.tunnels.startCarrier(opening, r.raw, ""); err != nil {
			return nil, err
		}
		over, to = m.tunnels.transport, nodeAddr(carrier)
	}
	conn, err := m.dialWelcomed(ctx, over, to, alpnUplink, "")
	if err != nil {
		return nil, err
	}
	name, _ := identity.NameOf(conn.ConnectionState().TLS.PeerCertificates[0], m.cfg.Cluster) // the handshake has verified it
	if name.Site || !m.allowsHub(name.Region) || !m.isLeaf() {
		_ = conn.CloseWithError(closeMoved, "not chosen")
		return nil, fmt.Errorf("%w: %s in %s cannot be this node's hub", ErrOtherNode, name.Node, name.Region)
	}
	return m.newLink(name.Node, conn), nil
}

// serveUplinks serves l, and then each better uplink that has replaced it.
func (m *Mesh) serveUplinks(ctx context.Context, l *link) {
	for l != nil {
		old, better := l, make(chan *link)
		m.wg.Go(func() {
			next := m.improveUplink(ctx, old)
			if next != nil {
				_ = old.conn.CloseWithError(closeMoved, "switching to another uplink")
			}
			better <- next
		})
		m.serveUplink(ctx, old)
		if l = <-better; ctx.Err() == nil && (l == nil || l.node != old.node) {
			m.tunnels.closeCarriers(old.node)
		}
		if closedWith(old.conn, wire.CloseShuttingDown) {
			m.leaf.stopping, m.leaf.stoppedAt = old.node, time.Now()
		}
	}
}

// improveUplink returns a replacement for l, or nil once l has ended. It looks for one while the hub
// is silent, drains, reaches no majority of the ordinary nodes, or is connected over TCP.
func (m *Mesh) improveUplink(ctx context.Context, l *link) *link {
	up, cancel := during(ctx, l.conn)
	defer cancel()
	pause, fine := improveMin, time.Now()
	for sleep(up, pathCheckInterval); up.Err() == nil; sleep(up, pathCheckInterval) {
		silent, isolated := m.judgeHub()
		state := func(id string) State { p, _ := m.View().Member(id); return p.State }
		draining := state(l.node) == Draining
		var keep func(candidate) bool
		switch {
		case silent:
			keep = func(c candidate) bool { return c.node != "" && c.node != l.node && c.tcp == l.tunnelled() }
		case draining && (pause == improveMin || time.Since(fine) > pause):
			keep = func(c candidate) bool { return state(c.node) == Alive }
		case !draining && !isolated && !l.tunnelled():
			pause, fine = improveMin, time.Now()
			continue
		case time.Since(fine) < pause+10*l.rtt():
			continue
		case isolated && time.Since(m.leaf.moved) > min(improveMax, improveMin<<min(m.leaf.moves, 10)):
			keep = func(c candidate) bool { return c.node != "" && m.table.to(c.node) == nil }
		default:
			keep = func(c candidate) bool { return l.tunnelled() && c.node == l.node && !c.tcp }
		}
		if !silent {
			pause, fine = min(2*pause, improveMax), time.Now()
		}
		r, ok := m.findHub(up, 3, keep)
		if !ok {
			continue
		}
		if silent && m.hubAnswers(up, l) {
			if r.raw != nil {
				_ = r.raw.Close()
			}
			continue
		}
		if next, err := m.dialHub(ctx, r); err == nil {
			if time.Since(m.leaf.moved) > 3*improveMax {
				m.leaf.moves = 0
			}
			m.leaf.moved, m.leaf.moves = time.Now(), m.leaf.moves+1
			return next
		}
	}
	return nil
}

// hubAnswers distinguishes a line that has just returned from a dead hub.
func (m *Mesh) hubAnswers(ctx context.Context, l *link) bool {
	answered, err := l.ping(ctx)
	silent, _ := m.judgeHub()
	return ctx.Err() == nil && (answered || err != nil || !silent)
}

// judgeHub reports whether the hub's answers are overdue, and whether it lacks a majority.
func (m *Mesh) judgeHub() (silent, isolated bool) {
	f := &m.leaf
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.hub == nil {
		return false, false
	}
	return time.Duration(f.hub.uplink.overdue.Load()) > suspectAfter+3*f.hub.rtt(), 2*len(f.routes) <= f.ordinary
}

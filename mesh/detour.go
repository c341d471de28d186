package mesh

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/quic-go/quic-go"
)

// A detour is a tunnel between two nodes that could dial each other, through one relay. Either end
// may choose the relay, and tells the other one through it. The dialer then moves a direct link into
// the tunnel. A link that is there already only changes its relay, which QUIC does not notice.

const (
	// detourHops lets only the chosen relay forward a packet.
	detourHops = 1
	// maxRelayCandidates limits the neighbors that one search probes.
	maxRelayCandidates = 16
	// relaySearchTimeout limits the wait for the first echo of a search.
	relaySearchTimeout = 2 * time.Second
	// lossWeight converts loss into delay: 10% of loss doubles a path's cost. That is more than the
	// mean delay, because loss also holds up the packets behind it and shrinks the congestion window.
	lossWeight = 10
	// minLossDelay is what a lost packet costs beyond a round trip: the peer's delay of its acks.
	minLossDelay = 30 * time.Millisecond
	// fullRelayDelay is added to the cost of a relay that is at its limit, or whose spare rate is less
	// than relayHeadroom times the link's. The second keeps a link from returning to a relay that it filled.
	fullRelayDelay = time.Second
	relayHeadroom  = 1.5
	// A direct path must be good for minReturnDelay after a break before a link returns to it, and for
	// poorReturnDelay after loss, which takes more probes to measure. The delay doubles, up to
	// maxReturnDelay, if the path fails again within flapMemory.
	minReturnDelay, poorReturnDelay, maxReturnDelay = 15 * time.Second, time.Minute, 5 * time.Minute
	flapMemory                                      = 10 * time.Minute
	// lastingDetour is the age from which a detour's round trip counts as the distance between its ends.
	lastingDetour = 30 * time.Minute
)

var errNoRelay = errors.New("no other node reaches it")

// pathCost ranks paths by their round trip and their loss in one direction.
func pathCost(rtt time.Duration, loss float64) time.Duration {
	return rtt + time.Duration(lossWeight*loss*float64(rtt+minLossDelay))
}

// A detour is what a node remembers of the detours to one peer. It outlasts links.
type detour struct {
	via    string // the relay; "" while the path is direct
	chosen time.Time
	poor   bool // the direct path worked, but badly
	// began and ended are the times of the latest move into a tunnel and out of it.
	began, ended time.Time
	returnDelay  time.Duration
	directRTT    time.Duration // the least round trip of the last direct link; 0 if there was none
	count        uint64        // of moves into a tunnel
	// outages counts the failures of the direct path. One is counted only once the peer proves to have
	// been running, so that its restarts are not. silentProcess is the peer's process until then.
	outages       uint64
	silentProcess string
}

func (d detour) active() bool { return d.began.After(d.ended) }

// detours holds the detours by peer.
type detours struct {
	mu  sync.Mutex
	all map[string]*detour
}

func (d *detours) get(node string) detour {
	d.mu.Lock()
	defer d.mu.Unlock()
	if found := d.all[node]; found != nil {
		return *found
	}
	return detour{}
}

func (d *detours) update(node string, change func(*detour)) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.all == nil {
		d.all = map[string]*detour{}
	}
	if d.all[node] == nil {
		d.all[node] = new(detour)
	}
	change(d.all[node])
}

// prune forgets the nodes that are no longer members.
func (d *detours) prune(view *View) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for node := range d.all {
		if _, ok := view.Member(node); !ok {
			delete(d.all, node)
		}
	}
}

// noteLink records that l has become the link to its node. isDirect means that it uses UDP or a carrier.
func (d *detours) noteLink(l *link, isDirect bool) {
	if d.get(l.node) == (detour{}) {
		return
	}
	now := time.Now()
	d.update(l.node, func(d *detour) {
		d.endSilence(l)
		switch {
		case isDirect && d.active():
			d.via, d.ended = "", now
		case isDirect:
			d.via = ""
		case d.via != "":
			d.begin(now)
		}
	})
}

// endSilence records that l works.
func (d *detour) endSilence(l *link) {
	if d.silentProcess != "" && d.silentProcess == l.process.id {
		d.outages++
	}
	d.silentProcess = ""
}

// begin records that the link uses the relay.
func (d *detour) begin(now time.Time) {
	if d.active() {
		return
	}
	if d.ended.IsZero() || now.Sub(d.ended) > flapMemory {
		d.returnDelay = 0
	}
	least := minReturnDelay
	if d.poor {
		least = poorReturnDelay
	}
	d.began, d.returnDelay = now, min(max(least, 2*d.returnDelay), maxReturnDelay)
	d.count++
}

// mayDetour reports whether this node and a peer both take detours. A node that cannot be dialed
// has parents instead, and an older release would not answer through the relay.
func (m *Mesh) mayDetour(node string) bool {
	p, _ := m.View().Member(node)
	return p.detours && !p.Outbound && !p.Site && !m.cfg.Outbound
}

// lossTo returns the recent share of lost packets on the link to a node.
func (m *Mesh) lossTo(node string) float64 {
	if l := m.table.to(node); l != nil {
		return l.state.recentLoss()
	}
	return 0
}

// mayRelay reports whether p is willing to forward packets, and this node reaches it directly.
func (m *Mesh) mayRelay(p Member) bool {
	willing := p.State == Alive && !p.NoForwarding && !p.Outbound && !p.Site
	return willing && !p.Silent && m.tunnels.isNeighbor(p.ID)
}

// relayCandidates returns the neighbors that promise the shortest way to a node.
func (m *Mesh) relayCandidates(node string) []Member {
	view := m.View()
	to, _ := view.Member(node)
	all := slices.DeleteFunc(slices.Clone(view.Members), func(p Member) bool { return p.ID == node || !m.mayRelay(p) })
	estimate := func(p Member) time.Duration { return p.MinRTT + p.Coordinate.RTT(to.Coordinate) }
	slices.SortStableFunc(all, func(a, b Member) int { return cmp.Compare(estimate(a), estimate(b)) })
	return all[:min(len(all), maxRelayCandidates)]
}

// A relayOffer is a relay that has a working path to a peer, in both directions.
type relayOffer struct {
	via  string
	cost time.Duration
}

// offer rates the relay of an echo from node.
func (m *Mesh) offer(node string, e echoed) relayOffer {
	needed := 0.0
	if l := m.table.to(node); l != nil && e.via != m.tunnels.firstHop(node) { // the current relay has counted the link
		needed = relayHeadroom * l.state.recentRate()
	}
	cost := pathCost(e.rtt, e.loss)
	if float64(e.spare) <= needed {
		cost += fullRelayDelay
	}
	return relayOffer{e.via, cost}
}

// findRelays probes a node through each candidate, and returns the relays by cost. It stops waiting
// once no later echo could be cheaper than the best, but not before the relay include has answered,
// unless that is "".
func (m *Mesh) findRelays(ctx context.Context, node, include string) (offers []relayOffer) {
	candidates := m.relayCandidates(node)
	echoes, began := make(chan echoed, len(candidates)), time.Now()
	for _, p := range candidates {
		probe := pathMessage{kind: pathProbe, id: m.pendingProbes.add(node, echoes), loss: m.lossTo(p.ID)}
		m.tunnels.sendPathMessage(node, p.ID, probe)
	}
	timeout := time.NewTimer(relaySearchTimeout)
	defer timeout.Stop()
	for range candidates {
		select {
		case e := <-echoes:
			offers = append(offers, m.offer(node, e))
		case <-timeout.C:
			return offers
		case <-ctx.Done():
			return nil
		}
		slices.SortStableFunc(offers, func(a, b relayOffer) int { return cmp.Compare(a.cost, b.cost) })
		if include == "" || slices.ContainsFunc(offers, func(o relayOffer) bool { return o.via == include }) {
			timeout.Reset(min(offers[0].cost, relaySearchTimeout) - time.Since(began))
		}
	}
	return offers
}

// chooseRelay routes the packets for a node through via, and asks that node to do the same. kind is
// pathBroken or pathPoor.
func (m *Mesh) chooseRelay(node, via string, kind byte) {
	m.tunnels.sendPathMessage(node, via, pathMessage{kind: kind, id: m.pendingProbes.add(node, nil)})
	m.useRelay(node, via, kind)
	m.table.detours.update(node, func(d *detour) { d.chosen = time.Now() })
}

// followDetour adopts the relay that a peer has chosen. If both ends choose at once, the dialer wins.
func (m *Mesh) followDetour(node, via string, kind byte) {
	p, _ := m.View().Member(node)
	if via == node || m.dials(p) && time.Since(m.table.detours.get(node).chosen) < relaySearchTimeout {
		return
	}
	m.useRelay(node, via, kind)
}

func (m *Mesh) useRelay(node, via string, kind byte) {
	l := m.table.to(node)
	m.table.detours.update(node, func(d *detour) {
		d.via = via
		if !d.active() {
			d.poor = kind == pathPoor
		}
		if l != nil && l.tunnelled() {
			d.begin(time.Now())
		} else if l != nil {
			d.directRTT = l.stats().MinRTT
		}
	})
	m.tunnels.closeCarriers(node) // packets would prefer one, although it has failed too
	m.log.Info("chose a relay for a link", "peer", node, "relay", via, "direct_path_works", kind == pathPoor)
	if l == nil {
		return
	}
	l.state.pathChanged()
	if l.tunnelled() {
		m.table.republish()
	} else {
		l.state.requestMove()
	}
}

// dialDetour finds a relay for a node without a working link, and dials through it.
func (m *Mesh) dialDetour(ctx context.Context, alpn, node string) (*quic.Conn, error) {
	offers := m.findRelays(ctx, node, "")
	if len(offers) == 0 || m.tunnels.carrierTo(node) != nil { // TCP gets through, and is preferred
		return nil, errNoRelay
	}
	m.chooseRelay(node, offers[0].via, pathBroken)
	return m.dialWelcomed(ctx, m.tunnels.transport, nodeAddr(node), alpn, node)
}

// moveLink returns the connection that replaces l after requestMove, or nil: a tunnel for a direct
// link, and the reverse.
func (m *Mesh) moveLink(ctx context.Context, l *link, addr string) *quic.Conn {
	attempts := m.attempts(addr, m.linkALPN(), l.node)[:1]
	if !l.tunnelled() {
		attempts[0].dial = func(ctx context.Context) (*quic.Conn, error) {
			return m.dialWelcomed(ctx, m.tunnels.transport, nodeAddr(l.node), m.linkALPN(), l.node)
		}
	}
	next, _, err := m.dialAny(ctx, addr, m.linkALPN(), l.node, attempts)
	if err != nil {
		m.log.Debug("cannot move a link to another path", "peer", l.node, "err", err)
	}
	return next
}

// distance returns the round trip of l as placement should see it; see Member.Distance.
func (d *detours) distance(l *link) time.Duration {
	if !l.tunnelled() {
		return l.rtt()
	}
	if now := d.get(l.node); now.via != "" && time.Since(now.began) < lastingDetour {
		return now.directRTT
	}
	return l.rtt()
}

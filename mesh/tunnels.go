package mesh

import (
	"context"
	"crypto/tls"
	"slices"
	"sync"
	"time"

	"github.com/quic-go/quic-go"
)

const (
	// tunnelHops is how many nodes may forward a packet: one parent of each endpoint.
	tunnelHops = 2
	// tunnelQueue bounds the packets that wait for a neighbor, or for QUIC.
	tunnelQueue = 256
	// packetMax bounds a packet with its two ids, in bytes.
	packetMax = 3 + 2*nameMax + 1452
	// pipeIdle is how long a stream for tunnels stays open without packets.
	pipeIdle = 30 * time.Second
	// routeFresh is how long a route is trusted after a packet arrived over it. After that, packets
	// are sent over all routes until another one arrives.
	routeFresh = 300 * time.Millisecond
	// routesMax limits the neighbors that get a copy of one packet, and routesKnown the size of the
	// route cache.
	routesMax   = 3
	routesKnown = 4096
)

// tunnels sends packets to nodes that UDP does not reach, and forwards other nodes' packets.
type tunnels struct {
	m         *Mesh
	conn      *tunnelConn
	transport *quic.Transport
	limit     *forwardLimit

	mu     sync.Mutex
	ctx    context.Context    // Run's context; nil when not running
	pipes  map[string][]*pipe // by neighbor; the first is used
	routes map[string]route
}

// route records through which neighbor, and when, a node's last packet arrived.
type route struct {
	via      string
	lastSeen time.Time
}

func newTunnels(m *Mesh) *tunnels {
	t := &tunnels{m: m, limit: newForwardLimit(m.cfg), pipes: make(map[string][]*pipe), routes: make(map[string]route)}
	t.conn = newTunnelConn(m.cfg.Node, t.send)
	t.transport = &quic.Transport{Conn: t.conn, ConnectionIDLength: 8, StatelessResetKey: m.cfg.resetKey(), ConnContext: m.beginHandshake}
	return t
}

// listen enables tunneling until ctx ends, and listens for tunneled links.
func (t *tunnels) listen(ctx context.Context) (*quic.Listener, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.ctx = ctx
	config := t.m.nodesTLS(nodeALPNs...)
	config.GetConfigForClient = func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		t.m.recordProcess(hello)
		return nil, nil
	}
	return t.transport.Listen(config, t.m.patient(listenConfig(func(*quic.Conn) bool { return true })))
}

// end prevents new goroutines from joining Run. memberlist keeps dialing briefly after its
// shutdown.
func (t *tunnels) end() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.ctx = nil
}

func (t *tunnels) close() {
	_ = t.transport.Close()
	_ = t.conn.Close()
}

// spawn runs f in a goroutine that Run waits for. It returns false if the mesh is not running.
func (m *Mesh) spawn(f func(context.Context)) bool {
	m.tunnels.mu.Lock()
	defer m.tunnels.mu.Unlock()
	ctx := m.tunnels.ctx
	if ctx == nil || ctx.Err() != nil {
		return false
	}
	m.wg.Go(func() { f(ctx) })
	return true
}

// receive delivers a neighbor's packet locally, or forwards it. Site nodes forward nothing.
func (t *tunnels) receive(p packet, from string) {
	if p.from != from && t.m.Site(from) != "" {
		return
	}
	isPathMessage := len(p.data) > 0 && p.data[0] == pathPacket
	if !isPathMessage { // those also try relays that are not in use
		t.learnRoute(p.from, from)
	}
	switch {
	case p.to == t.m.cfg.Node && isPathMessage:
		t.receivePathMessage(p.from, from, p.data)
	case p.to == t.m.cfg.Node:
		if !t.conn.receive(p) {
			t.m.meter.tunnel.Add(1)
		}
	case p.hops > 0 && !t.m.site:
		if l := t.m.table.to(p.to); l != nil && l.leaf() {
			return // from a site of an earlier release
		}
		if isPathMessage {
			p.data = t.annotate(p.data, p.to)
		}
		p.hops--
		if next := t.next(p.to, from); len(next) > 0 && t.limit.admit(p, t.m.Site(from) != "") {
			t.forward(p, next)
		}
	}
}

// learnRoute records that a packet from node arrived through via. It does not replace a fresh
// route.
func (t *tunnels) learnRoute(node, via string) {
	now := time.Now()
	t.mu.Lock()
	defer t.mu.Unlock()
	r, ok := t.routes[node]
	if ok && r.via != via && now.Sub(r.lastSeen) < routeFresh {
		return
	}
	if !ok && len(t.routes) >= routesKnown {
		clear(t.routes)
	}
	t.routes[node] = route{via, now}
}

// send sends a packet of this node's own. A detour comes before a direct link, which it is about to
// replace.
func (t *tunnels) send(p packet) {
	if !t.onDetour(p.to) {
		t.forward(p, t.next(p.to, ""))
		return
	}
	p.hops = detourHops
	t.forward(p, []string{t.firstHop(p.to)})
}

// onDetour reports whether this node's packets for node go through a chosen relay.
func (t *tunnels) onDetour(node string) bool { return t.firstHop(node) != node }

// firstHop returns the relay that was chosen for node, or node itself if there is none or a carrier
// leads there.
func (t *tunnels) firstHop(node string) string {
	if via := t.m.table.detours.get(node).via; via != "" && t.m.mayDetour(node) && t.carrierTo(node) == nil {
		return via
	}
	return node
}

// forward sends a packet to each of some neighbors.
func (t *tunnels) forward(p packet, neighbors []string) {
	for _, via := range neighbors {
		if pipe := t.pipe(via); pipe != nil && !pipe.put(p) {
			t.m.meter.tunnel.Add(1)
		}
	}
}

// next returns the next hops toward node: the node itself if it is a neighbor, or else a fresh
// route, or else all candidates. A packet never returns to the neighbor from.
func (t *tunnels) next(node, from string) []string {
	if t.isNeighbor(node) {
		return []string{node}
	}
	t.mu.Lock()
	r := t.routes[node]
	t.mu.Unlock()
	if r.via != from && time.Since(r.lastSeen) < routeFresh && t.isNeighbor(r.via) {
		return []string{r.via}
	}
	return slices.DeleteFunc(t.relaysTo(node), func(via string) bool { return via == from })
}

// reaches reports whether some neighbor may be able to forward packets to node.
func (t *tunnels) reaches(node string) bool { return len(t.relaysTo(node)) > 0 }

// relaysTo returns the neighbors that may forward packets to node: those among its parents, or else
// this node's parents, which are linked to them.
func (t *tunnels) relaysTo(node string) []string {
	if t.m.isLeaf() {
		return nil
	}
	to, _ := t.m.View().Member(node)
	if !to.Outbound && !t.m.cfg.Outbound {
		return nil // both are dialable; see detour.go
	}
	var all []string
	for _, parents := range [][]string{to.Parents, t.m.gossip.parents()} {
		for _, id := range parents {
			if id != node && t.isNeighbor(id) && !slices.Contains(all, id) {
				all = append(all, id)
			}
		}
		if len(all) > 0 {
			break
		}
	}
	return all[:min(len(all), routesMax)]
}

// isNeighbor reports whether this node has a direct link or a carrier to node.
func (t *tunnels) isNeighbor(node string) bool {
	if t.carrierTo(node) != nil {
		return true
	}
	l := t.m.table.to(node)
	return l != nil && !l.tunnelled() && !l.leaf()
}

// pipe returns the pipe to a neighbor, creating it if needed, or nil if there is no direct
// connection.
func (t *tunnels) pipe(node string) *pipe {
	l := t.m.table.to(node)
	t.mu.Lock()
	defer t.mu.Unlock()
	if all := t.pipes[node]; len(all) > 0 {
		return all[0]
	}
	if l == nil || l.tunnelled() || t.ctx == nil || t.ctx.Err() != nil {
		return nil
	}
	p := newPipe(node, nil)
	t.pipes[node] = []*pipe{p}
	ctx := t.ctx
	t.m.wg.Go(func() { t.overLink(ctx, p, l) })
	return p
}

// drop unregisters a pipe.
func (t *tunnels) drop(p *pipe) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.pipes[p.node] = slices.DeleteFunc(t.pipes[p.node], func(q *pipe) bool { return q == p }); len(t.pipes[p.node]) == 0 {
		delete(t.pipes, p.node)
	}
}

// path returns the Member.Path of a tunneled link: "tcp", or "through" another node.
func (t *tunnels) path(node string) string {
	if t.carrierTo(node) != nil {
		return PathTCP
	}
	if via := t.firstHop(node); via != node {
		return pathThrough + via
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if r := t.routes[node]; r.via != "" {
		return pathThrough + r.via
	}
	return pathThrough + unknownRelay
}

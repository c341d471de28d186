package mesh

import (
	"context"
	"sync"
	"time"

	"golang.org/x/time/rate"
)

// Towards a leaf, a datagram has the name of its sender in front. Only ordinary nodes write that
// name. From a leaf it has none, because the uplink or the proxy connection identifies the sender.

const (
	// flowRate caps one flow in each direction, in bytes per second. One speaker needs a third of it.
	flowRate, flowBurst = 16 << 10, 8 << 10
	// fanOutRate caps the copies that a hub makes of one leaf's datagrams, in bytes per second.
	fanOutRate = 4 * datagramRate
)

// FilterFlows registers what decides which datagrams this node passes on to its leaves. newFilter is
// called for each flow of each leaf. Its result is not called concurrently, and must not block.
// FilterFlows must be called before Run.
func (m *Mesh) FilterFlows(newFilter func() func(p []byte) bool) { m.newFlowFilter = newFilter }

// hubFlows is the flows that one leaf has announced. The leaf is not trusted, so all of it is limited.
type hubFlows struct {
	mu   sync.Mutex
	byID map[FlowID]*hubFlow
	// These span all flows, because a leaf could renew a flow to reset its limits.
	received, copied *rate.Limiter
}

type hubFlow struct {
	nodes    flowNodes
	filter   func(p []byte) bool // may be nil
	up, down *rate.Limiter
}

func newHubFlows() *hubFlows {
	return &hubFlows{
		byID:     map[FlowID]*hubFlow{},
		received: rate.NewLimiter(uplinkMediaRate, uplinkMediaRate/10),
		copied:   rate.NewLimiter(fanOutRate, fanOutRate/10),
	}
}

// setFlow applies a controlFlow message.
func (h *hub) setFlow(body []byte) {
	id, ok := flowOf(body)
	if !ok {
		return
	}
	nodes := parseFlowNodes(body[len(id):])
	delete(nodes, h.leaf.node)
	h.flows.mu.Lock()
	defer h.flows.mu.Unlock()
	switch f := h.flows.byID[id]; {
	case len(nodes) == 0:
		delete(h.flows.byID, id)
	case f != nil:
		f.nodes = nodes
	case len(h.flows.byID) < MaxFlows:
		f = &hubFlow{nodes: nodes, up: rate.NewLimiter(flowRate, flowBurst), down: rate.NewLimiter(flowRate, flowBurst)}
		if h.m.newFlowFilter != nil {
			f.filter = h.m.newFlowFilter()
		}
		h.flows.byID[id] = f
	}
}

// destinations returns the nodes that get a datagram of the leaf, or none if it exceeds a cap.
func (fs *hubFlows) destinations(p []byte) flowNodes {
	id, ok := flowOf(p)
	now := time.Now()
	fs.mu.Lock()
	defer fs.mu.Unlock()
	f := fs.byID[id]
	if !ok || f == nil || !f.up.AllowN(now, len(p)) {
		return nil
	}
	if !fs.received.AllowN(now, len(p)) || !fs.copied.AllowN(now, len(p)*len(f.nodes)) {
		return nil
	}
	return f.nodes
}

// wants reports whether a datagram of a node goes on to the leaf.
func (fs *hubFlows) wants(from string, p []byte) bool {
	id, ok := flowOf(p)
	fs.mu.Lock()
	defer fs.mu.Unlock()
	f := fs.byID[id]
	return ok && f != nil && f.nodes[from] && (f.filter == nil || f.filter(p)) && f.down.AllowN(time.Now(), len(p))
}

// datagramFromLeaf copies a datagram of the leaf to the nodes of its flow.
func (h *hub) datagramFromLeaf(p []byte) {
	m := h.m
	h.leaf.traffic[classMedia].received.add(len(p), 1)
	h.leaf.uplink.window.noteVoice()
	nodes := h.flows.destinations(p)
	if nodes == nil {
		m.meter.datagramsDropped.Add(1)
	}
	for node := range nodes {
		proxy, proxied := h.proxies.Load(node)
		switch l := m.table.to(node); {
		case node == m.cfg.Node && m.onDatagram != nil:
			m.onDatagram(h.leaf.node, p)
		case proxied:
			proxy.(*link).sendDatagram(p)
		case l != nil && l.leaf():
			m.sendTowardsLeaf(l, h.leaf.node, p)
		default:
			m.meter.datagramsDropped.Add(1)
		}
	}
}

// sendTowardsLeaf sends a datagram from this ordinary node, or from one of its leaves, on the link to a leaf.
func (m *Mesh) sendTowardsLeaf(l *link, from string, p []byte) {
	if l.hub != nil {
		l.hub.datagramToLeaf(from, p)
	} else {
		l.sendDatagram(withName(from, p))
	}
}

func (h *hub) datagramToLeaf(from string, p []byte) {
	if h.flows.wants(from, p) {
		h.m.sendOverUplink(h.leaf, withName(from, p))
	}
}

// passDatagrams passes the datagrams of a proxy connection on to the leaf, until it or ctx ends.
func (h *hub) passDatagrams(ctx context.Context, proxy *link) {
	readDatagrams(ctx, proxy.conn, func(named []byte) {
		proxy.traffic[classMedia].received.add(len(named), 1)
		if from, p, ok := cutName(named); ok {
			h.datagramToLeaf(from, p)
		}
	})
}

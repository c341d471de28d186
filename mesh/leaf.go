package mesh

import (
	"bytes"
	"context"
	"encoding/binary"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quic-go/quic-go"

	"github.com/starling-im/starling/identity"
)

// leaf is the state of a site node that reaches the cluster through a hub.
type leaf struct {
	usage   usage
	flows   leafFlows
	search  atomic.Pointer[search]
	failing atomic.Bool   // the last handshake with a node that answered has failed
	retry   chan struct{} // signals new credentials or a new admission list
	// moved and moves slow down the switching between hubs that are all poor. See improveUplink.
	moved time.Time
	moves int
	// stopping is the last hub that shut down. It answers knocks for a moment after that.
	stopping  string
	stoppedAt time.Time

	mu       sync.Mutex // locked before table.mu
	hub      *link
	ordinary int // the number of admitted ordinary nodes
	routes   map[string]hubRoute
	links    map[string]*link // through the hub
	visits   map[string]*siteVisit
}

// A hubRoute says whether the hub passes streams on to an ordinary node. It is encoded as the state,
// the round trip in four bytes of microseconds, and a member record.
type hubRoute struct {
	state State
	rtt   time.Duration
	meta  meta
}

// isLeaf reports whether this node uses an uplink.
func (m *Mesh) isLeaf() bool { return m.site && !m.admitted.Load().FullMesh }

// serveUplink serves a dialed uplink until it ends.
func (m *Mesh) serveUplink(ctx context.Context, l *link) {
	if l.conn.ConnectionState().TLS.NegotiatedProtocol != alpnUplink {
		// An earlier release. The directory that this node fetches from it sets Admission.FullMesh.
		if sendChosen(l.conn) == nil {
			m.serveLink(ctx, l)
		}
		return
	}
	control, err := openControl(l.conn, controlCap, binary.AppendUvarint(nil, uint64(m.cfg.UplinkBulkRate)))
	if err != nil {
		_ = l.conn.CloseWithError(closeMoved, "no control stream")
		return
	}
	f, u := &m.leaf, newUplink(l.conn, control)
	u.spare, u.usage = make(chan *quic.Stream), &f.usage
	u.window.setCap(m.cfg.UplinkBulkRate)
	l.uplink, l.routed = u, m.fromHub
	l.datagrams = newDatagramSender(l.conn, &m.meter, uplinkMediaRate)
	f.mu.Lock()
	f.hub, f.routes, f.links, f.visits = l, map[string]hubRoute{}, map[string]*link{}, map[string]*siteVisit{}
	f.mu.Unlock()
	m.wg.Go(func() { m.closeWhenCut(l) })
	m.startFlows(ctx, l)
	m.serveLink(ctx, l)

	f.mu.Lock()
	defer f.mu.Unlock()
	for id := range f.links {
		m.unlinkThroughHub(id, false)
	}
	l.addPacketsTo(&f.usage.closed)
	f.hub, f.routes, f.visits = nil, nil, nil
}

// followRoutes applies the control messages of the hub until its link ends.
func (m *Mesh) followRoutes(hub *link) {
	hub.uplink.receive(func(kind byte, body []byte) {
		if kind != controlRoute || len(body) < 5 {
			return
		}
		id, announced, err := readMember(bytes.NewReader(body[5:]))
		m.leaf.mu.Lock()
		defer m.leaf.mu.Unlock()
		if err == nil && m.leaf.hub == hub && id != m.cfg.Node {
			m.leaf.routes[id] = hubRoute{State(body[0]), time.Duration(binary.BigEndian.Uint32(body[1:])) * time.Microsecond, announced}
			m.applyRoute(id)
		}
	})
}

// applyRoute links or unlinks an ordinary node. The caller holds leaf.mu.
func (m *Mesh) applyRoute(id string) {
	switch r := m.leaf.routes[id]; {
	case r.state != Alive:
		m.unlinkThroughHub(id, r.state == Left)
		delete(m.leaf.routes, id)
	case m.admitted.Load().checkMeta(m.cfg.Cluster, id, r.meta) != nil:
		m.unlinkThroughHub(id, false)
	case id == m.leaf.hub.node:
		m.table.describe(id, r.meta, m.leaf.hub)
	default:
		m.table.describe(id, r.meta, m.linkThroughHub(id, r.rtt))
	}
}

// linkThroughHub returns the link to a node that is rtt beyond the hub, which it creates if
// necessary. The caller holds leaf.mu.
func (m *Mesh) linkThroughHub(id string, rtt time.Duration) *link {
	f := &m.leaf
	if f.links[id] == nil {
		l := &link{node: id, conn: f.hub.conn, uplink: f.hub.uplink, traffic: m.meter.of(id), site: true, since: time.Now()}
		l.far.Store(&farSide{Path: f.hub.path(), RTT: rtt, MinRTT: rtt})
		l.shared, l.unshare = context.WithCancel(context.Background())
		f.links[id] = l
		m.recognize(id)
		m.replaceLink(l)
	}
	return f.links[id]
}

// unlinkThroughHub ends a link of linkThroughHub. The caller holds leaf.mu.
func (m *Mesh) unlinkThroughHub(id string, graceful bool) {
	if l := m.leaf.links[id]; l != nil {
		delete(m.leaf.links, id)
		m.table.linkDown(l, graceful)
		l.unshare()
	}
}

// recognize reports whether a node beyond the hub is admitted, and then records its site.
func (m *Mesh) recognize(id string) bool {
	a := m.admitted.Load()
	n, ok := a.Nodes[id]
	if ok {
		m.recordSite(identity.Name{Node: id, Region: n.Region, Site: n.Site})
	}
	return ok && !a.Revoked[id] && n.Region != m.cfg.Region
}

// fromHub serves a stream that the hub has passed on from another node.
func (m *Mesh) fromHub(ctx context.Context, from string, kind byte, s *Stream) {
	from, site := strings.CutPrefix(from, sitePrefix)
	// A new ordinary node can be faster than the directory that names it.
	for view := m.View(); !m.recognize(from) || site != (m.Site(from) != ""); view = m.View() {
		if site || s.Context().Err() != nil {
			s.reset(resetNoRoute)
			return
		}
		select {
		case <-view.Next():
		case <-s.Context().Done():
		}
	}
	handler := m.handlers[kind]
	if handler == nil {
		s.reset(resetUnknownKind)
		return
	}
	counters := &m.meter.of(from)[classOf(kind)]
	s.out.to, s.in.to = &counters.sent, &counters.received
	handler(ctx, from, s)
}

// readmit applies a new admission list to the links of a site node.
func (m *Mesh) readmit(old, now *Admission) {
	signal(m.leaf.retry)
	if old.FullMesh != now.FullMesh {
		for _, l := range m.table.links() {
			if m.Site(l.node) != m.cfg.Region {
				_ = l.conn.CloseWithError(closeMoved, "switching between an uplink and direct links")
			}
		}
	}
	m.leaf.mu.Lock()
	defer m.leaf.mu.Unlock()
	m.leaf.ordinary = 0
	for id, n := range now.Nodes {
		if !n.Site && !now.Revoked[id] {
			m.leaf.ordinary++
		}
	}
	for id := range m.leaf.links {
		if now.Nodes != nil && !m.recognize(id) {
			m.unlinkThroughHub(id, false)
		}
	}
	for id := range m.leaf.routes {
		m.applyRoute(id)
	}
}

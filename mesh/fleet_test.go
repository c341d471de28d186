package mesh

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/starling-im/starling/identity"
	"github.com/starling-im/starling/internal/testkit/simnet"
)

type siteLine struct {
	simnet.Line
	rtt time.Duration
}

var (
	fastLine   = siteLine{simnet.Line{Rate: 1_250_000, Queue: 128 << 10}, 40 * time.Millisecond}
	thinLine   = siteLine{simnet.Line{Rate: 4000, Queue: 32 << 10, Loss: 0.02}, 800 * time.Millisecond}
	cloudHosts = []string{"10.0.0.1", "10.0.0.2", "10.0.0.3"}
	enrollment = make([]byte, 60_000)
)

// A fleet has the ordinary nodes a, b and c, and admits s0, s1 and so on, each of its own site.
type fleet struct {
	*simCluster
	root      *identity.Authority
	admission Admission
	cloud     map[string]*node
	line      atomic.Pointer[siteLine]
	bytes     atomic.Int64 // of the sites' sockets, with headers
	stored    atomic.Int64 // received on file streams
	flows     flowLog
}

func newFleet(t *testing.T, sites int) *fleet {
	w := &fleet{admission: Admission{Nodes: map[string]Admitted{}}, cloud: map[string]*node{}}
	w.line.Store(&fastLine)
	between := func(a, b netip.Addr) siteLine {
		if a.As4()[1] == b.As4()[1] {
			return siteLine{rtt: 2 * time.Millisecond}
		}
		return *w.line.Load()
	}
	w.simCluster = newSimCluster(t, simnet.Options{
		Latency: func(a, b netip.Addr) time.Duration { return between(a, b).rtt / 2 },
		Line:    func(a, b netip.Addr) simnet.Line { return between(a, b).Line },
	})
	w.root, _ = identity.NewRoot(cluster, time.Now())
	w.ca, _ = w.root.ForRegion("eu", time.Now())
	for i, host := range cloudHosts {
		w.admission.Nodes["abc"[i:i+1]] = Admitted{Region: "eu", Addr: host + ":7400"}
	}
	for i := range sites {
		w.admission.Nodes[fmt.Sprint("s", i)] = Admitted{Region: fmt.Sprint("site", i), Site: true, Addr: fmt.Sprintf("10.1.%d.%d:7400", i/200, 1+i%200)}
	}
	w.startCloud()
	return w
}

func (w *fleet) startCloud() {
	for _, id := range []string{"a", "b", "c"} {
		cfg := w.config(id, w.admission.Nodes[id].Addr, addrA)
		cfg.Enroll = func(context.Context, net.Addr, []byte) []byte { return enrollment }
		w.cloud[id] = start(w.t, cfg, w.prepare)
	}
	w.cloud["b"].wait(30*time.Second, "the cloud", linked("a", "c"))
}

func (w *fleet) prepare(m *Mesh) {
	echoes(m)
	w.flows.listen(m)
	m.Handle(StreamFiles, func(_ context.Context, _ string, s *Stream) {
		for buf := make([]byte, 32<<10); ; {
			n, err := s.Read(buf)
			if w.stored.Add(int64(n)); err != nil {
				return
			}
		}
	})
	a := w.admission
	if m.site && len(a.Nodes) > batchAbove { // the sites of a large fleet share no app
		a.Nodes = map[string]Admitted{"a": a.Nodes["a"], "b": a.Nodes["b"], "c": a.Nodes["c"]}
	}
	m.Admit(a)
}

func (w *fleet) startLeaf(i int, changes ...func(*Config)) *node {
	id := fmt.Sprint("s", i)
	n := w.admission.Nodes[id]
	signer, _ := w.root.ForSite(n.Region, time.Now())
	cfg := siteCluster{w.simCluster, signer}.boxConfig(id, n.Region, n.Addr)
	cfg.Conn = meteredConn{cfg.Conn, &w.bytes}
	for _, change := range changes {
		change(&cfg)
	}
	return start(w.t, cfg, w.prepare)
}

// online starts a leaf, and waits until its links are quiet.
func (w *fleet) online(i int, changes ...func(*Config)) *node {
	w.t.Helper()
	n := w.startLeaf(i, changes...)
	n.wait(30*time.Second, "its links", linked("a", "b", "c"))
	time.Sleep(6 * time.Second)
	return n
}

// hubOf returns the hub of a leaf, and another ordinary node.
func (w *fleet) hubOf(n *node) (hub, other *node) {
	id, _ := n.Uplink()
	if id == "" {
		w.t.Fatalf("%s has no hub", n.cfg.Node)
	}
	return w.cloud[id], w.cloud[strings.ReplaceAll("abc", id, "")[:1]]
}

func (n *node) host() string { return strings.TrimSuffix(n.cfg.Advertise, ":7400") }

func (n *node) open(to string, kind byte) *Stream {
	n.t.Helper()
	ctx, cancel := context.WithTimeout(n.t.Context(), 5*time.Second)
	defer cancel()
	s, err := n.Open(ctx, to, kind)
	if err != nil {
		n.t.Fatal(err)
	}
	return s
}

type meteredConn struct {
	net.PacketConn
	bytes *atomic.Int64
}

func (c meteredConn) ReadFrom(b []byte) (int, net.Addr, error) {
	n, from, err := c.PacketConn.ReadFrom(b)
	c.bytes.Add(int64(n + udpHeaders))
	return n, from, err
}

func (c meteredConn) WriteTo(b []byte, to net.Addr) (int, error) {
	c.bytes.Add(int64(len(b) + udpHeaders))
	return c.PacketConn.WriteTo(b, to)
}

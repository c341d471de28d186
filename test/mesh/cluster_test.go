package mesh_test

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/quic-go/quic-go"

	"github.com/starling-im/starling"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/identity"
	"github.com/starling-im/starling/internal/simdisk"
	"github.com/starling-im/starling/internal/simnet"
	"github.com/starling-im/starling/internal/testhook"
)

// world is a mesh of some regions, mostly one node each, in one bubble: real nodes
// over a simulated network with the measured round-trip times, on disks that
// can forget what was not synced.
type world struct {
	t     *testing.T
	net   *simnet.Net
	dir   string
	root  *identity.Authority
	roots *x509.CertPool
	key   edge.Key
	// other is the key of a second app, if there is one.
	other  edge.Key
	peers  []starling.Peer
	disks  map[string]*simdisk.Disk
	clocks map[string]*wallClock // nodes' own
	sync   bool
	// before is called with each node before it runs, survive is their policy.
	before  func(*nodeSetup)
	survive geo.Survive
	// zones are those of nodes, and releases of those that run another one.
	zones, releases map[string]string
	// replaceAfter is their grace for nodes that are gone.
	replaceAfter time.Duration
	// actAs is the grant of tokens.
	actAs string
	// costs are those of nodes' links, by node, and public the balancers before all nodes.
	costs  map[string][]starling.Cost
	public []string
	// certLife is that of certificates that nodes sign, tokenLife that of tokens (default 1 h).
	certLife, tokenLife time.Duration
	// keySetLife is that of issuers' keys, contentKeys are the files of nodes with theirs.
	keySetLife  time.Duration
	contentKeys map[string]string
	// noLogs: nodes log nothing, also where tests are verbose.
	noLogs bool
	// log hears all that nodes log, in debug level, if it is set.
	log slog.Handler
	// transport is that of clients (default: QUIC).
	transport string

	nodes map[string]*running
	lists sync.Mutex // held while nodes changes, for who looks meanwhile
	next  int        // the next client's address
}

// nodeSetup is what a node is created from. world.before may change it.
type nodeSetup struct {
	Config starling.Config
	Env    starling.Env
	testhook.Hooks
}

// ID returns the ID of the node.
func (s *nodeSetup) ID() string { return s.Config.Node }

// fastScans makes a node scan for expired and deleted data ten times as often.
func fastScans(s *nodeSetup) { s.ScanSpeedup = 10 }

type running struct {
	node *testNode
	stop func()
	done chan error
}

// newWorld makes a world with a node for each of the regions, of which one may be
// named several times; start its nodes.
func newWorld(t *testing.T, regions ...string) *world {
	root, err := identity.NewRoot("sim", time.Now())
	ok(t, err)
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(root.RootPEM())
	secret := make([]byte, 32)
	_, _ = rand.Read(secret)
	w := &world{
		t: t, dir: t.TempDir(), root: root, roots: roots, sync: true,
		key:   edge.Key{ID: "demo-1", App: "demo", Secret: secret},
		disks: make(map[string]*simdisk.Disk), clocks: make(map[string]*wallClock), nodes: make(map[string]*running),
	}
	of := make(map[string]int)
	for i, r := range regions {
		of[r]++
		p := starling.Peer{ID: fmt.Sprintf("%s-%d", r, of[r]), Region: r, Addr: fmt.Sprintf("10.0.%d.1:7400", i)}
		w.peers = append(w.peers, p)
		w.disks[p.ID], w.clocks[p.ID] = simdisk.New(uint64(i)), &wallClock{}
		w.issue(p)
	}
	w.write("gossip.key", []byte(base64.StdEncoding.EncodeToString(secret)))
	w.write("ca.pem", root.RootPEM())
	w.net = simnet.New(t, simnet.Options{Latency: w.latency})
	return w
}

func (w *world) issue(p starling.Peer) {
	authority, err := w.root.ForRegion(p.Region, time.Now())
	ok(w.t, err)
	key, err := identity.NewKey()
	ok(w.t, err)
	chain, err := authority.Sign(identity.Request{Node: p.ID, Region: p.Region, Key: key.Public(), Life: 10 * 365 * 24 * time.Hour}, time.Now())
	ok(w.t, err)
	text, err := identity.EncodeKey(key)
	ok(w.t, err)
	w.write(p.ID+".pem", chain)
	w.write(p.ID+".key", text)
}

func (w *world) write(name string, data []byte) { ok(w.t, os.WriteFile(w.path(name), data, 0o600)) }

func (w *world) path(name string) string { return filepath.Join(w.dir, name) }

// host returns the IP address of a node.
func (w *world) host(id string) string {
	for _, p := range w.peers {
		if p.ID == id {
			host, _, _ := net.SplitHostPort(p.Addr)
			return host
		}
	}
	return ""
}

// region returns where an address is: clients sit beside the node of their
// region.
func (w *world) region(addr netip.Addr) string { return w.peers[addr.As4()[2]].Region }

// latency is half the measured round-trip time between two addresses; nodes of
// one region are no farther apart than the rooms of a building.
func (w *world) latency(from, to netip.Addr) time.Duration {
	if w.region(from) == w.region(to) && from.As4()[2] != to.As4()[2] {
		return 250 * time.Microsecond
	}
	rtt, _ := geo.Pops().RTT(w.region(from), w.region(to))
	return rtt / 2
}

// start starts a node on its disk.
func (w *world) start(id string) {
	var self starling.Peer
	for _, p := range w.peers {
		if p.ID == id {
			self = p
		}
	}
	cfg := starling.DefaultConfig()
	cfg.Cluster, cfg.Node, cfg.Region, cfg.Listen = "sim", self.ID, self.Region, self.Addr
	cfg.Data, cfg.Peers, cfg.Zone = w.path(id), w.peers, w.zones[id]
	cfg.TLS = starling.TLS{CA: w.path("ca.pem"), Cert: w.path(id + ".pem"), Key: w.path(id + ".key")}
	cfg.GossipKey, cfg.GroupsPerRegion, cfg.Limits, cfg.NoSync = w.path("gossip.key"), 1, starling.Bench, !w.sync
	cfg.Costs, cfg.ContentKeys, cfg.AdvertiseClients = w.costs[id], w.contentKeys[id], w.public
	if w.certLife > 0 {
		cfg.CertLife = w.certLife.String()
	}
	if w.keySetLife > 0 {
		cfg.KeySetLife = w.keySetLife.String()
	}
	cfg.Survive = cmp.Or(string(w.survive), cfg.Survive)
	if w.replaceAfter > 0 {
		cfg.ReplaceAfter = w.replaceAfter.String()
	}
	cfg.Apps = []starling.App{openApp(w.key)}
	if w.other.App != "" {
		cfg.Apps = append(cfg.Apps, openApp(w.other))
	}
	ok(w.t, os.MkdirAll(cfg.Data, 0o700))
	log := slog.New(slog.DiscardHandler)
	if testing.Verbose() && !w.noLogs {
		log = slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelWarn}))
	}
	if w.log != nil {
		log = slog.New(w.log)
	}
	setup := &nodeSetup{Config: cfg, Env: starling.Env{Conn: w.net.Conn(self.Addr), HTTP: w.net.Listen(self.Addr), FS: w.disks[id], Now: w.clocks[id].now, Log: log, Version: "sim" + w.releases[id]}}
	setup.Env.Hooks = &setup.Hooks
	if w.before != nil {
		w.before(setup)
	}
	n, err := newTestNode(setup.Config, setup.Env)
	ok(w.t, err)
	ctx, stop := context.WithCancel(w.t.Context())
	r := &running{node: n, stop: stop, done: make(chan error, 1)}
	w.lists.Lock()
	w.nodes[id] = r
	w.lists.Unlock()
	go func() { r.done <- n.Run(ctx) }()
}

// check asks all nodes whether they are consistent.
func (w *world) check() {
	w.t.Helper()
	for id, r := range w.nodes {
		if err := r.node.Check(); err != nil {
			w.t.Errorf("%s: %v", id, err)
		}
	}
}

// stop stops a node and waits for its end.
func (w *world) stop(id string) {
	w.check()
	w.lists.Lock()
	r := w.nodes[id]
	delete(w.nodes, id)
	w.lists.Unlock()
	r.stop()
	ok(w.t, <-r.done)
}

// first returns a node that runs, nil if none does, while others start and stop nodes.
func (w *world) first() *testNode {
	w.lists.Lock()
	defer w.lists.Unlock()
	for _, p := range w.peers {
		if r := w.nodes[p.ID]; r != nil {
			return r.node
		}
	}
	return nil
}

// kill ends a node as kill -9 and a power loss do: nothing leaves it any more,
// and of its disk what was synced is left, and keep percent of the rest.
func (w *world) kill(id string, keep int) {
	w.net.PowerOff(w.host(id))
	w.disks[id] = w.disks[id].PowerLoss(keep)
	w.stop(id)
}

// died waits for the end of a node that cannot go on, and returns why.
func (w *world) died(id string, within time.Duration) error {
	r := w.nodes[id]
	select {
	case err := <-r.done:
		w.lists.Lock()
		delete(w.nodes, id)
		w.lists.Unlock()
		r.stop()
		return err
	case <-time.After(within):
		return nil
	}
}

// stopAll stops every node that runs.
func (w *world) stopAll() {
	for id := range w.nodes {
		w.stop(id)
	}
}

// dial connects a user of the demo app, who sits in the first of the regions,
// to the nodes of those regions in turn.
func (w *world) dial(user string, regions ...int) *client.Client {
	return w.dialOf(w.key, user, regions...)
}

// dialOf is dial for a user of any app.
func (w *world) dialOf(key edge.Key, user string, regions ...int) *client.Client {
	w.next++
	host := fmt.Sprintf("10.0.%d.%d", regions[0], 10+w.next)
	tr := &quic.Transport{Conn: w.net.Conn(host + ":9000")}
	cfg := w.clientConfig(key, user, tr, func() string { return host }, regions...)
	cfg.Transport = w.transport
	c, err := client.Dial(w.t.Context(), cfg)
	ok(w.t, err)
	w.t.Cleanup(func() { _ = tr.Close() })
	return c
}

// clientConfig is that of a user who comes over tr, or over TCP from where host says, to
// nodes in turn.
func (w *world) clientConfig(key edge.Key, user string, tr *quic.Transport, host func() string, nodes ...int) client.Config {
	var addrs []string
	for _, i := range nodes {
		addrs = append(addrs, w.peers[i].Addr)
	}
	return client.Config{
		Addrs: addrs, RootCAs: w.roots, ServerName: identity.ServerName("sim"), InFlight: 256,
		Token: func(context.Context) (string, error) {
			return edge.Mint(key, edge.Claims{User: user, ActAs: w.actsAs(user), Expires: time.Now().Add(cmp.Or(w.tokenLife, time.Hour))})
		},
		Dial: func(ctx context.Context, addr string, t *tls.Config, q *quic.Config) (*quic.Conn, error) {
			return tr.Dial(ctx, net.UDPAddrFromAddrPort(netip.MustParseAddrPort(addr)), t, q)
		},
		DialTCP: func(ctx context.Context, addr string) (net.Conn, error) { return w.net.Dial(ctx, host(), addr) },
	}
}

// observer follows a room and checks that it sees 1, 2, 3 …
type observer struct {
	mu   sync.Mutex
	seen []string // seen[seq-1] is the event's id and content
	bad  error
	done chan struct{}
}

func (w *world) observe(ctx context.Context, c *client.Client, room string) *observer {
	o := &observer{done: make(chan struct{})}
	f, err := c.Follow(ctx, room, 0)
	ok(w.t, err)
	go func() {
		defer close(o.done)
		for {
			e, err := f.Next(ctx)
			if err != nil {
				return
			}
			o.mu.Lock()
			if want := uint64(len(o.seen) + 1); e.Seq != want && o.bad == nil {
				o.bad = fmt.Errorf("seq %d where %d belongs", e.Seq, want)
			}
			o.seen = append(o.seen, e.ID+" "+e.Content)
			o.mu.Unlock()
		}
	}()
	return o
}

func (o *observer) events(t *testing.T) []string {
	o.mu.Lock()
	defer o.mu.Unlock()
	ok(t, o.bad)
	return append([]string(nil), o.seen...)
}

func ok(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

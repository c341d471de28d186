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
	"github.com/starling-im/starling/internal/testkit/simdisk"
	"github.com/starling-im/starling/internal/testkit/simnet"
	"github.com/starling-im/starling/internal/testkit/testhook"
)

// world is a simulated cluster in one synctest bubble: real nodes, usually one per region,
// on a simulated network with measured round-trip times and on disks that can lose
// unsynced writes.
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
	clocks map[string]*wallClock // by node
	sync   bool
	// before may change the setup of each node before it is created. survive is their policy.
	before  func(*nodeSetup)
	survive geo.Survive
	// zones and releases give a node a zone and a version suffix. A node with a suffix
	// advertises the feature level of 0.1.0.
	zones, releases map[string]string
	// maxFeatureLevel is that of nodes started from now on.
	maxFeatureLevel int
	// replaceAfter is how long a node may be gone before its replicas are replaced.
	replaceAfter time.Duration
	// actAs is the act-as claim of client tokens.
	actAs string
	// costs are the link costs by node. public lists the load balancers in front of all nodes.
	costs  map[string][]starling.Cost
	public []string
	// The lifetimes of the certificates that nodes sign, and of tokens (default 1 h).
	certLife, tokenLife time.Duration
	// keySetLife is the lifetime of cached issuer keys. contentKeys are the key files by node.
	keySetLife  time.Duration
	contentKeys map[string]string
	// noLogs discards node logs even with -v.
	noLogs bool
	// log, if set, receives all node logs down to debug level.
	log slog.Handler
	// transport is the transport of clients (default: QUIC).
	transport string

	// enrolled holds what the nodes of sites got when they joined. siteSubnets maps the subnet of
	// their addresses to their site. uplinkRTT replaces defaultUplinkRTT; set it before adding a site.
	enrolled    map[string]starling.Enrolled
	siteSubnets sync.Map
	uplinkRTT   time.Duration

	newAddrs sync.Map // see currentAddr
	ports    int      // see unusedAddr

	nodes map[string]*running
	lists sync.Mutex // guards changes of nodes against concurrent readers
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

	setup   *nodeSetup
	started time.Time
}

// newWorld returns a cluster with one node for each argument; a region may be repeated.
// The caller starts the nodes.
func newWorld(t *testing.T, regions ...string) *world {
	labelProfile(t)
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
		enrolled: make(map[string]starling.Enrolled),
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

// region returns the region of an address. A client shares the subnet of its first node.
func (w *world) region(addr netip.Addr) string {
	if site, ok := w.siteSubnets.Load(subnetOf(addr)); ok {
		return site.(string)
	}
	w.lists.Lock()
	defer w.lists.Unlock()
	return w.peers[subnetOf(addr)].Region
}

// latency is half the measured round-trip time between two addresses; nodes of
// one region are 250 µs apart.
func (w *world) latency(from, to netip.Addr) time.Duration {
	if w.region(from) == w.region(to) && subnetOf(from) != subnetOf(to) {
		return 250 * time.Microsecond
	}
	for _, end := range []netip.Addr{from, to} {
		if _, atSite := w.siteSubnets.Load(subnetOf(end)); atSite && w.region(from) != w.region(to) {
			return cmp.Or(w.uplinkRTT, defaultUplinkRTT) / 2
		}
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
	self.Addr = w.currentAddr(self.Addr)
	listenAt(&cfg, self.Addr)
	w.configureForSites(&cfg)
	ok(w.t, os.MkdirAll(cfg.Data, 0o700))
	log := slog.New(slog.DiscardHandler)
	if testing.Verbose() && !w.noLogs {
		log = slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelWarn}))
	}
	if w.log != nil {
		log = slog.New(w.log)
	}
	setup := &nodeSetup{Config: cfg, Env: starling.Env{Conn: w.net.Conn(self.Addr), HTTP: w.net.Listen(self.Addr), FS: w.disks[id], Now: w.clocks[id].now, Log: log, Version: "sim" + w.releases[id]}}
	setup.Env.Hooks, setup.ReadClocks = &setup.Hooks, w.clocks[id].read
	setup.InitialLevelOnly, setup.Config.MaxFeatureLevel = w.releases[id] != "", w.maxFeatureLevel
	if w.before != nil {
		w.before(setup)
	}
	n, err := newTestNode(setup.Config, setup.Env)
	ok(w.t, err)
	ctx, stop := context.WithCancel(w.t.Context())
	r := &running{node: n, stop: stop, done: make(chan error, 1), setup: setup, started: time.Now()}
	w.lists.Lock()
	w.nodes[id] = r
	w.lists.Unlock()
	go func() { r.done <- n.Run(ctx) }()
}

// check runs the self-check of every node.
func (w *world) check() {
	w.t.Helper()
	for id, r := range w.nodes {
		if err := r.node.Check(); err != nil {
			w.t.Errorf("%s: %v", id, err)
		}
	}
}

// stop stops a node and waits until Run returns.
func (w *world) stop(id string) {
	w.check()
	w.lists.Lock()
	r := w.nodes[id]
	delete(w.nodes, id)
	w.lists.Unlock()
	r.stop()
	ok(w.t, <-r.done)
}

// first returns a running node, or nil. It is safe while other goroutines start and stop nodes.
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

// kill simulates a power loss: the node sends no more packets, and its disk keeps the synced
// data and keep percent of the rest.
func (w *world) kill(id string, keep int) {
	w.net.PowerOff(w.host(id))
	w.disks[id] = w.disks[id].PowerLoss(keep)
	w.stop(id)
}

// died waits for a node to exit by itself and returns its error, or nil on timeout.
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

// dial connects a user of the demo app. regions are indexes into peers: the client is located
// at the first and tries those nodes in turn.
func (w *world) dial(user string, regions ...int) *client.Client {
	return w.dialOf(w.key, user, regions...)
}

// dialOf is dial for a user of any app.
func (w *world) dialOf(key edge.Key, user string, regions ...int) *client.Client {
	return w.dialWith(func(*client.Config) {}, key, user, regions...)
}

// dialWith is like dialOf, but lets adjust change the client's configuration first.
func (w *world) dialWith(adjust func(*client.Config), key edge.Key, user string, regions ...int) *client.Client {
	w.next++
	host := w.newestHost(regions[0])
	tr := &quic.Transport{Conn: w.net.Conn(host + ":9000")}
	cfg := w.clientConfig(key, user, tr, func() string { return host }, regions...)
	cfg.Transport = w.transport
	adjust(&cfg)
	c, err := client.Dial(w.t.Context(), cfg)
	ok(w.t, err)
	w.t.Cleanup(func() { _ = tr.Close() })
	return c
}

// clientConfig returns the configuration of a client that tries nodes in turn, over QUIC
// through tr or over TCP from the address that host returns.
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
			return tr.Dial(ctx, net.UDPAddrFromAddrPort(netip.MustParseAddrPort(w.currentAddr(addr))), t, q)
		},
		DialTCP: func(ctx context.Context, addr string) (net.Conn, error) {
			return w.net.Dial(ctx, host(), w.currentAddr(addr))
		},
	}
}

// observer subscribes to a room and checks that it receives the sequence numbers 1, 2, 3 …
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

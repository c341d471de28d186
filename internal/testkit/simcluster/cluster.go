package simcluster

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
	"github.com/starling-im/starling/internal/feature/email/emailtest"
	"github.com/starling-im/starling/internal/testkit/simdisk"
	"github.com/starling-im/starling/internal/testkit/simnet"
	"github.com/starling-im/starling/internal/testkit/testhook"
)

// World is a simulated cluster in one synctest bubble: real nodes, usually one per region,
// on a simulated network with measured round-trip times and on disks that can lose
// unsynced writes.
type World struct {
	T     *testing.T
	Net   *simnet.Net
	Dir   string
	Root  *identity.Authority
	Roots *x509.CertPool
	Key   edge.Key
	// Other is the key of a second app, if there is one.
	Other  edge.Key
	Peers  []starling.Peer
	Disks  map[string]*simdisk.Disk
	Clocks map[string]*WallClock // by node
	Sync   bool
	// Before may change the setup of each node before it is created. Survive is their policy.
	Before  func(*NodeSetup)
	Survive geo.Survive
	// Zones and Releases give a node a zone and a version suffix. A node with a suffix
	// advertises the feature level of 0.1.0.
	Zones, Releases map[string]string
	// MaxFeatureLevel is that of nodes started from now on.
	MaxFeatureLevel int
	// ReplaceAfter is how long a node may be gone before its replicas are replaced.
	ReplaceAfter time.Duration
	// ActAs is the act-as claim of client tokens.
	ActAs string
	// Costs are the link costs by node. Public lists the load balancers in front of all nodes.
	Costs  map[string][]starling.Cost
	Public []string
	// The lifetimes of the certificates that nodes sign, and of tokens (default 1 h).
	certLife, TokenLife time.Duration
	// KeySetLife is the lifetime of cached issuer keys. ContentKeys are the key files by node.
	KeySetLife  time.Duration
	ContentKeys map[string]string
	// NoLogs discards node logs even with -v.
	NoLogs bool
	// Log, if set, receives all node logs down to debug level.
	Log slog.Handler
	// Transport is the transport of clients (default: QUIC).
	Transport string
	// IdleClients gives clients the SDK's default Heartbeat, with which a quiet subscriber may need
	// 15 s to notice a dead node. Otherwise it is 2 s, so that scenarios need not wait that long.
	IdleClients bool
	// Mail is the email relay that nodes reach at any address; see SetUpEmail.
	Mail emailtest.Relay

	// Enrolled holds what the nodes of sites got when they joined. siteSubnets maps the subnet of
	// their addresses to their site. UplinkRTT replaces DefaultUplinkRTT; set it before adding a site.
	Enrolled    map[string]starling.Enrolled
	siteSubnets sync.Map
	UplinkRTT   time.Duration

	places   sync.Map // from a subnet to its city, if it is not that of a node in Peers
	newAddrs sync.Map // see CurrentAddr
	ports    int      // see UnusedAddr

	Nodes map[string]*Running
	Lists sync.Mutex // guards changes of nodes against concurrent readers
	Next  int        // the next client's address
}

// NodeSetup is what a node is created from. World.Before may change it.
type NodeSetup struct {
	Config starling.Config
	Env    starling.Env
	testhook.Hooks
}

// ID returns the ID of the node.
func (s *NodeSetup) ID() string { return s.Config.Node }

// FastScans makes a node scan for expired and deleted data ten times as often.
func FastScans(s *NodeSetup) { s.ScanSpeedup = 10 }

// WithLocality makes the rooms of a new cluster's apps follow their users.
func WithLocality(s *NodeSetup) {
	for i := range s.Config.Apps {
		s.Config.Apps[i].Locality = true
	}
}

// Running is a node that has been started.
type Running struct {
	Node *TestNode
	stop func()
	Done chan error

	Setup   *NodeSetup
	Started time.Time
}

// NewWorld returns a cluster with one node for each argument; a region may be repeated.
// The caller starts the nodes.
func NewWorld(t *testing.T, regions ...string) *World {
	labelProfile(t)
	root, err := identity.NewRoot("sim", time.Now())
	OK(t, err)
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(root.RootPEM())
	secret := make([]byte, 32)
	_, _ = rand.Read(secret)
	w := &World{
		T: t, Dir: t.TempDir(), Root: root, Roots: roots, Sync: true,
		Key:   edge.Key{ID: "demo-1", App: "demo", Secret: secret},
		Disks: make(map[string]*simdisk.Disk), Clocks: make(map[string]*WallClock), Nodes: make(map[string]*Running),
		Enrolled: make(map[string]starling.Enrolled),
	}
	of := make(map[string]int)
	for i, r := range regions {
		of[r]++
		p := starling.Peer{ID: fmt.Sprintf("%s-%d", r, of[r]), Region: r, Addr: fmt.Sprintf("10.0.%d.1:7400", i)}
		w.Peers = append(w.Peers, p)
		w.Disks[p.ID], w.Clocks[p.ID] = simdisk.New(uint64(i)), &WallClock{}
		w.Issue(p)
	}
	w.Write("gossip.key", []byte(base64.StdEncoding.EncodeToString(secret)))
	w.Write("ca.pem", root.RootPEM())
	w.Net = simnet.New(t, simnet.Options{Latency: w.Latency})
	return w
}

func (w *World) Issue(p starling.Peer) {
	authority, err := w.Root.ForRegion(p.Region, time.Now())
	OK(w.T, err)
	key, err := identity.NewKey()
	OK(w.T, err)
	chain, err := authority.Sign(identity.Request{Node: p.ID, Region: p.Region, Key: key.Public(), Life: 10 * 365 * 24 * time.Hour}, time.Now())
	OK(w.T, err)
	text, err := identity.EncodeKey(key)
	OK(w.T, err)
	w.Write(p.ID+".pem", chain)
	w.Write(p.ID+".key", text)
}

func (w *World) Write(name string, data []byte) { OK(w.T, os.WriteFile(w.Path(name), data, 0o600)) }

func (w *World) Path(name string) string { return filepath.Join(w.Dir, name) }

// Host returns the IP address of a node.
func (w *World) Host(id string) string {
	for _, p := range w.Peers {
		if p.ID == id {
			host, _, _ := net.SplitHostPort(p.Addr)
			return host
		}
	}
	return ""
}

// Region returns the region of an address. A client shares the subnet of its first node.
func (w *World) Region(addr netip.Addr) string {
	if site, ok := w.siteSubnets.Load(SubnetOf(addr)); ok {
		return site.(string)
	}
	if city, ok := w.places.Load(SubnetOf(addr)); ok {
		return city.(string)
	}
	w.Lists.Lock()
	defer w.Lists.Unlock()
	return w.Peers[SubnetOf(addr)].Region
}

// Latency is half the measured round-trip time between two addresses; nodes of
// one region are 250 µs apart.
func (w *World) Latency(from, to netip.Addr) time.Duration {
	if w.Region(from) == w.Region(to) && SubnetOf(from) != SubnetOf(to) {
		return 250 * time.Microsecond
	}
	for _, end := range []netip.Addr{from, to} {
		if _, atSite := w.siteSubnets.Load(SubnetOf(end)); atSite && w.Region(from) != w.Region(to) {
			return cmp.Or(w.UplinkRTT, DefaultUplinkRTT) / 2
		}
	}
	rtt, _ := geo.Pops().RTT(w.Region(from), w.Region(to))
	return rtt / 2
}

// Start starts a node on its disk.
func (w *World) Start(id string) {
	var self starling.Peer
	for _, p := range w.Peers {
		if p.ID == id {
			self = p
		}
	}
	cfg := starling.DefaultConfig()
	cfg.Cluster, cfg.Node, cfg.Region, cfg.Listen = "sim", self.ID, self.Region, self.Addr
	cfg.Data, cfg.Peers, cfg.Zone = w.Path(id), w.Peers, w.Zones[id]
	cfg.TLS = starling.TLS{CA: w.Path("ca.pem"), Cert: w.Path(id + ".pem"), Key: w.Path(id + ".key")}
	cfg.GossipKey, cfg.GroupsPerRegion, cfg.Limits, cfg.NoSync = w.Path("gossip.key"), 1, starling.Bench, !w.Sync
	cfg.Costs, cfg.ContentKeys, cfg.AdvertiseClients = w.Costs[id], w.ContentKeys[id], w.Public
	if w.certLife > 0 {
		cfg.CertLife = w.certLife.String()
	}
	if w.KeySetLife > 0 {
		cfg.KeySetLife = w.KeySetLife.String()
	}
	cfg.Survive = cmp.Or(string(w.Survive), cfg.Survive)
	if w.ReplaceAfter > 0 {
		cfg.ReplaceAfter = w.ReplaceAfter.String()
	}
	cfg.Apps = []starling.App{OpenApp(w.Key)}
	if w.Other.App != "" {
		cfg.Apps = append(cfg.Apps, OpenApp(w.Other))
	}
	self.Addr = w.CurrentAddr(self.Addr)
	listenAt(&cfg, self.Addr)
	w.configureForSites(&cfg)
	OK(w.T, os.MkdirAll(cfg.Data, 0o700))
	log := slog.New(slog.DiscardHandler)
	if testing.Verbose() && !w.NoLogs {
		log = slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelWarn}))
	}
	if w.Log != nil {
		log = slog.New(w.Log)
	}
	setup := &NodeSetup{Config: cfg, Env: starling.Env{Conn: w.Net.Conn(self.Addr), HTTP: w.Net.Listen(self.Addr), FS: w.Disks[id], Now: w.Clocks[id].now, Log: log, Version: "sim" + w.Releases[id]}}
	setup.Env.Hooks, setup.ReadClocks = &setup.Hooks, w.Clocks[id].read
	setup.InitialLevelOnly, setup.Config.MaxFeatureLevel = w.Releases[id] != "", w.MaxFeatureLevel
	setup.DialMail = w.Mail.Dial
	if w.Before != nil {
		w.Before(setup)
	}
	n, err := NewTestNode(setup.Config, setup.Env)
	OK(w.T, err)
	ctx, stop := context.WithCancel(w.T.Context())
	r := &Running{Node: n, stop: stop, Done: make(chan error, 1), Setup: setup, Started: time.Now()}
	w.Lists.Lock()
	w.Nodes[id] = r
	w.Lists.Unlock()
	go func() { r.Done <- n.Run(ctx) }()
}

// Check runs the self-check of every node.
func (w *World) Check() {
	w.T.Helper()
	for id, r := range w.Nodes {
		if err := r.Node.Check(); err != nil {
			w.T.Errorf("%s: %v", id, err)
		}
	}
}

// Stop stops a node and waits until Run returns.
func (w *World) Stop(id string) {
	w.Check()
	w.Lists.Lock()
	r := w.Nodes[id]
	delete(w.Nodes, id)
	w.Lists.Unlock()
	r.stop()
	OK(w.T, <-r.Done)
}

// First returns a running node, or nil. It is safe while other goroutines start and stop nodes.
func (w *World) First() *TestNode {
	w.Lists.Lock()
	defer w.Lists.Unlock()
	for _, p := range w.Peers {
		if r := w.Nodes[p.ID]; r != nil {
			return r.Node
		}
	}
	return nil
}

// Kill simulates a power loss: the node sends no more packets, and its disk keeps the synced
// data and keep percent of the rest.
func (w *World) Kill(id string, keep int) {
	w.Net.PowerOff(w.Host(id))
	w.Disks[id] = w.Disks[id].PowerLoss(keep)
	w.Stop(id)
}

// Died waits for a node to exit by itself and returns its error, or nil on timeout.
func (w *World) Died(id string, within time.Duration) error {
	r := w.Nodes[id]
	select {
	case err := <-r.Done:
		w.Lists.Lock()
		delete(w.Nodes, id)
		w.Lists.Unlock()
		r.stop()
		return err
	case <-time.After(within):
		return nil
	}
}

// StopAll stops every node that runs.
func (w *World) StopAll() {
	for id := range w.Nodes {
		w.Stop(id)
	}
}

// Dial connects a user of the demo app. regions are indexes into peers: the client is located
// at the first and tries those nodes in turn.
func (w *World) Dial(user string, regions ...int) *client.Client {
	return w.DialOf(w.Key, user, regions...)
}

// DialOf is dial for a user of any app.
func (w *World) DialOf(key edge.Key, user string, regions ...int) *client.Client {
	return w.DialWith(func(*client.Config) {}, key, user, regions...)
}

// DialWith is like DialOf, but lets adjust change the client's configuration first.
func (w *World) DialWith(adjust func(*client.Config), key edge.Key, user string, regions ...int) *client.Client {
	w.Next++
	host := w.NewestHost(regions[0])
	tr := &quic.Transport{Conn: w.Net.Conn(host + ":9000")}
	cfg := w.ClientConfig(key, user, tr, func() string { return host }, regions...)
	cfg.Transport = w.Transport
	adjust(&cfg)
	c, err := client.Dial(w.T.Context(), cfg)
	OK(w.T, err)
	w.T.Cleanup(func() { _ = tr.Close() })
	return c
}

// ClientConfig returns the configuration of a client that tries nodes in turn, over QUIC
// through tr or over TCP from the address that host returns.
func (w *World) ClientConfig(key edge.Key, user string, tr *quic.Transport, host func() string, nodes ...int) client.Config {
	var addrs []string
	for _, i := range nodes {
		addrs = append(addrs, w.Peers[i].Addr)
	}
	heartbeat := 2 * time.Second
	if w.IdleClients {
		heartbeat = 0
	}
	return client.Config{
		Addrs: addrs, RootCAs: w.Roots, ServerName: identity.ServerName("sim"), InFlight: 256, Heartbeat: heartbeat,
		Token: func(context.Context) (string, error) {
			return edge.Mint(key, edge.Claims{User: user, ActAs: w.actsAs(user), Expires: time.Now().Add(cmp.Or(w.TokenLife, time.Hour))})
		},
		Dial: func(ctx context.Context, addr string, t *tls.Config, q *quic.Config) (*quic.Conn, error) {
			return tr.Dial(ctx, net.UDPAddrFromAddrPort(netip.MustParseAddrPort(w.CurrentAddr(addr))), t, q)
		},
		DialTCP: func(ctx context.Context, addr string) (net.Conn, error) {
			return w.Net.Dial(ctx, host(), w.CurrentAddr(addr))
		},
	}
}

// OK ends the test if err is not nil.
func OK(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

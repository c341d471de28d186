package starling

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"

	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/identity"
	"github.com/starling-im/starling/internal/testhook"
	"github.com/starling-im/starling/keyset"
	"github.com/starling-im/starling/mesh"
	"github.com/starling-im/starling/pending"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// Env is what a node gets from the process that it runs in.
type Env struct {
	// Conn is the one UDP socket of the node; Run closes it.
	Conn net.PacketConn
	// HTTP is the TCP port: it serves /healthz and /metrics, and links where UDP does not
	// get through; nil = none. Run closes it.
	HTTP net.Listener
	// DialTCP connects to other nodes by TCP where UDP does not get through, or as the
	// proxy of the configuration wants it; nil = links are over UDP only.
	DialTCP func(ctx context.Context, addr string) (net.Conn, error)
	// Admin is the socket of commands on the same machine, see AdminSocket; nil =
	// none. Run closes it.
	Admin net.Listener
	// Transport fetches the key sets of issuers; nil = that of net/http, which goes by the
	// proxies of the environment.
	Transport http.RoundTripper
	// Files is how many files the process may have open, sockets among them; 0 = very many.
	// Clients over TCP leave enough of them to the data and to other nodes.
	Files int
	// Short reports whether memory is short: then clients are sent to other nodes. nil = it
	// never is.
	Short func() bool
	// Broken is called once, and must not wait, when the disk has failed. Run returns this error then,
	// unless a part of the node is stuck in the broken store: only the end of the process ends that.
	Broken func(error)
	// Traces takes what the node did with traced messages, each hop once; nil = it stays in memory.
	Traces func(context.Context, []Traced) error
	// FS holds the data; nil = the operating system's.
	FS consensus.FS
	// Now tells the time of the machine's clock, which others see and which may be set; nil =
	// time.Now. Nothing waits by it.
	Now     func() time.Time
	Log     *slog.Logger
	Version string
	// Hooks are for this module's own tests; programs leave it nil.
	Hooks *testhook.Hooks
}

// Node is one member of the mesh. Use New, then Run.
type Node struct {
	cfg         Config
	env         Env
	log         *slog.Logger
	logs        *logs
	conn        net.PacketConn // env.Conn, perhaps with delays
	credentials credentials
	web         webCertificate
	acme        *acme               // gets them; nil = they are in files, or there are none
	shortLived  identity.ShortLived // what browsers are shown where web has nothing
	secret      []byte              // that all nodes of the cluster share
	mesh        *mesh.Mesh
	host        *consensus.Host
	hub         *relay.Hub
	// admission bounds the sends of all clients together.
	admission  *relay.Admission
	signals    *relay.Signals
	door       *edge.Door
	http       http.Handler // made by Run
	links      *links
	histories  *histories
	dir        *keeper
	places     *places
	belongs    belongs
	pending    *pending.Queue // made by Run
	keySets    *keyset.Cache  // of issuers; made by Run
	copies     *copies
	settler    settler
	reconciler *reconciler
	hints      hints
	hashes     hashes
	flights    flights
	departures departures
	turns      turns
	mover      *mover
	hooks      *hooks
	homing     *homing
	led        *leads
	teller     *teller
	sealing    *sealing
	salvage    *salvage
	forgetting forgetting
	spreads    spreads
	drain      *drain
	sessions   sessions
	ways       ways
	people     people
	usage      *usage
	quotas     *quotas
	tracer     *tracer
	files      *fileKeeper
	root       root
	// aggregated is called for each aggregate that goes to a node; for tests.
	aggregated func(node string, about relay.Subject)
	// hurry is how many times as often a node looks for what is not to be kept; 1 everywhere but in tests.
	hurry time.Duration
	// logEntries is after how many a log is cut; 0 = the default, as everywhere but in tests.
	logEntries uint64
	// fed is called for each frame of events from a node that is followed; for tests.
	fed func(from string, events [][]byte)
	// written is called for each write of events to a node; for tests.
	written func(to string, bytes int)
	// lastAct is the last one in the log.
	lastAct atomic.Pointer[act]
	// refusals are told of so often.
	refusals  rate.Sometimes
	reporters reporters
	sent      counters // events that relay sessions sent to other nodes
	// unsent is the most bytes that ever waited for one client.
	unsent atomic.Int64
	// balanced counts the clients that were asked to go to a node that has fewer.
	balanced atomic.Uint64
	fail     context.CancelCauseFunc
	ready    chan struct{} // closed when host is set
	since    int64         // when the node was made, Unix ms
}

// New checks the configuration and returns a node that is not running.
func New(cfg Config, env Env) (*Node, error) {
	if err := cfg.Check(); err != nil {
		return nil, err
	}
	if env.Log == nil {
		env.Log = slog.New(slog.DiscardHandler)
	}
	if env.Now == nil {
		env.Now = time.Now
	}
	n := &Node{cfg: cfg, env: env, logs: newLogs(), ready: make(chan struct{}), since: time.Now().UnixMilli()}
	n.log = slog.New(n.logs.handler(env.Log.Handler())).With("node", cfg.Node)
	n.flights.abroad = make(chan struct{}, 1)
	n.tracer = newTracer(cfg.Node, cfg.Region)
	n.hub = relay.NewHub(relay.HubConfig{Feed: (*feed)(n), Traced: n.tracer.wrote})
	n.admission = relay.NewAdmission(cfg.admission())
	n.signals = n.newSignals()
	n.dir = newKeeper(n)
	n.places = newPlaces(n)
	n.copies = newCopies(n)
	n.settler.node = n
	n.root.node, n.root.first = n, cfg.directoryVoters()
	n.reconciler = newReconciler(n)
	n.mover = newMover(n)
	n.hooks = newHooks(n)
	n.homing = newHoming(n)
	n.led = newLeads(n)
	n.teller = newTeller(n)
	n.sealing = &sealing{node: n}
	n.refusals = rate.Sometimes{First: 20, Interval: time.Second}
	n.spreads = spreads{node: n, waiting: map[uint32][]func(bool){}}
	n.salvage = &salvage{node: n, done: map[uint32]uint64{}}
	n.forgetting.all = map[room.ID]*forgotten{}
	n.ways.begin()
	n.people.begin(time.UnixMilli(n.since))
	n.usage, n.quotas = newUsage(n), newQuotas(n)
	n.links = newLinks(n)
	n.histories = newHistories(n)
	n.drain, n.hurry = newDrain(n), 1
	n.sessions.all = map[*relay.Session]bool{}
	var err error
	if n.secret, err = readKey(cfg.GossipKey); err != nil {
		return nil, err
	}
	if err := n.sealing.load(context.Background()); err != nil {
		return nil, err
	}
	n.shortLived.Secret, n.shortLived.Now = n.secret, env.Now
	n.door = edge.New(edge.Config{
		Node: cfg.Node, Region: cfg.Region, SystemApp: directory.SystemApp, Secret: n.secret, Serve: n.serveSession, Closed: n.closed,
		Key: n.dir.key, Issuer: n.dir.issuer, Guests: n.dir.guests, InFlight: cfg.sessionLimits().InFlight, TokenLife: cfg.tokenLife(), Now: env.Now, Log: n.log,
		HTTP:    http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { n.http.ServeHTTP(w, r) }),
		Sockets: env.Files / 2, Quota: n.quotas.enter, Takes: n.dir.takes, Expelled: n.dir.expelled,
	})
	if err := n.dir.load(); err != nil {
		return nil, err
	}
	if n.files, err = newFileKeeper(n); err != nil {
		return nil, err
	}
	m, err := n.newMesh()
	if err != nil {
		return nil, err
	}
	n.mesh = m
	n.applyHooks()
	return n, nil
}

func (n *Node) newMesh() (*mesh.Mesh, error) {
	if err := n.credentials.load(n.cfg); err != nil {
		return nil, &ConfigError{"tls", err.Error()}
	}
	n.web.files, n.acme = n.cfg.Web, newACME(n.cfg, n.log)
	if _, err := n.web.load(); err != nil {
		return nil, err
	}
	conn := n.env.Conn
	if n.cfg.WAN {
		conn = newWAN(conn, n.cfg)
	}
	n.conn = conn
	m, err := mesh.New(mesh.Config{
		Node: n.cfg.Node, Region: n.cfg.Region, Cluster: n.cfg.Cluster, Advertise: n.cfg.addr(),
		Conn: conn, Credentials: n.credentials.identity(), Web: n.webFor, Hashed: n.shortLived.Certificate, Secret: n.secret, GossipKeys: n.gossipKeys(n.dir.state()),
		Peers: n.firstMembers(), Seeds: n.cfg.Seeds, Enroll: n.enroll,
		Outbound: n.cfg.Reachability == ReachOutbound, DialTCP: n.env.DialTCP, TCPOnly: n.cfg.Proxy != "",
		Sockets: n.env.Files / 4, Version: n.env.Version, Clients: n.door.ServeQUIC, Now: n.env.Now, Log: n.log,
	})
	if err != nil {
		return nil, err
	}
	m.Handle(mesh.StreamRaft, func(_ context.Context, node string, s *mesh.Stream) { n.serveRaft(node, s, (*consensus.Host).Serve) })
	m.Handle(mesh.StreamSnapshot, func(_ context.Context, node string, s *mesh.Stream) {
		n.serveRaft(node, s, (*consensus.Host).ServeSnapshot)
	})
	m.Handle(mesh.StreamRelay, n.serveRelay)
	m.Handle(mesh.StreamHistory, n.serveHistory)
	m.Handle(mesh.StreamFiles, n.files.links.handle)
	return m, nil
}

// Run runs the node until ctx ends or it has drained, which is a clean stop and returns
// nil, or until it must not go on: then the error says why.
func (n *Node) Run(ctx context.Context) error {
	ctx, n.fail = context.WithCancelCause(ctx)
	defer n.fail(nil)
	n.admit(directory.New(geo.Rank), n.dir.state())
	defer n.conn.Close()
	if n.env.HTTP != nil {
		defer n.env.HTTP.Close()
	}
	host, err := consensus.Open(consensus.Config{
		Node: n.cfg.Node, Dir: n.cfg.Data, FS: n.env.FS, NoSync: n.cfg.NoSync, Files: min(n.env.Files/8, 1000),
		SnapshotEvery: n.logEntries, TrailingLogs: n.logEntries / 2,
		Machine: n.newMachine, Dial: n.dialRaft, Join: n.join, Left: n.departures.left, Nodes: n.names, RTT: n.mesh.LeastRTT, Now: n.env.Now, Log: n.log,
		Fatal: n.diskFailed,
	})
	if err != nil {
		return err
	}
	n.host = host
	if err := n.openNotes(); err != nil {
		return errors.Join(err, host.Close())
	}
	n.places.begin(ctx)
	n.hooks.begin(ctx)
	n.copies.begin(ctx)
	n.histories.begin(ctx)
	calls := newCallers(ctx, n)
	n.http = n.newHTTP(ctx, calls)
	close(n.ready)

	var parts sync.WaitGroup
	parts.Go(func() {
		if err := n.mesh.Run(ctx); err != nil && ctx.Err() == nil {
			n.fail(err)
		}
	})
	parts.Go(func() {
		if err := n.pending.Run(ctx); err != nil {
			n.fail(err)
		}
	})
	for _, run := range []func(context.Context){
		n.links.run, n.signals.Run, n.keySets.Run, n.dir.run, n.dir.keepLockouts, n.root.run, n.keepCertificate, n.keepWeb, n.reconciler.run, n.mover.run, n.led.run, n.hooks.run, n.homing.run, n.teller.run, newLater(n).run, (*retention)(n).run,
		(*scrubber)(n).run, n.salvage.run, n.sealing.run, n.drain.run, n.balance, n.keepLeaving, n.askWays, n.usage.run, n.usage.measure, n.files.run, n.files.links.run, n.sendTraces,
	} {
		parts.Go(func() { run(ctx) })
	}
	parts.Go(func() { n.flights.run(ctx, n.way, n.seekLeader) })
	if n.env.HTTP != nil {
		parts.Go(func() { n.serveHTTP(ctx) })
	}
	if n.env.Admin != nil {
		parts.Go(func() { n.serveAdmin(ctx) })
	}
	<-ctx.Done()
	n.hub.Close()
	parts.Wait() // clients are gone: nobody reads or proposes any more
	calls.running.Wait()
	n.hooks.asking.Wait()
	n.places.running.Wait()
	n.copies.running.Wait()
	n.histories.running.Wait()
	err = host.Close()
	if cause := context.Cause(ctx); !errors.Is(cause, context.Canceled) && !errors.Is(cause, errGone) {
		return cause
	}
	return err
}

// openNotes reads what the node has kept for itself.
func (n *Node) openNotes() (err error) {
	if n.pending, err = n.openPending(); err != nil {
		return fmt.Errorf("the sends that wait in the data folder: %w", err)
	}
	if n.keySets, err = n.openKeySets(); err != nil {
		return fmt.Errorf("the key sets in the data folder: %w", err)
	}
	n.wantKeySets(n.dir.state())
	if err := n.usage.open(); err != nil {
		return fmt.Errorf("what apps have used, in the data folder: %w", err)
	}
	return nil
}

// Stats are a node's own figures.
type Stats struct {
	// Ready: the node knows the directory, so it can tell who its clients are, and
	// it does not drain.
	Ready    bool `json:"ready"`
	Draining bool `json:"draining,omitzero"`
	Sessions int  `json:"sessions"`
	// MaxUnsentBytes is the most that ever waited for one client.
	MaxUnsentBytes int64 `json:"max_unsent_bytes"`
	// TailBytes is what followed rooms keep in memory.
	TailBytes int64 `json:"tail_bytes"`
}

// Stats returns the node's figures of now.
func (n *Node) Stats() Stats {
	draining := n.drain.closed() != nil
	return Stats{
		Ready: n.dir.state().Version() > 0 && !draining, Draining: draining, Sessions: n.door.Sessions(),
		MaxUnsentBytes: n.unsent.Load(), TailBytes: n.hub.Bytes(),
	}
}

// shortFor is when clients that found a node short of memory may try it again.
const shortFor = 5 * time.Second

// closed says why no client comes in now, but for operators; nil if they do.
func (n *Node) closed() error {
	if err := n.drain.closed(); err != nil {
		return err
	}
	if n.env.Short != nil && n.env.Short() {
		return wire.Errorf(wire.CodeOverloaded, "the node is short of memory").After(shortFor)
	}
	return nil
}

// serveSession returns what serves a client that the door let in.
func (n *Node) serveSession(c edge.Client) (run func(context.Context) error) {
	limits := n.cfg.sessionLimits()
	if c.Operator {
		c.Frames.Allow(wire.BulkFrame)
		limits.AsksPerSecond = -1
	}
	s := n.session(c, limits)
	return n.fenced(c, func(ctx context.Context) error { return n.sessions.serve(ctx, s, !c.Operator) })
}

func (n *Node) session(c edge.Client, limits relay.Limits) *relay.Session {
	var events func(context.Context) (relay.Stream, error)
	if c.Events != nil {
		events = func(ctx context.Context) (relay.Stream, error) { return c.Events(ctx) }
	}
	return relay.NewSession(relay.SessionConfig{
		Peer:   c.Identity,
		Frames: c.Frames, Replies: c.Commands, Until: c.Until, Refresh: c.Refresh,
		Events: events, Datagram: c.Datagram,
		Hub: n.hub, Backend: (*backend)(n), Limits: limits, Admission: n.admission, Account: &n.usage.account(c.App).Account, Signals: n.signals,
		Refused: n.refused,
		Sent:    func(_, unsent int) { n.noteUnsent(int64(unsent)) },
	})
}

func (n *Node) noteUnsent(bytes int64) {
	for {
		most := n.unsent.Load()
		if bytes <= most || n.unsent.CompareAndSwap(most, bytes) {
			return
		}
	}
}

package starling

import (
	"context"
	"log/slog"
	"net"
	"net/http"
	"path/filepath"
	"time"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/hook"
	"github.com/starling-im/starling/internal/core/access"
	"github.com/starling-im/starling/internal/core/appstore"
	"github.com/starling-im/starling/internal/core/audit"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/consumers"
	"github.com/starling-im/starling/internal/core/dirsync"
	"github.com/starling-im/starling/internal/core/index"
	"github.com/starling-im/starling/internal/core/keyring"
	"github.com/starling-im/starling/internal/core/outgoing"
	"github.com/starling-im/starling/internal/core/peer"
	"github.com/starling-im/starling/internal/core/pressure"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/internal/core/revocations"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/internal/core/sitegate"
	"github.com/starling-im/starling/internal/core/space"
	"github.com/starling-im/starling/internal/core/space/budget"
	"github.com/starling-im/starling/internal/core/streams"
	"github.com/starling-im/starling/internal/core/tracing"
	"github.com/starling-im/starling/internal/core/upstream"
	"github.com/starling-im/starling/internal/failures"
	"github.com/starling-im/starling/internal/feature/attachment"
	"github.com/starling-im/starling/internal/feature/block"
	"github.com/starling-im/starling/internal/feature/bot/catalog"
	"github.com/starling-im/starling/internal/feature/call"
	"github.com/starling-im/starling/internal/feature/channels"
	"github.com/starling-im/starling/internal/feature/conversations"
	"github.com/starling-im/starling/internal/feature/e2ee"
	"github.com/starling-im/starling/internal/feature/email"
	"github.com/starling-im/starling/internal/feature/external"
	"github.com/starling-im/starling/internal/feature/filter"
	"github.com/starling-im/starling/internal/feature/forward"
	"github.com/starling-im/starling/internal/feature/function"
	"github.com/starling-im/starling/internal/feature/function/sandbox"
	"github.com/starling-im/starling/internal/feature/handover"
	"github.com/starling-im/starling/internal/feature/home"
	"github.com/starling-im/starling/internal/feature/home/localstore"
	"github.com/starling-im/starling/internal/feature/inbox"
	"github.com/starling-im/starling/internal/feature/incoming"
	"github.com/starling-im/starling/internal/feature/limited"
	"github.com/starling-im/starling/internal/feature/missed"
	"github.com/starling-im/starling/internal/feature/moderation"
	"github.com/starling-im/starling/internal/feature/online"
	"github.com/starling-im/starling/internal/feature/profile"
	"github.com/starling-im/starling/internal/feature/push"
	"github.com/starling-im/starling/internal/feature/push/provider"
	"github.com/starling-im/starling/internal/feature/retention"
	"github.com/starling-im/starling/internal/feature/signin"
	"github.com/starling-im/starling/internal/feature/sso"
	"github.com/starling-im/starling/internal/feature/team"
	"github.com/starling-im/starling/internal/feature/tenant"
	"github.com/starling-im/starling/internal/feature/usage"
	"github.com/starling-im/starling/internal/feature/webhook"
	"github.com/starling-im/starling/internal/gateway/httpserver"
	"github.com/starling-im/starling/internal/gateway/loopback"
	"github.com/starling-im/starling/internal/metric"
	"github.com/starling-im/starling/internal/ops/catchup"
	"github.com/starling-im/starling/internal/ops/drain"
	"github.com/starling-im/starling/internal/ops/locality"
	"github.com/starling-im/starling/internal/ops/migration"
	"github.com/starling-im/starling/internal/ops/nearest"
	"github.com/starling-im/starling/internal/ops/pki"
	"github.com/starling-im/starling/internal/ops/predict"
	"github.com/starling-im/starling/internal/ops/recovery"
	"github.com/starling-im/starling/internal/ops/rotation"
	"github.com/starling-im/starling/internal/ops/status"
	"github.com/starling-im/starling/internal/ops/timesync"
	"github.com/starling-im/starling/internal/ops/webcert"
	"github.com/starling-im/starling/internal/tasks"
	"github.com/starling-im/starling/internal/testkit/testhook"
	"github.com/starling-im/starling/mesh"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// assembly holds the components that others refer to. A component that needs
// one built later gets a closure, which it does not call before the node runs. Between
// features, test/repo refuses that.
type assembly struct {
	cfg    Config
	env    Env
	hooks  testhook.Hooks
	log    *slog.Logger
	logs   *status.Logs
	secret []byte // from gossip_key; most keys come from keyring
	conn   net.PacketConn

	outbound *http.Client // calls model servers and tools, under the address rules of webhooks
	// checkAddress returns why those rules keep this node from calling a URL.
	checkAddress func(ctx context.Context, url string) error

	ready  chan struct{} // closed once the store and all components are open
	cancel context.CancelCauseFunc
	tasks  tasks.Group

	failures failures.Tracker // of webhooks, bots and functions

	opens      []func() error
	runs       []func(context.Context) error
	collectors []func(metric.Sink)

	sessionConfig func() relay.SessionConfig // made once, because each method value in it takes memory

	mesh      *mesh.Mesh
	hub       *relay.Hub
	signals   *relay.Signals
	admission *relay.Admission
	door      *edge.Door
	sandbox   *sandbox.Pool

	tracer      *tracing.Tracer
	cluster     *cluster.Cluster
	space       *space.Monitor
	pressure    *pressure.Monitor
	peers       *peer.Peers
	gate        *sitegate.Gate
	registry    *query.Registry
	keyring     *keyring.Ring
	keys        *replica.Keys
	replicas    *replica.Replicas
	router      *router.Router
	upstream    *upstream.Upstream
	directory   *dirsync.Directory
	consumers   *consumers.Set
	store       *appstore.Store
	revocations *revocations.Mirror
	access      *access.Service
	audit       *audit.Log
	index       *index.Index
	streams     *streams.Service

	usage       *usage.Meter
	tenants     *tenant.Service
	signIns     *signin.Service
	sso         *sso.Service
	email       *email.Service
	team        *team.Service
	external    *external.Service
	handover    *handover.Service
	channels    *channels.Service
	incoming    *incoming.Service
	moderation  *moderation.Service
	filters     *filter.Service
	webhooks    *webhook.Service
	bots        *catalog.Service
	functions   *function.Service
	lists       *conversations.Service
	online      *online.Service
	fanout      *inbox.Fanout
	inbox       *inbox.Service
	attachments *attachment.Service
	retention   *retention.Service
	forwards    *forward.Service
	blocks      *block.Service
	e2ee        *e2ee.Service
	calls       *call.Service
	push        *push.Service
	missed      *missed.Service
	pushSender  *provider.Sender
	profiles    *profile.Service
	homes       *home.Service
	limited     *limited.Service
	local       *localstore.Store

	pki      *pki.Manager
	webCerts *webcert.Service
	timeSync *timesync.Service
	rotation *rotation.Service
	predict  *predict.Service
	recovery *recovery.Service
	moves    *migration.Service
	locality *locality.Service
	drain    *drain.Drainer
	nearest  *nearest.Service
	catchUp  *catchup.Tracker
	status   *status.Reporter
	http     *httpserver.Server
	callers  *loopback.Pool
}

// assemble builds and connects all components. It starts nothing.
func assemble(cfg Config, env Env) (a *assembly, err error) {
	a = &assembly{cfg: cfg, env: env, logs: status.NewLogs(), ready: make(chan struct{})}
	a.log = slog.New(a.logs.Handler(env.Log.Handler())).With("node", cfg.Node)
	if env.Hooks != nil {
		a.hooks = *env.Hooks
	}
	if a.secret, err = readKey(cfg.GossipKey); err != nil {
		return nil, err
	}
	a.env.Transport = outgoing.New(func() bool { return a.cluster.State().Rehearsal() }, env.Transport)
	a.outbound = a.newOutboundClient()
	a.checkAddress = hook.NewCaller(networks(cfg.HookNetworks), a.env.Transport, nil, nil).CheckAddress
	a.buildCore()
	a.buildTimeSync()
	a.buildSandbox()
	a.buildWebCertificates()
	a.buildPKI() // its directory watcher admits nodes, and must run first
	if err := a.buildFeatures(); err != nil {
		return nil, err
	}
	a.buildOps()
	for _, load := range []func() error{func() error { return a.keys.Load(context.Background()) }, a.directory.Load, a.keyring.Load, a.pki.Load, a.webCerts.Load, a.timeSync.Load, a.buildListeners} {
		if err := load(); err != nil {
			return nil, err
		}
	}
	if env.Hooks != nil && env.Hooks.OnAssembled != nil {
		env.Hooks.OnAssembled(testhook.Parts{
			Ready: a.ready, Mesh: a.mesh, Hub: a.hub, Signals: a.signals, Backend: a.backend(), Metrics: a.status.MetricsHandler(),
			Cluster: a.cluster, Peers: a.peers, Registry: a.registry, Replicas: a.replicas, Router: a.router, Upstream: a.upstream,
			Directory: a.directory, Store: a.store, Keys: a.keys, PKI: a.pki, OpenExports: a.recovery.OpenExports, Email: a.email,
		})
	}
	return a, nil
}

// component is a part of the node with background work.
type component interface{ Run(context.Context) error }

// add registers a component, and its Open and Collect methods if it has them.
// Open runs once the store is open, before any Run.
func add[C component](a *assembly, c C) C {
	a.runs = append(a.runs, c.Run)
	if o, ok := any(c).(interface{ Open() error }); ok {
		a.opens = append(a.opens, o.Open)
	}
	if m, ok := any(c).(interface{ Collect(metric.Sink) }); ok {
		a.collectors = append(a.collectors, m.Collect)
	}
	return c
}

// stop ends Run with the given cause.
func (a *assembly) stop(cause error) { a.cancel(cause) }

func (a *assembly) getMesh() *mesh.Mesh { return a.mesh }

func (a *assembly) buildSandbox() {
	cfg := sandbox.Config{Command: a.env.FunctionWorker, Log: a.log}
	if a.env.FS == nil {
		cfg.CacheDir = filepath.Join(a.cfg.Data, "cache")
	}
	a.sandbox = add(a, sandbox.New(cfg))
}

func (a *assembly) buildCore() {
	cfg := a.cfg
	level := cfg.maxLevel()
	if a.hooks.InitialLevelOnly {
		level = directory.LevelInitial
	}
	a.tracer = tracing.New(cfg.Node, cfg.Region)
	a.tracer.RelayTo = a.relayTo
	a.cluster = cluster.New(cluster.Config{
		Node: cfg.Node, Region: cfg.Region, Zone: cfg.Zone, Version: a.env.Version, Regions: cfg.regions(), DirectoryVoters: cfg.directoryVoters(),
		Survive: cfg.Survive, ReplaceAfter: cfg.grace(), MaxLevel: level, Price: cfg.price, Clock: a.newClock(),
		View: func() *mesh.View { return a.mesh.View() }, SiteCertificate: func() bool { return a.pki.SiteCertificate() },
	})
	a.buildSpace()
	feed := a.buildHub()
	a.admission = relay.NewAdmission(cfg.admission())
	for _, drop := range []func(string){a.hub.EndApp, a.admission.EndApp, a.tracer.EndApp, a.failures.EndApp} {
		a.cluster.OnAppEnded(drop)
	}
	a.gate = sitegate.New(sitegate.Config{Cluster: a.cluster, Site: a.siteOf, Log: a.log})
	a.collectors = append(a.collectors, a.gate.Collect)
	a.peers = add(a, peer.New(peer.Config{
		Cluster: a.cluster, Outbound: cfg.Reachability == ReachOutbound, Tasks: &a.tasks, Gate: a.gate, Log: a.log,
		Session: func() relay.SessionConfig {
			<-a.ready
			return relay.SessionConfig{Hub: a.hub, Backend: a.backend(), Signals: a.signals, Streams: a.streams}
		},
		Host:            func() peer.RaftHost { <-a.ready; return a.replicas.Host() },
		OnAggregate:     func(node string, agg *wire.Aggregate) { a.signals.HearParent(node, agg) },
		OnConnect:       func(ctx context.Context, node string) { a.timeSync.Linked(); a.directory.Introduce(ctx, node) },
		OnEventsWritten: a.hooks.OnEventsWritten, NoHistorySessions: a.hooks.NoHistorySessions,
	}))
	a.registry = query.New(query.Config{
		Cluster: a.cluster, Log: a.log, Ask: a.gate.WithoutRefused(a.peers.Ask),
		Leader:          func(group uint32) (string, error) { return a.router.Leader(group) },
		NoteLeaderError: func(group uint32, err error) { a.replicas.NoteLeaderError(group, err) },
		SeekLeader:      func(group uint32) { a.tasks.Go(func() { a.replicas.SeekLeader(a.tasks.Context(), group) }) },
		Throttle:        func(app string) error { return a.usage.ThrottleChange(app) },
	})
	a.collectors = append(a.collectors, a.registry.Collect)
	a.keyring = keyring.New(a.secret, cfg.Data, a.cluster.State)
	a.keys = add(a, replica.NewKeys(replica.KeysConfig{Cluster: a.cluster, File: cfg.ContentKeys, Command: cfg.ContentKeysFrom, Keyring: a.keyring, Log: a.log}))
	a.replicas = add(a, replica.New(replica.Config{
		Cluster: a.cluster, Registry: a.registry, Tracer: a.tracer, Hub: a.hub, Keys: a.keys, Log: a.log, Space: a.space,
		FeedsFrom: func(id room.ID, group uint32) bool { return a.upstream.FeedsFrom(id, group) },
		IsQueued:  func(id room.ID, user, msg string) bool { return a.router.Pending().HoldsSend(id, user, msg) },
	}))
	a.buildPressure()
	a.buildIndex()
	a.router = add(a, router.New(router.Config{
		Cluster: a.cluster, Peers: a.peers, Registry: a.registry, Replicas: a.replicas, Keys: a.keys, Tracer: a.tracer, Hub: a.hub,
		Tasks: &a.tasks, Log: a.log, AutoGroups: a.cfg.GroupsPerRegion == 0, SkipRoomLookup: a.hooks.SkipRoomLookup,
		Nearest: func(id room.ID, group uint32) (string, error) { return a.upstream.Nearest(id, group) },
	}))
	a.upstream = add(a, upstream.New(upstream.Config{
		Cluster: a.cluster, Peers: a.peers, Registry: a.registry, Replicas: a.replicas, Keys: a.keys, Router: a.router, Tracer: a.tracer,
		Hub: a.hub, Tasks: &a.tasks, Log: a.log, HasPrices: len(cfg.Costs) > 0, OnEventsReceived: a.hooks.OnEventsReceived,
	}))
	feed.Feed = a.upstream.Feed()
	a.consumers = add(a, consumers.New(consumers.Config{Cluster: a.cluster, Replicas: a.replicas, Keys: a.keys, Router: a.router, Log: a.log}))
	a.directory = add(a, dirsync.New(dirsync.Config{
		Cluster: a.cluster, Peers: a.peers, Registry: a.registry, Replicas: a.replicas, Router: a.router, Hub: a.hub, Log: a.log,
		DataDir: cfg.Data, Initial: cfg.firstDirectory, Stop: a.stop, BeforeChange: a.hooks.BeforeDirectoryChange,
	}))
	a.buildAccess()
	a.store = add(a, appstore.New(appstore.Config{Cluster: a.cluster, Keys: a.keys, Router: a.router, Directory: a.directory, Log: a.log, DataDir: cfg.Data}))
	a.buildStreams()
}

func (a *assembly) buildAccess() {
	a.revocations = add(a, revocations.New(revocations.Config{
		Cluster: a.cluster, Registry: a.registry, Replicas: a.replicas, Router: a.router, Hub: a.hub, Directory: a.directory, Log: a.log,
		Throttle: func(app string) error { return a.usage.ThrottleChange(app) }, Stop: a.stop,
	}))
	a.access = add(a, access.New(access.Config{
		Cluster: a.cluster, Revocations: a.revocations, Registry: a.registry, Replicas: a.replicas, Directory: a.directory,
		Log: a.log, TokenLife: a.cfg.tokenLife(), KeySetLife: a.cfg.keySetLife(), Transport: a.env.Transport,
		LastIssued: func() time.Time { return a.door.LastIssued() },
		IssuerLead: func(app string) time.Duration { return a.door.IssuerLead(app) },
	}))
	a.audit = audit.New(audit.Config{
		Cluster: a.cluster, Registry: a.registry, Router: a.router, Tasks: &a.tasks, Log: a.log,
	})
}

// buildHub returns the hub's feed, which must be filled in once the upstream exists.
func (a *assembly) buildHub() *struct{ relay.Feed } {
	feed := new(struct{ relay.Feed })
	a.hub = relay.NewHub(relay.HubConfig{
		Feed: feed, Traced: a.tracer.Wrote, Queued: a.countFanOut, ShortOfCPU: func() bool { return a.pressure.High() },
		LatestHead: func(ctx context.Context, id room.ID, seq uint64) (relay.Head, string, error) {
			return a.upstream.LatestHead(ctx, id, seq)
		},
	})
	return feed
}

func (a *assembly) buildStreams() {
	a.streams = add(a, streams.New(streams.Config{
		Cluster: a.cluster, Peers: a.peers, Replicas: a.replicas, Keys: a.keys, Router: a.router, Tasks: &a.tasks, Log: a.log,
		Policy:     func(app string) (streams.Preview, bool) { return a.webhooks.StreamPolicy(app) },
		Account:    func(user string) (string, bool) { return a.usage.Users().Account(user) },
		MaxPerUser: func(app string) int { return a.usage.Users().MaxStreams(app) },

		FanOutCounter: func(app string) streams.FanOutCounter { return a.usage.StreamCounter(app) },
	}))
}

func (a *assembly) buildPressure() {
	cfg := pressure.Config{Sends: a.admission.Completed, LimitSends: a.admission.Shed, Delay: a.hooks.SchedulingDelay}
	if a.env.Usage != nil {
		cfg.CPUTime = func() pressure.CPUTime {
			process, _ := a.env.Usage()
			return pressure.ReadCPUTime(process)
		}
	}
	a.pressure = add(a, pressure.New(cfg))
	a.replicas.Observe(replica.Observer{Event: func(uint32, room.Published) { a.pressure.Applied() }})
}

func (a *assembly) buildIndex() {
	a.index = add(a, index.New(index.Config{
		Store: index.ReplicaStore(a.replicas), Ring: a.keys.Ring, Now: a.cluster.Now, Log: a.log, Delay: a.hooks.IndexDelay, ShortOfCPU: a.pressure.High,
		Decrypter: func(id room.ID) index.Decrypter { return a.keys.Decrypter(id) },
		Enabled:   func() bool { return a.cluster.Supports(directory.LevelRelease05) }, // an older release would not purge it
		DiskShort: func() bool {
			const minFreeBytes = 64 << 20 // the watermarks of a tiny disk leave no room for the index's compactions
			disk := a.replicas.Host().Disk()
			return a.cluster.OwnDiskLevel() > budget.Normal || disk.Size > 0 && disk.Free < minFreeBytes
		},
	}))
	a.replicas.Observe(a.index.Observer())
}

package router

import (
	"context"
	"log/slog"
	"sync"

	"golang.org/x/sync/singleflight"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/peer"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/internal/core/tracing"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/internal/tasks"
	"github.com/starling-im/starling/pending"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// Done receives the outcome of a command.
type Done = func(*wire.Ack, error)

// A SendFunc sends a command at a failure generation; see [Router.Generation].
type SendFunc = func(c room.Command, generation uint64, done Done)

// Config holds the dependencies of a [Router].
type Config struct {
	Cluster  *cluster.Cluster
	Peers    *peer.Peers
	Registry *query.Registry
	Replicas *replica.Replicas
	Keys     *replica.Keys
	Tracer   *tracing.Tracer
	Hub      *relay.Hub
	Tasks    *tasks.Group
	Log      *slog.Logger

	// Nearest returns the node to read from when this node has no replica of
	// the room's group.
	Nearest func(id room.ID, group uint32) (node string, err error)
	// AutoGroups reports that rooms move to the groups that their region gains.
	AutoGroups bool
	// SkipRoomLookup skips asking the groups of earlier placements before a
	// room is created. It exists so that a test can show the lookup is needed.
	SkipRoomLookup bool
}

// Router routes commands and reads to the groups of their rooms.
type Router struct {
	slowPages sync.Map // the *slowPage without a caller, by request

	pings   singleflight.Group // by node
	stalled sync.Map           // when each node last missed a ping

	cfg     Config
	pending *pending.Queue

	// Registered before the node runs and read without a lock afterwards.
	chain     *chain
	recent    Recent
	alerting  func(app string) bool
	markers   []func(*room.Command)
	published []func(id room.ID, user string)

	inFlight    inFlight
	homes       homeCache
	onRelocated []func(room.ID)
	spreads     spreads

	mu          sync.Mutex
	locations   locationCache
	searches    map[room.ID]*search
	outstanding map[room.ID]outstanding
	unstored    map[unstoredKey]int
	prefetching map[room.ID]bool // lookups started by Cached
	rechecking  map[room.ID]bool

	directChanged func(room.ID)
	storable      func(room.Command) bool
	pendingHold   func(app string) error
	pendingChecks []pendingCheck
}

// New returns a router and registers its operations.
func New(cfg Config) *Router {
	rt := &Router{
		cfg:         cfg,
		inFlight:    inFlight{wake: make(chan struct{}, 1)},
		spreads:     spreads{waiting: make(map[uint32][]func(bool))},
		locations:   locationCache{young: make(map[room.ID]Location)},
		searches:    make(map[room.ID]*search),
		outstanding: make(map[room.ID]outstanding),
		unstored:    make(map[unstoredKey]int),
		prefetching: make(map[room.ID]bool),
		rechecking:  make(map[room.ID]bool),
	}
	rt.SetPreSend()
	cfg.Cluster.OnAppEnded(rt.endApp)
	cfg.Cluster.OnAppPurge(rt.purgeApp)
	cfg.Replicas.Observe(replica.Observer{Moved: rt.observeMoved, Absent: rt.observeAbsent})
	query.Handle(cfg.Registry, peerop.Spread, rt.serveSpread)
	query.Handle(cfg.Registry, peerop.LocateRooms, rt.serveLocateRooms)
	query.Handle(cfg.Registry, peerop.AnnounceMoves, rt.serveAnnounceMoves)
	query.AllNodes(cfg.Registry, admin.Pending, peerop.Pending, rt.localPending, sortPending)
	return rt
}

// Run delivers pending sends and watches in-flight proposals until ctx ends or
// the pending queue fails.
func (rt *Router) Run(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	var wg sync.WaitGroup
	defer wg.Wait()
	defer cancel()
	wg.Go(func() { rt.inFlight.run(ctx, rt.awaitedLink, rt.cfg.Replicas.SeekLeader) })
	return rt.pending.Run(ctx)
}

// Generation returns the failure generation, which rises each time a sender is
// notified of a failed command. A sender reads it before it decides that it may
// send, and passes it with the command. The command is refused if a failure was
// reported in between, so it cannot overtake the one that failed.
func (rt *Router) Generation() uint64 { return rt.inFlight.generation.Load() }

// retryable returns an error that asks the caller to retry shortly.
func retryable(code, format string, args ...any) *wire.Error {
	return wire.Errorf(code, format, args...).After(cluster.RetryDelay)
}

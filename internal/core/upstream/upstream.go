package upstream

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/backoff"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/peer"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/internal/core/tracing"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/internal/tasks"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
)

// Config holds the dependencies of Upstream.
type Config struct {
	Cluster  *cluster.Cluster
	Peers    *peer.Peers
	Registry *query.Registry
	Replicas *replica.Replicas
	Keys     *replica.Keys
	Router   *router.Router
	Tracer   *tracing.Tracer
	Hub      *relay.Hub
	Tasks    *tasks.Group
	Log      *slog.Logger

	// HasPrices reports whether the configuration gives any link a price.
	HasPrices bool
	// OnEventsReceived, if set, is called for each frame of events from an
	// upstream node. For tests.
	OnEventsReceived func(from string, events [][]byte)
}

// Upstream chooses and subscribes to the source of each room's events.
type Upstream struct {
	cfg     Config
	stats   *statsTable
	reviews reviews
	resets  atomic.Uint32 // of local replicas

	mu      sync.Mutex
	choices map[room.ID]*choice
}

// New registers the operations that report round-trip times and paths.
func New(cfg Config) *Upstream {
	u := &Upstream{cfg: cfg, stats: newStatsTable(), choices: make(map[room.ID]*choice)}
	u.reviews.groups = map[uint32]bool{}
	cfg.Router.OnRelocated(u.relocated)
	cfg.Replicas.Observe(replica.Observer{Reset: func(uint32) { u.resets.Add(1) }})
	query.Handle(cfg.Registry, admin.RTT, u.serveRTT)
	query.Handle(cfg.Registry, admin.Path, u.servePath)
	query.Handle(cfg.Registry, peerop.Path, u.serveHop)
	query.Handle(cfg.Registry, peerop.Carries, u.serveCarries)
	query.Handle(cfg.Registry, peerop.LinkStats, u.serveLinkStats)
	return u
}

// Run polls other nodes for their link statistics until ctx ends. It polls only
// while some room's upstream node is in another region.
func (u *Upstream) Run(ctx context.Context) error {
	for ctx.Err() == nil {
		if u.hasRemoteUpstream() && !u.cfg.Cluster.AtSite() { // a site keeps its uplink quiet
			u.stats.update(u.pollStats(ctx), time.Now())
		}
		backoff.Sleep(ctx, statsInterval)
	}
	return nil
}

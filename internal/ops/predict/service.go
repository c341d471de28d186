package predict

import (
	"cmp"
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/backoff"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/mesh"
	"github.com/starling-im/starling/relay"
)

// The defaults and limits of Settings.
const (
	DefaultSessionsPerNode = 5000
	DefaultLead            = 30 * time.Minute
	MaxLead                = 6 * time.Hour
)

// tickInterval is how often a node checks, without sending anything, whether it has work.
const tickInterval = 15 * time.Second

// Settings determine the wanted nodes. A zero field has its default.
type Settings struct {
	// SessionsPerNode is the load that one node should carry.
	SessionsPerNode int
	// MinNodes is the fewest nodes wanted; the default is 1.
	MinNodes int
	// Lead is how long before the load a node is wanted, in multiples of admin.LoadStep.
	Lead time.Duration
}

// Config configures a Service.
type Config struct {
	Cluster  *cluster.Cluster
	Registry *query.Registry
	Log      *slog.Logger
	Settings Settings

	// Store returns the node's storage, from Open on.
	Store func() Store
	// Sessions returns the open client sessions. It must be cheap.
	Sessions func() int
	// Measure returns the rest of this node's load, from Open on.
	Measure func() Measurement
}

// Service records and forecasts the load of this node's region, and holds copies
// of other regions' histories.
type Service struct {
	cfg      Config
	cluster  *cluster.Cluster
	settings Settings
	opened   chan struct{} // closed by Open
	writing  chan struct{} // a semaphore: see lockDisk

	// Only Run uses these.
	sampler  sampler
	compared map[holder]bool // the present partners, and whether reconcile has succeeded
	// The members and the number of regions for which all partners are reconciled.
	settledView    *mesh.View
	settledRegions int

	mu        sync.Mutex
	histories map[string]history // by region
	changed   int64              // the first slot of this node's region that changed since the last update of the models
	differing map[string]bool    // nodes whose history of this region needs a repair
	readings  readings
	present   present

	modelMu sync.Mutex // taken before mu; a rebuild holds it for long
	models  *models    // nil without samples
	outlook atomic.Pointer[outlook]
}

// New returns a Service and registers its operations.
func New(cfg Config) *Service {
	s := &Service{
		cfg: cfg, cluster: cfg.Cluster, opened: make(chan struct{}), writing: make(chan struct{}, 1),
		settings: Settings{
			SessionsPerNode: cmp.Or(cfg.Settings.SessionsPerNode, DefaultSessionsPerNode),
			MinNodes:        cmp.Or(cfg.Settings.MinNodes, 1),
			Lead:            cmp.Or(cfg.Settings.Lead, DefaultLead),
		},
		histories: map[string]history{}, changed: never, differing: map[string]bool{}, readings: newReadings(),
	}
	s.outlook.Store(newOutlook(nil, 0))
	query.Handle(cfg.Registry, peerop.CurrentLoad, s.handleCurrentLoad)
	query.Handle(cfg.Registry, peerop.AppendLoad, s.handleAppend)
	query.Handle(cfg.Registry, peerop.LoadChecksums, s.handleChecksums)
	query.Handle(cfg.Registry, peerop.ExchangeLoad, s.handleExchange)
	inRegion(s, admin.Forecast, peerop.Forecast, false, func(a *admin.ForecastArgs) *string { return &a.Region }, s.handleForecast)
	inRegion(s, admin.LoadHistory, peerop.LoadHistory, true, func(a *admin.LoadHistoryArgs) *string { return &a.Region }, s.handleHistory)
	inRegion(s, admin.ImportLoad, peerop.ImportLoad, false, func(a *admin.ImportLoadArgs) *string { return &a.Region }, s.handleImport)
	return s
}

// inRegion registers an operation that runs on a node of the region in its
// arguments. If the region has none and anyHolder is set, a node with a copy serves it.
func inRegion[A, R any](s *Service, op, here admin.Op[A, R], anyHolder bool, regionOf func(*A) *string, handle query.Handler[A, R]) {
	query.Handle(s.cfg.Registry, here, handle)
	query.Handle(s.cfg.Registry, op, func(ctx context.Context, _ relay.Peer, args A) (result R, err error) {
		if err := s.cluster.Require(directory.LevelConsumers, "load forecasting"); err != nil {
			return result, err
		}
		region := regionOf(&args)
		*region = cmp.Or(*region, s.cluster.Region)
		node, err := s.serverOf(*region, anyHolder)
		if err != nil {
			return result, err
		}
		return query.Call(ctx, s.cfg.Registry, node, here, args)
	})
}

// slot returns the present slot by the wall clock.
func (s *Service) slot() int64 { return slotOf(s.cluster.Now()) }

// Run samples, replicates and forecasts until ctx ends.
func (s *Service) Run(ctx context.Context) error {
	s.sampler.slot = s.slot()
	for expired := time.Now(); ; {
		now := s.cluster.Now()
		backoff.Sleep(ctx, now.Truncate(tickInterval).Add(tickInterval).Sub(now))
		if ctx.Err() != nil {
			return nil
		}
		if !s.cluster.Supports(directory.LevelConsumers) {
			continue
		}
		s.sample(ctx)
		s.repair(ctx)
		s.updateModels()
		if _, confirmed := s.cluster.Clock.Confirmed(); confirmed && time.Since(expired) >= expireInterval {
			expired = time.Now()
			s.expire(ctx, s.slot())
		}
	}
}

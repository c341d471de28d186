// Package regions closes and opens regions, sets their lenders, and explains why one holds no rooms
// (docs/adr/0066-no-central-region.md).
//
// Each operation is one change of the directory, after which package placement moves the replicas. A plan
// is the placement under the directory as the change would leave it. The package stores nothing, so any
// node can resume an operation.
//
// The directory's leader closes a region that has lost all its nodes, and opens it once it has new ones.
package regions

import (
	"context"
	"crypto/rand"
	"log/slog"
	"sync"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/backoff"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/dirsync"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/wire"
)

// checkInterval is the time between two searches for lost and replaced regions.
const checkInterval = 2 * time.Second

// Config lists what a Service needs.
type Config struct {
	Cluster   *cluster.Cluster
	Registry  *query.Registry
	Replicas  *replica.Replicas
	Router    *router.Router
	Directory *dirsync.Directory
	Log       *slog.Logger
	// BucketRegion is the setting files_region.
	BucketRegion string
	// ExplainGroup is placement.Reconciler.Explain, and WebSource is webcert.Service.Source.
	ExplainGroup func(ctx context.Context, group uint32) (admin.GroupPlan, error)
	WebSource    func() string
	// Bots is catalog.Service.Bots.
	Bots func(app string) []admin.Bot
}

// Service serves the operations on regions.
type Service struct {
	cfg Config

	mu        sync.Mutex
	settledAt time.Time            // when directory.State.GlobalSettled was last true
	vacated   map[string]time.Time // by closed region, since when this node knows it to have no replicas
}

// New returns a Service and registers its operations.
func New(cfg Config) *Service {
	s := &Service{cfg: cfg, settledAt: time.Now(), vacated: map[string]time.Time{}}
	query.Handle(cfg.Registry, admin.Regions, s.list)
	query.Handle(cfg.Registry, admin.CloseRegion, s.closeRegion)
	query.Handle(cfg.Registry, admin.OpenRegion, s.openRegion)
	query.Handle(cfg.Registry, admin.SpreadRegions, s.spread)
	query.Handle(cfg.Registry, admin.SetLenders, s.setLenders)
	query.Handle(cfg.Registry, peerop.GroupContent, s.localContent)
	return s
}

// Run closes lost regions and opens replaced ones until ctx ends.
func (s *Service) Run(ctx context.Context) error {
	c := s.cfg.Cluster
	for backoff.Sleep(ctx, checkInterval); ctx.Err() == nil; backoff.Sleep(ctx, checkInterval) {
		s.observe(c.State())
		if s.cfg.Replicas.Host().Leader(0) == c.Node && !c.State().Paused() && c.Supports(directory.LevelRelease06) {
			s.closeLost(ctx)
			s.openReplaced(ctx)
		}
	}
	return nil
}

func (s *Service) observe(state *directory.State) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if state.GlobalSettled() {
		s.settledAt = time.Now()
	}
	for region := range s.vacated {
		if _, closed := state.Closure(region); !closed {
			delete(s.vacated, region)
		}
	}
}

func (s *Service) checkOutsideSite() error {
	if s.cfg.Cluster.AtSite() {
		return wire.Errorf(wire.CodeForbidden, "a site does not know the cluster's regions: use a node outside the site")
	}
	return nil
}

// prepare makes sure that this node can plan a change, from the newest directory.
func (s *Service) prepare(ctx context.Context, what string) error {
	if err := s.checkOutsideSite(); err != nil {
		return err
	}
	if err := s.cfg.Cluster.Require(directory.LevelRelease06, what); err != nil {
		return err
	}
	return s.cfg.Directory.CatchUp(ctx)
}

func (s *Service) apply(ctx context.Context, user string, change directory.Change) error {
	ctx, cancel := context.WithTimeout(ctx, cluster.RequestTimeout)
	defer cancel()
	return s.cfg.Directory.Change(ctx, rand.Text(), user, change)
}

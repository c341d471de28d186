package team

import (
	"context"
	"slices"
	"time"

	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/backoff"
	"github.com/starling-im/starling/wire"
)

// sweepInterval is the longest time between two sweeps, and sweepPause the shortest.
const sweepInterval, sweepPause = time.Minute, 5 * time.Second

// Run deletes the records of ended roles, until ctx ends. A backup would otherwise bring back those that
// a stolen site has ended, because a restored cluster does not know of that site.
func (s *Service) Run(ctx context.Context) error {
	for {
		changed := s.cfg.Cluster.Changed()
		var again <-chan time.Time
		for _, app := range s.cfg.Cluster.State().Apps() {
			if all, _ := s.stored.Get(app.Name); len(all) > 0 {
				again = time.After(sweepInterval)
				s.sweep(ctx, app.Name, all)
			}
		}
		backoff.Sleep(ctx, sweepPause)
		select {
		case <-ctx.Done():
			return nil
		case <-changed:
		case <-again:
		}
	}
}

// sweep does nothing unless this node is the app's coordinator.
func (s *Service) sweep(ctx context.Context, app string, all []record) {
	hasEnded := slices.ContainsFunc(all, func(r record) bool { return !s.isValid(app, r) })
	if !hasEnded || s.cfg.Cluster.State().Restoring(app) {
		return
	}
	if slices.Index(geo.Rank(app, s.cfg.Cluster.Coordinators()), s.cfg.Cluster.Node) != 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	err := s.sync(ctx, app)
	if err == nil {
		err = s.completeRemovals(ctx, app, all)
	}
	if err != nil {
		s.cfg.Log.Debug("cannot delete the records of former administrators yet", "app", app, "code", wire.Code(err))
	}
}

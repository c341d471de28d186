package email

import (
	"context"
	"slices"
	"time"

	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/backoff"
	"github.com/starling-im/starling/internal/core/access"
	"github.com/starling-im/starling/wire"
)

// sweepPause is the shortest time between two sweeps.
const sweepPause = 5 * time.Second

// Run writes into the settings what a leaked key or a stolen site has ended, until ctx ends. A backup would
// otherwise bring back a thief's relay and addresses, because a restored cluster does not know of the theft.
func (s *Service) Run(ctx context.Context) error {
	for ctx.Err() == nil {
		changed, unfinished := s.cfg.Cluster.Changed(), false
		for _, app := range s.cfg.Cluster.State().Apps() {
			if s.needsSweep(app.Name) {
				unfinished = true
				s.sweep(ctx, app.Name)
			}
		}
		backoff.Sleep(ctx, sweepPause)
		if !unfinished {
			select {
			case <-ctx.Done():
			case <-changed:
			}
		}
	}
	return nil
}

func (s *Service) needsSweep(app string) bool {
	v, _ := s.stored.Get(app)
	for _, r := range v.relays {
		if !r.Revoked && s.hasEnded(app, r.Stamp) {
			return true
		}
	}
	return len(v.keys) > 0 && s.hasEnded(app, access.Stamp{Salt: v.keySalt})
}

// sweep does nothing unless this node is the app's coordinator.
func (s *Service) sweep(ctx context.Context, app string) {
	c := s.cfg.Cluster
	if c.AtSite() || c.State().Restoring(app) || slices.Index(geo.Rank(app, c.Coordinators()), c.Node) != 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	err := s.stored.Update(ctx, app, func(d *document) error {
		for site, r := range d.Relays {
			if s.hasEnded(app, r.Stamp) {
				r.Revoked, r.Password, r.RefreshToken = true, "", ""
				d.Relays[site] = r
			}
		}
		s.renewKeys(app, d)
		return nil
	})
	if err != nil {
		s.cfg.Log.Debug("cannot mark an app's email settings as revoked yet", "app", app, "code", wire.Code(err))
	}
}

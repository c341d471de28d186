package incoming

import (
	"context"
	"slices"
	"time"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/backoff"
	"github.com/starling-im/starling/internal/core/revocations/entry"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// A webhook stops working as soon as a node knows why it should. A sweep later removes its record, which
// names its room and its creator.

const (
	// sweepInterval is the longest time between two sweeps, and sweepPause the shortest.
	sweepInterval, sweepPause = time.Hour, 10 * time.Second
	sweepTimeout              = time.Minute
)

func (s *Service) signedOutAt(app, user string) int64 {
	if user == "" {
		return 0
	}
	return max(s.cfg.Revocations.SignedOutAt(app, user), s.cfg.Revoked(app, user).UnixMilli())
}

// hasEnded reports whether a webhook was deleted, its creator has lost access, or its URL may have leaked.
func (s *Service) hasEnded(app string, h webhook) bool {
	state := s.cfg.Cluster.State()
	salt := state.SignInSalt(app) // a restored cluster has none
	deleted := s.cfg.Revocations.SignedOut(app, h.user(), h.ID)
	revoked := s.signedOutAt(app, h.Creator) > h.Seen || s.signedOutAt(app, h.user()) > 0
	leaked := slices.ContainsFunc(h.Signers, func(key string) bool { return state.Leaked(app, key) || state.Leaked(directory.SystemApp, key) })
	exposed := leaked || salt != "" && salt != h.Salt
	return deleted || revoked || exposed
}

func (s *Service) noteRevocations(app string, _ []entry.Entry) {
	if all, _ := s.stored.Get(app); len(all) == 0 {
		return
	}
	select {
	case s.revoked <- struct{}{}:
	default:
	}
}

// Run removes the records of ended webhooks and of deleted rooms until ctx ends.
func (s *Service) Run(ctx context.Context) error {
	hourly := time.NewTicker(sweepInterval)
	defer hourly.Stop()
	for {
		readRooms := false
		select {
		case <-ctx.Done():
			return nil
		case <-s.revoked:
			backoff.Sleep(ctx, sweepPause)
		case <-hourly.C:
			readRooms = true
		}
		for _, app := range s.cfg.Cluster.State().Apps() {
			if err := s.sweep(ctx, app.Name, readRooms); err != nil {
				s.cfg.Log.Debug("cannot remove ended webhooks yet", "app", app.Name, "code", wire.Code(err))
			}
		}
	}
}

// sweep does nothing unless this node is the app's coordinator.
func (s *Service) sweep(ctx context.Context, app string, readRooms bool) error {
	all, _ := s.stored.Get(app)
	if len(all) == 0 || slices.Index(geo.Rank(app, s.cfg.Cluster.Coordinators()), s.cfg.Cluster.Node) != 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, sweepTimeout)
	defer cancel()
	reads, stopReads := context.WithTimeout(ctx, sweepTimeout/2)
	defer stopReads()
	var ended []string
	for id, h := range all {
		if s.hasEnded(app, h) || readRooms && s.isDeleted(reads, room.ID{App: app, Room: h.Room}) {
			ended = append(ended, id)
		}
	}
	if len(ended) == 0 {
		return nil
	}
	return s.remove(ctx, app, ended...)
}

func (s *Service) isDeleted(ctx context.Context, id room.ID) bool {
	page, err := s.cfg.Router.Read(ctx, id, &wire.History{Limit: router.HeadOnly}, 0)
	return err == nil && page.Deleted
}

func (s *Service) remove(ctx context.Context, app string, ids ...string) error {
	return s.update(ctx, app, func(d *document) error {
		d.Webhooks = slices.DeleteFunc(d.Webhooks, func(h webhook) bool { return slices.Contains(ids, h.ID) })
		return nil
	})
}

package incoming

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/backoff"
	"github.com/starling-im/starling/internal/core/access"
	"github.com/starling-im/starling/internal/core/revocations/entry"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// A webhook stops working as soon as a node knows why it should. A sweep later notifies its room, and removes
// from its record the hash and the creator. It removes the whole record if the webhook or its room is deleted.

const (
	// sweepInterval is the longest time between two sweeps, and sweepPause the shortest.
	sweepInterval, sweepPause = time.Hour, 10 * time.Second
	// sweepTimeout limits the sweep of one app, and sweepRetryDelay follows an incomplete one.
	sweepTimeout, sweepRetryDelay = time.Minute, time.Minute
)

// isDeleted reports whether a webhook was deleted or taken over, or its own user was revoked or erased.
func (s *Service) isDeleted(app string, h webhook) bool {
	return s.cfg.Access.IsRemoved(h.credential(app))
}

// stopReason returns why the URL of a webhook that is not deleted is revoked, or "".
func (s *Service) stopReason(app string, h webhook) string {
	if h.Stopped != "" {
		return h.Stopped
	}
	switch s.cfg.Access.Check(h.credential(app)) {
	case access.ErrExposed:
		return admin.WebhookExposed
	case access.ErrRevoked:
		return admin.WebhookCreatorRevoked
	}
	return ""
}

func (s *Service) hasEnded(app string, h webhook) bool {
	return h.Stopped != "" || access.Ended(s.cfg.Access.Check(h.credential(app)))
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

// Run sweeps after revocations and changes of the directory, and hourly, until ctx ends.
func (s *Service) Run(ctx context.Context) error {
	hourly := time.NewTicker(sweepInterval)
	defer hourly.Stop()
	for readRooms := false; ; {
		changed := s.cfg.Cluster.Changed()
		var retry <-chan time.Time
		for _, app := range s.cfg.Cluster.State().Apps() {
			if err := s.sweep(ctx, app.Name, readRooms); err != nil {
				s.cfg.Log.Debug("cannot sweep the ended webhooks yet", "app", app.Name, "code", wire.Code(err))
				retry = time.After(sweepRetryDelay)
			}
		}
		backoff.Sleep(ctx, sweepPause)
		readRooms = false
		select {
		case <-ctx.Done():
			return nil
		case <-s.revoked:
		case <-changed:
		case <-retry:
		case <-hourly.C:
			readRooms = true
			s.channels.expire(channelLife)
			s.rosters.expire(refreshAge)
			s.rateNotices.expire(refreshAge)
		}
	}
}

var errNotNotified = wire.Errorf(wire.CodeUnavailable, "the room of a stopped webhook is unreachable")

// sweep does nothing unless this node is the app's coordinator.
func (s *Service) sweep(ctx context.Context, app string, readRooms bool) (unfinished error) {
	all, _ := s.stored.Get(app)
	if len(all) == 0 || slices.Index(geo.Rank(app, s.cfg.Cluster.Coordinators()), s.cfg.Cluster.Node) != 0 {
		return nil
	}
	if s.cfg.Cluster.State().Restoring(app) { // a room may not be there yet
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, sweepTimeout)
	defer cancel()
	ofRooms, stop := context.WithTimeout(ctx, sweepTimeout/2)
	defer stop()
	var removed []string
	stopped := map[string]webhook{}
	for id, h := range all {
		if s.isDeleted(app, h) || readRooms && s.isRoomDeleted(ofRooms, room.ID{App: app, Room: h.Room}) {
			removed = append(removed, id)
			continue
		}
		reason := s.stopReason(app, h)
		if reason == "" || h.Notified {
			continue
		}
		notified := s.notify(ofRooms, app, h, reason, "stopped")
		if !notified {
			unfinished = errNotNotified
		}
		switch {
		case !s.cfg.Cluster.Supports(directory.LevelRelease06): // earlier releases would list it as working
			if notified {
				removed = append(removed, id)
			}
		case notified || h.Stopped == "":
			stopped[id] = webhook{ID: id, FirstID: h.FirstID, Room: h.Room, Created: h.Created, Stopped: reason, Notified: notified}
		}
	}
	if len(removed)+len(stopped) == 0 {
		return unfinished
	}
	return cmp.Or(s.update(ctx, app, func(d *document) error {
		d.Webhooks = slices.DeleteFunc(d.Webhooks, func(h webhook) bool { return slices.Contains(removed, h.ID) })
		for i, h := range d.Webhooks {
			if next, found := stopped[h.ID]; found {
				d.Webhooks[i] = next
			}
		}
		return nil
	}), unfinished)
}

func (s *Service) isRoomDeleted(ctx context.Context, id room.ID) bool {
	page, err := s.cfg.Router.Read(ctx, id, &wire.History{Limit: router.HeadOnly}, 0)
	return err == nil && page.Deleted
}

func (s *Service) remove(ctx context.Context, app string, ids ...string) error {
	return s.update(ctx, app, func(d *document) error {
		d.Webhooks = slices.DeleteFunc(d.Webhooks, func(h webhook) bool { return slices.Contains(ids, h.ID) })
		return nil
	})
}

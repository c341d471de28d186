package conversations

import (
	"context"
	"slices"
	"time"

	"github.com/starling-im/starling/internal/backoff"
	"github.com/starling-im/starling/room"
)

// A notification does not wait for the counts of distant or stalled rooms. They are read afterwards, and
// OnBadgeChanged reports a difference.

// maxTallyAttempts limits the reads of rooms that do not answer, with pauses that grow by badgeRetryDelay.
const maxTallyAttempts, maxConcurrentCatchUps = 8, 256

// nearby returns the items whose rooms have a replica in this region.
func (s *Service) nearby(ctx context.Context, items []*item) []*item {
	if len(items) == 0 {
		return nil
	}
	c, rt, app := s.cfg.Cluster, s.cfg.Router, items[0].id.App
	names := make([]string, len(items))
	for i, it := range items {
		names[i] = it.id.Room
	}
	rt.FindNearby(ctx, app, names...)
	isNeighbor := func(node string) bool { return s.regionOf(node) == c.Region }
	return slices.DeleteFunc(items, func(it *item) bool {
		if _, known := rt.Known(it.id); !known && c.HasLocality(app) {
			return true
		}
		replicas := c.Replicas(rt.LikelyGroup(it.id))
		return !slices.ContainsFunc(replicas.Voters, isNeighbor) && !slices.ContainsFunc(replicas.Learners, isNeighbor)
	})
}

// planCorrection follows a prompt badge. t.busy is held.
func (s *Service) planCorrection(q UnreadQuery, t *tally, lacks bool) {
	s.live.mu.Lock()
	for _, r := range t.rooms {
		if r.source != nil && !r.source.ended {
			r.source.badges[q.Inbox] = q.Group
		}
	}
	s.live.mu.Unlock()
	t.lacks = t.lacks || lacks
	if lacks && !t.catchingUp {
		t.catchingUp = true
		s.cfg.Tasks.Go(func() { s.catchUpTally(s.cfg.Tasks.Context(), q.Group, q.Inbox, t) })
	}
}

// catchUpTally derives the outdated rooms of a tally, until no badge lacks any.
func (s *Service) catchUpTally(ctx context.Context, group uint32, inbox room.ID, t *tally) {
	for failures, again := 0, true; again; {
		backoff.Sleep(ctx, time.Duration(failures)*badgeRetryDelay)
		s.cfg.Pressure.Wait(ctx)
		rooms := s.deriveOutdated(ctx, inbox, t)
		t.busy <- struct{}{}
		unknown, changed := s.count(ctx, t, rooms)
		if len(unknown) > 0 {
			failures++
		}
		retries := len(unknown) > 0 && failures < maxTallyAttempts && !s.cfg.Cluster.AtSite()
		changedMeanwhile := t.lacks && len(unknown) == 0
		again = (retries || changedMeanwhile) && ctx.Err() == nil
		t.catchingUp = again
		<-t.busy
		if changed {
			s.badgeChanged(group, inbox)
		}
	}
}

// deriveOutdated does not hold the tally's lock while it waits for other nodes.
func (s *Service) deriveOutdated(ctx context.Context, inbox room.ID, t *tally) []recounted {
	s.badges.catchUps <- struct{}{}
	defer func() { <-s.badges.catchUps }()
	t.busy <- struct{}{}
	rooms := s.outdated(inbox, t)
	t.lacks = false
	<-t.busy
	items := make([]*item, len(rooms))
	for i, r := range rooms {
		items[i] = r.item
	}
	s.derive(ctx, items)
	return rooms
}

// OnBadgeChanged registers a function that is called when a prompt badge may have had wrong counts of
// distant or stalled rooms. It must be called before the node runs.
func (s *Service) OnBadgeChanged(observe func(group uint32, inbox room.ID)) {
	s.onBadge = append(s.onBadge, observe)
}

func (s *Service) badgeChanged(group uint32, inbox room.ID) {
	for _, observe := range s.onBadge {
		observe(group, inbox)
	}
}

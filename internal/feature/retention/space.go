package retention

import (
	"context"
	"slices"
	"time"

	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/backoff"
	"github.com/starling-im/starling/internal/core/space/budget"
	"github.com/starling-im/starling/room"
)

const (
	// urgentExpiryInterval replaces expiryInterval for a group that is short of disk space. A scan adds
	// urgentPauseFactor times its duration.
	urgentExpiryInterval = 15 * time.Second
	urgentPauseFactor    = 4
)

// awaitExpiry waits until the next regular scan. Meanwhile it scans the groups with a replica that is
// short of disk space, so that a deleted room or a shorter retention frees space soon.
func (s *Service) awaitExpiry(ctx context.Context) {
	c, end := s.cfg.Cluster, time.Now().Add(s.scaled(expiryInterval))
	short := func(node string) bool { return c.DiskLevel(node) >= budget.NoFiles }
	for pause := urgentExpiryInterval; ; {
		backoff.Sleep(ctx, min(pause, time.Until(end)))
		start := time.Now()
		if ctx.Err() != nil || !start.Before(end) {
			return
		}
		for group := range s.cfg.Replicas.LedAt(directory.LevelChat) {
			if r := c.Replicas(group); slices.ContainsFunc(r.Voters, short) || slices.ContainsFunc(r.Learners, short) {
				s.expireGroup(ctx, group, dueApps(c.State().Apps(), map[string]time.Time{}, start))
				s.scrubForPaused(ctx, group)
			}
		}
		pause = urgentExpiryInterval + urgentPauseFactor*time.Since(start)
	}
}

// scrubForPaused orders a pending scrub at once if a replica is paused. That truncates the log, so the
// replica gets a snapshot without the removed data.
func (s *Service) scrubForPaused(ctx context.Context, group uint32) {
	r, pending := s.cfg.Cluster.Replicas(group), false
	if slices.ContainsFunc(slices.Concat(r.Voters, r.Learners), func(node string) bool { return s.cfg.Cluster.ReplicaPaused(node, group) }) {
		_ = s.cfg.Replicas.Read(group, func(r consensus.Reader) { pending = room.Litter(r) != 0 })
	}
	if pending {
		_ = s.proposeScrub(ctx, group) // the next scan retries
	}
}

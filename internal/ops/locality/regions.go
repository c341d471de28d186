package locality

import (
	"context"
	"slices"
	"time"

	"github.com/starling-im/starling/internal/backoff"
	"github.com/starling-im/starling/internal/core/dirsync"
	"github.com/starling-im/starling/mesh"
)

// directoryLag is the time that the leaders of inboxes get to learn of a change of the directory.
const directoryLag = time.Second

func (s *Service) directoryChanged(dirsync.Applied) {
	select {
	case s.changed <- struct{}{}:
	default:
	}
}

// watchRegions updates the records of connected users after the nearest region has opened, or any region
// has lost its last node.
func (s *Service) watchRegions(ctx context.Context) {
	c := s.cfg.Cluster
	var lastOpened int64
	var lastRegions []string
	for {
		opened, regions := s.opened(c.NearestRoomRegion()), s.nodeRegions()
		isGone := func(region string) bool { return !slices.Contains(regions, region) }
		if opened != lastOpened || slices.ContainsFunc(lastRegions, isGone) {
			backoff.Sleep(ctx, directoryLag)
			s.users.outdate()
			s.users.queueDue(c.HasLocality)
		}
		lastOpened, lastRegions = opened, regions
		select {
		case <-s.changed:
		case <-ctx.Done():
			return
		}
	}
}

// opened returns the earliest directory.Group.Opened of a region's own groups, or 0 if it has none.
func (s *Service) opened(region string) int64 {
	var times []int64
	for _, g := range s.cfg.Cluster.OrdinaryGroups() {
		if g.Region == region && g.Pool() == region {
			times = append(times, g.Opened)
		}
	}
	if len(times) == 0 {
		return 0
	}
	return slices.Min(times)
}

// hasNodes reports whether users can return to a region. Gossip alone cannot say, because it still lists
// nodes that have left or were revoked.
func (s *Service) hasNodes(region string) bool {
	c := s.cfg.Cluster
	serves := func(m mesh.Member) bool { return m.Region == region && m.Linked && m.State == mesh.Alive }
	return region == c.Region || slices.ContainsFunc(c.View().Members, serves) || slices.Contains(s.nodeRegions(), region)
}

// nodeRegions returns the regions that have an unrevoked node in the directory.
func (s *Service) nodeRegions() (regions []string) {
	state := s.cfg.Cluster.State()
	for _, n := range state.Nodes() {
		if !state.IsRevoked(n.ID) && !slices.Contains(regions, n.Region) {
			regions = append(regions, n.Region)
		}
	}
	return regions
}

// regionsDown returns the ordinary regions that have nodes, but none that takes clients.
func (s *Service) regionsDown() (down []string) {
	var serving []string
	for _, m := range s.cfg.Cluster.View().Members {
		switch {
		case m.Site || m.Region == s.cfg.Cluster.Region || slices.Contains(serving, m.Region):
		case m.Linked && m.State == mesh.Alive:
			serving = append(serving, m.Region)
		case !slices.Contains(down, m.Region):
			down = append(down, m.Region)
		}
	}
	return slices.DeleteFunc(down, func(region string) bool { return slices.Contains(serving, region) })
}

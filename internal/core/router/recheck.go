package router

import (
	"context"
	"time"

	"github.com/starling-im/starling/internal/backoff"
	"github.com/starling-im/starling/room"
)

// A node learns from a room's former group that the room has moved. While that group is cut off, it asks
// whichever replicas it still reaches. They may lag, so they can find a room but never prove its absence.

const (
	// recheckInterval is the least time between two such searches for a room.
	recheckInterval = time.Second
	// maxRechecks limits the rooms that are searched within that time. A request's retry asks again.
	maxRechecks = 1024
)

// mayHideMove reports whether a room can have left a group that cannot say so now.
func (rt *Router) mayHideMove(group uint32) bool {
	c := rt.cfg.Cluster
	_, ofSite := c.State().SiteOfGroup(group)
	if group == 0 || ofSite || !c.RoomsCanMove() {
		return false
	}
	return rt.GroupCutOff(group) && (!c.AtSite() || !rt.GroupCutOff(0)) // an offline site reaches no copy
}

// recheck searches for a room in the background, if its presumed group is cut off.
func (rt *Router) recheck(id room.ID, presumed uint32) {
	if rt.cfg.Cluster.State().Placement() == 0 || !rt.mayHideMove(presumed) {
		return
	}
	rt.mu.Lock()
	defer rt.mu.Unlock()
	if rt.rechecking[id] || len(rt.rechecking) >= maxRechecks {
		return
	}
	rt.rechecking[id] = true
	rt.cfg.Tasks.Go(func() {
		ctx, cancel := context.WithTimeout(rt.cfg.Tasks.Context(), searchTimeout)
		defer cancel()
		places, _ := rt.cfg.Cluster.State().Places(id.App, id.Room) // none if the app is gone
		if found, ok := rt.findInCopies(ctx, id, append(places, presumed)); ok {
			if cached, _ := rt.Known(id); !cached.Exists || cached.Stay < found.Stay {
				rt.relocate(id, found)
			}
		}
		backoff.Sleep(ctx, recheckInterval)
		rt.mu.Lock()
		defer rt.mu.Unlock()
		delete(rt.rechecking, id)
	})
}

// findInCopies follows the redirects in the nearest replicas of some groups, to a reachable group that
// holds a room.
func (rt *Router) findInCopies(ctx context.Context, id room.ID, groups []uint32) (Location, bool) {
	asked := map[uint32]bool{}
	for _, group := range groups {
		for !asked[group] {
			asked[group] = true
			loc, err := rt.Probe(ctx, group, id, false)
			if err != nil || !loc.Exists {
				break
			}
			if !loc.Unconfirmed && !rt.GroupCutOff(group) {
				return loc, true
			}
			group = loc.Group
		}
	}
	return Location{}, false
}

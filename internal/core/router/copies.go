package router

import (
	"cmp"
	"context"

	"github.com/starling-im/starling/internal/core/residency"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// MayCopy reports whether content of the room from may be stored in the room to; see package
// residency. It returns an error if the answer depends on a room that is unreachable.
func (rt *Router) MayCopy(ctx context.Context, from, to room.ID) (bool, error) {
	if !residency.InUse(rt.cfg.Cluster.State()) {
		return true, nil
	}
	sources, sourceErr := rt.possibleGroups(ctx, from)
	if rt.allMayStore(sources, residency.Anywhere()) {
		return true, nil
	}
	if state := rt.cfg.Cluster.State(); state.Transits(to.App, to.Room) && !state.Transits(from.App, from.Room) {
		return false, sourceErr // nodes in all regions would serve the copy
	}
	targets, targetErr := rt.possibleGroups(ctx, to)
	for _, target := range targets {
		if !rt.allMayStore(sources, residency.Group(rt.cfg.Cluster.State(), target)) {
			return false, cmp.Or(sourceErr, targetErr)
		}
	}
	return true, nil
}

func (rt *Router) allMayStore(groups []uint32, at residency.Place) bool {
	for _, group := range groups {
		if !rt.cfg.Cluster.MayStore(group, at) {
			return false
		}
	}
	return true
}

// possibleGroups returns the group that has a room, or that would get it. If it cannot ask, it returns
// all groups that might, and the reason.
func (rt *Router) possibleGroups(ctx context.Context, id room.ID) ([]uint32, error) {
	var err error = retryable(wire.CodeNotLeader, "cannot check where room %q may be stored: it is unreachable", id.Room)
	if !rt.RoomCutOff(id) {
		// The cached location may be from before a move to a restricted group. A read follows redirects.
		_, err = rt.Read(ctx, id, &wire.History{Limit: HeadOnly}, 0)
	}
	if err == nil || wire.Code(err) == wire.CodeNotFound {
		return []uint32{rt.LikelyGroup(id)}, nil
	}
	places, _ := rt.cfg.Cluster.State().Places(id.App, id.Room) // none if the app is gone
	return append(places, rt.LikelyGroup(id)), err
}

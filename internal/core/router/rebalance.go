package router

import (
	"context"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/room"
)

// When a region grows, rooms move to its new groups, and the directory does not record each move.

// Rebalanced is like [Router.HomesMoved], for the rooms that may have moved to a region's new groups.
func (rt *Router) Rebalanced() {
	state := rt.cfg.Cluster.State()
	rt.forgetMoved(state, func(_ room.ID, cached, home uint32) bool { return state.SamePool(cached, home) })
}

// aboutToMove reports whether growth will take a room out of a group, or has done so.
func (rt *Router) aboutToMove(state *directory.State, id room.ID, group uint32) bool {
	if !rt.cfg.AutoGroups {
		return false
	}
	home, _ := rt.Home(id)
	g, _ := state.Group(home)
	return home != group && g.Since > 0 && g.Class.Equal(directory.Class{}) && state.SamePool(group, home)
}

// confirm checks the cached location of a room that is about to move. A node without a replica of
// its group would not learn of that.
func (rt *Router) confirm(ctx context.Context, state *directory.State, id room.ID, cached Location) Location {
	if !cached.Exists || !rt.aboutToMove(state, id, cached.Group) || rt.cfg.Replicas.Has(cached.Group) || !rt.canProbe(cached.Group) {
		return cached
	}
	current, err := rt.Probe(ctx, cached.Group, id, false)
	if err != nil || !current.Unconfirmed {
		return cached
	}
	rt.relocate(id, current)
	return current
}

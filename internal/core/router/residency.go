package router

import (
	"context"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// The directory locates a room ~REGION/NAME in its region even against a residency rule, because the
// room may exist there. So the sender's node refuses to create it. A refusal by the group would come
// too late: the command's text would be in that group's log.

// mayCreateAgainstRule reports whether a command sent to a location could create a room that breaks its rule.
// A companion is exempt: its place depends on its room, which package colocate checks.
func mayCreateAgainstRule(state *directory.State, id room.ID, loc Location) bool {
	_, companion := room.CompanionOf(id.Room)
	return !loc.Exists && !companion && cluster.BreaksResidency(state, id, loc.Group)
}

// CheckResidency refuses a room that does not exist, and that its residency rule keeps from being created.
func (rt *Router) CheckResidency(ctx context.Context, id room.ID) error {
	if !cluster.BreaksResidency(rt.cfg.Cluster.State(), id, rt.LikelyGroup(id)) {
		return nil
	}
	_, err := rt.findForWrite(ctx, id)
	return err
}

// findForWrite is [Router.Find] with the refusal of [Router.CheckResidency].
func (rt *Router) findForWrite(ctx context.Context, id room.ID) (Location, error) {
	loc, err := rt.Find(ctx, id)
	state := rt.cfg.Cluster.State()
	if err != nil || !mayCreateAgainstRule(state, id, loc) {
		return loc, err
	}
	found, err := rt.Probe(ctx, loc.Group, id, false)
	if err != nil || !found.Exists { // only the leader can confirm an absence
		found, err = rt.Probe(ctx, loc.Group, id, true)
	}
	switch {
	case rt.cfg.Peers.IsOffline(err):
		return loc, rt.cfg.Peers.OfflineCause(err, wire.CodeNotLeader)
	case err != nil:
		return loc, retryable(wire.CodeNotLeader, "room %q may be in group %d, which is not responding: %v", id.Room, loc.Group, err)
	case !found.Exists:
		return loc, errAgainstRule(state, id, loc.Group)
	}
	rt.Remember(id, found)
	return found, nil
}

func errAgainstRule(state *directory.State, id room.ID, group uint32) error {
	g, _ := state.Group(group)
	reason := "does not allow"
	if state.Class(id.App, id.Room).Allows(g.Region) {
		reason = "has no group in"
	}
	return wire.Errorf(wire.CodeForbidden, "room %q cannot be created: the app's residency rule %s region %s; use an ID without a region", id.Room, reason, g.Region)
}

// ruleExcludesNode reports whether this node's region is forbidden for a room with a regional ID that
// is not known to exist. The group of an existing room decides instead of its rule.
func (rt *Router) ruleExcludesNode(id room.ID) bool {
	rule, ok := cluster.RegionalRule(rt.cfg.Cluster.State(), id)
	if !ok || rule.Allows(rt.cfg.Cluster.Region) {
		return false
	}
	loc, _ := rt.Known(id)
	return !loc.Exists
}

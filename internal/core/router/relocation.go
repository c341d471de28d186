package router

import (
	"context"

	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/internal/backoff"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// OnRelocated registers a function that is called when a room may have changed its group. It must not
// block, and must be registered before the node runs.
func (rt *Router) OnRelocated(observe func(room.ID)) {
	rt.onRelocated = append(rt.onRelocated, observe)
}

func (rt *Router) notifyRelocated(id room.ID) {
	for _, observe := range rt.onRelocated {
		observe(id)
	}
}

// relocate caches a room's new location and sends its subscribers there.
func (rt *Router) relocate(id room.ID, loc Location) {
	rt.Remember(id, loc)
	if !loc.Unconfirmed {
		rt.notifyArrived(id, loc)
	}
	rt.notifyRelocated(id)
}

// RoomMoved records that the directory reports a room's move to a group.
func (rt *Router) RoomMoved(id room.ID, group uint32) {
	loc, err := rt.probeLocal(group, id)
	if err != nil || !loc.Exists {
		loc = movingTo(group)
	}
	rt.relocate(id, loc)
}

// observeMoved handles a room that has arrived in a local replica or left it.
func (rt *Router) observeMoved(group uint32, id room.ID) {
	if loc, err := rt.probeLocal(group, id); err == nil && loc.Exists {
		rt.relocateBy(group, id, loc)
	}
}

// relocateBy is relocate for a location that a local replica names. A limited site can write any
// room into its log, so its word only causes a new lookup.
func (rt *Router) relocateBy(group uint32, id room.ID, loc Location) {
	if site, _ := rt.cfg.Cluster.State().SiteOfGroup(group); !site.Limited || site.Name == rt.cfg.Cluster.Region {
		rt.relocate(id, loc)
		return
	}
	rt.mu.Lock()
	rt.locations.remove(id)
	rt.mu.Unlock()
	rt.notifyRelocated(id)
}

// observeAbsent handles a subscribed room that a restored replica does not hold.
func (rt *Router) observeAbsent(group uint32, id room.ID, r consensus.Reader) {
	if to, moved := room.Moved(r, id); moved {
		rt.relocateBy(group, id, movingTo(to))
	} else if home, err := rt.Home(id); err == nil && home == group {
		rt.notifyRelocated(id) // lost or not created yet; the subscription finds out which
	}
}

// Elsewhere explains why a replica does not hold a room. It returns a retryable
// error if the room has left or is arriving, and nil if the replica has no
// record of it.
func (rt *Router) Elsewhere(r consensus.Reader, id room.ID) error {
	if to, moved := room.Moved(r, id); moved {
		rt.Remember(id, movingTo(to))
	} else if !room.Arriving(r, id) {
		return nil
	}
	return errMoving(id)
}

// IsArriving reports whether an error of [Router.Probe] means that the group has an unfinished import
// of the room, and no redirect.
func IsArriving(err error, id room.ID) bool {
	return err != nil && wire.AsError(err).Message == wire.AsError(errMoving(id)).Message
}

// Missed returns the retryable error for a room that was not found in its cached
// group, because it is in transit or the replica lags. If the leader does not
// know the room either, it was lost with part of the log or will be copied
// again, and Missed drops the cached location.
func (rt *Router) Missed(ctx context.Context, id room.ID, group uint32) error {
	if loc, err := rt.Probe(ctx, group, id, true); err == nil && !loc.Exists {
		rt.dropDeadRedirects(ctx, id)
		rt.mu.Lock()
		rt.locations.remove(id)
		rt.mu.Unlock()
	}
	return errInTransit(id, group)
}

// awaitArrival follows a moving room until it has arrived in some group.
func (rt *Router) awaitArrival(ctx context.Context, id room.ID, loc Location) (Location, error) {
	for redirects := 0; ctx.Err() == nil; {
		next, err := rt.Probe(ctx, loc.Group, id, true)
		switch {
		case err == nil && next.Exists && !next.Unconfirmed:
			rt.Remember(id, next)
			return next, nil
		case err == nil && !next.Exists:
			return loc, rt.Missed(ctx, id, loc.Group)
		case err == nil && next.Group != loc.Group:
			loc = next
			if redirects++; redirects < maxRedirects { // beyond that, groups point at each other
				continue
			}
			rt.dropDeadRedirects(ctx, id)
		}
		backoff.Sleep(ctx, cluster.RetryDelay)
	}
	return loc, errInTransit(id, loc.Group)
}

func errMoving(id room.ID) error {
	return retryable(wire.CodeUnavailable, "room %q is moving to another group", id.Room)
}

func errInTransit(id room.ID, group uint32) error {
	return retryable(wire.CodeUnavailable, "room %q is moving to group %d", id.Room, group)
}

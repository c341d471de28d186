package router

import (
	"context"
	"math"
	"slices"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// dropDeadRedirects deletes the redirects that lead to no room, because it was erased or lost after a
// move. They would keep its ID unusable.
func (rt *Router) dropDeadRedirects(ctx context.Context, id room.ID) {
	state := rt.cfg.Cluster.State()
	private, _ := room.Private(id.Room, "")
	movesByItself := private || state.Level() >= directory.LevelRelease05
	if !movesByItself || state.Placement() == 0 || state.Level() < directory.LevelLifecycle {
		return
	}
	places, _ := state.Places(id.App, id.Room) // none if the app is gone
	for _, group := range places {
		chain, holder, err := rt.followRedirects(ctx, id, group)
		if err != nil || holder != 0 || len(chain) == 0 {
			continue
		}
		// A move into a group that still has an old redirect looks like a loop. That loop can end at a
		// group without data, whose redirect is the only way to the room.
		last := len(chain) - 1
		if slices.Contains(chain[:last], chain[last]) && rt.anyHasData(ctx, id, chain[:last]) {
			continue
		}
		// Backwards, so that a group that is sending or receiving the room refuses first.
		for _, g := range slices.Backward(chain) {
			if _, err := rt.ProposeWait(ctx, g, room.DropRedirect(id, state.Placement())); err != nil {
				return // the next request for the room tries again
			}
		}
	}
}

// anyHasData reports whether one of the groups has a part of a room, or does not deny it. An import of
// no events changes nothing, and its acknowledgement tells how many the group has.
func (rt *Router) anyHasData(ctx context.Context, id room.ID, groups []uint32) bool {
	const laterThanAnyMove = math.MaxUint32 - 1 // a group refuses a generation that has already left it
	question := room.Command{ID: id, Kind: room.Adopt, Access: room.Open, Group: laterThanAnyMove}
	return slices.ContainsFunc(groups, func(group uint32) bool {
		if g, _ := rt.cfg.Cluster.State().Group(group); g.Lifted() { // it has no rooms, and refuses imports
			return false
		}
		ack, err := rt.ProposeWait(ctx, group, question)
		return err != nil || ack.Seq > 0
	})
}

// followRedirects returns the groups on the chain of redirects that starts at a group, and the group
// that holds the room. The chain is empty if the group has no redirect. holder is 0 if the chain ends
// at a group without the room or is a loop.
func (rt *Router) followRedirects(ctx context.Context, id room.ID, group uint32) (chain []uint32, holder uint32, _ error) {
	for !slices.Contains(chain, group) {
		loc, err := rt.Probe(ctx, group, id, true)
		switch {
		case err != nil:
			return nil, 0, err
		case loc.Exists && !loc.Unconfirmed:
			return chain, group, nil
		case !loc.Exists && len(chain) == 0:
			return nil, 0, nil
		case !loc.Exists:
			return append(chain, group), 0, nil
		}
		chain, group = append(chain, group), loc.Group
	}
	return append(chain, group), 0, nil
}

// Holder returns the group in which the redirects that start at a group find a room, or 0.
func (rt *Router) Holder(ctx context.Context, id room.ID, group uint32) (uint32, error) {
	_, holder, err := rt.followRedirects(ctx, id, group)
	return holder, err
}

// AtRoom calls do with the group of a room. If do fails and the room turns out to have moved, it calls
// do again with the new group. Operations need this because only sends and reads follow redirects.
func AtRoom[R any](ctx context.Context, rt *Router, id room.ID, do func(group uint32) (R, error)) (result R, _ error) {
	loc, err := rt.Find(ctx, id)
	if err != nil {
		return result, err
	}
	if result, err = do(loc.Group); err == nil || !mayMeanMoved(err) || rt.cfg.Cluster.State().Placement() == 0 {
		return result, err
	}
	if rt.GroupCutOff(loc.Group) {
		return result, err
	}
	_, _ = rt.Read(ctx, id, &wire.History{Limit: HeadOnly}, 0) // it updates the cached location
	if current, ok := rt.Known(id); ok && current.Group != loc.Group {
		return do(current.Group)
	}
	return result, err
}

func mayMeanMoved(err error) bool {
	return wire.Code(err) == wire.CodeNotFound || wire.AsError(err).Retryable
}

// HomesMoved forgets where an app's rooms were before they followed their users' homes, and makes
// their subscribers find them again. The directory does not record each of these moves.
func (rt *Router) HomesMoved(app string) {
	state := rt.cfg.Cluster.State()
	rt.forgetMoved(state, func(id room.ID, _, _ uint32) bool { return id.App == app && state.FollowsHome(app, id.Room) })
}

// forgetMoved drops the cached locations that differ from the placement, if moved selects them.
func (rt *Router) forgetMoved(state *directory.State, moved func(id room.ID, cached, home uint32) bool) {
	cached := map[room.ID]uint32{}
	rt.mu.Lock()
	for _, rooms := range []map[room.ID]Location{rt.locations.old, rt.locations.young} {
		for id, loc := range rooms {
			if loc.Exists {
				cached[id] = loc.Group
			}
		}
	}
	rt.mu.Unlock()
	for id, group := range cached {
		if home, _ := state.Locate(id.App, id.Room); home != group && moved(id, group, home) {
			rt.mu.Lock()
			rt.locations.remove(id)
			rt.mu.Unlock()
			rt.notifyRelocated(id)
		}
	}
}

// CheckClaim refuses a command that would bind a site's group to a placement that the site does not
// know yet. If its uplink failed then, the site could create no room at all.
func (rt *Router) CheckClaim(command []byte) error {
	if state := rt.cfg.Cluster.State(); state.IsSite(rt.cfg.Cluster.Region) {
		if c, err := room.DecodeCommand(command); err == nil && c.Kind == room.Claim && c.Placement > state.Placement() {
			return retryable(wire.CodeStale, "placement %d has not reached site %q yet", c.Placement, rt.cfg.Cluster.Region)
		}
	}
	return nil
}

package router

import (
	"context"
	"slices"
	"time"

	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

const (
	// searchTimeout bounds a background lookup of a room, and so the time that
	// sends wait for it.
	searchTimeout = 5 * time.Second
	// maxPrefetches bounds the concurrent lookups that Cached starts.
	maxPrefetches = 64
	// maxRedirects bounds a chain of groups that each name another as the room's.
	maxRedirects = 4
)

// Location is the group that holds a room or, if the room does not exist, the
// group in which a placement allows it to be created.
type Location struct {
	Group     uint32
	Exists    bool
	Placement uint64
	Stay      uint32 // how many times the room has moved
	// Unconfirmed means that the room has left for Group, or is returning to
	// it, and has not been seen there yet.
	Unconfirmed bool
	// expectedStay, if not 0, lets one send go to Group before the room was seen there; see sendAhead.
	expectedStay uint32
}

// movingTo returns the location of a room that is reported to have left for a group.
func movingTo(group uint32) Location { return Location{Group: group, Exists: true, Unconfirmed: true} }

// Home returns the group that the newest placement assigns to a room. The room
// may be in another group; see [Router.Find].
func (rt *Router) Home(id room.ID) (uint32, error) {
	state := rt.cfg.Cluster.State()
	if group, ok := rt.homes.get(state, id); ok {
		return group, nil
	}
	group, err := state.Locate(id.App, id.Room)
	if err != nil {
		if state.Version() == 0 {
			return 0, retryable(wire.CodeUnavailable, "the node is starting")
		}
		return 0, cluster.WireError(err)
	}
	rt.homes.put(state, id, group)
	return group, nil
}

// LikelyGroup returns a room's cached group, else its home group, else 0.
func (rt *Router) LikelyGroup(id room.ID) uint32 {
	group, _ := rt.lastKnownGroup(id)
	return group
}

func (rt *Router) lastKnownGroup(id room.ID) (uint32, error) {
	if loc, ok := rt.Known(id); ok {
		return loc.Group, nil
	}
	return rt.Home(id)
}

// Known returns the location of a room if this node knows it without asking another.
func (rt *Router) Known(id room.ID) (Location, bool) { return rt.known(rt.cfg.Cluster.State(), id) }

func (rt *Router) known(state *directory.State, id room.ID) (Location, bool) {
	rt.preferOwnRoom(state, id)
	rt.mu.Lock()
	defer rt.mu.Unlock()
	return rt.locations.get(id, state.Placement())
}

// preferOwnRoom caches the location of a room that has followed a home in an inbox to this site. The
// redirect that leads there is beyond the uplink, and a lookup may have run before the replica was open.
func (rt *Router) preferOwnRoom(state *directory.State, id room.ID) {
	c := rt.cfg.Cluster
	if !state.HomesInInboxes(id.App) || !c.AtSite() || !state.MayFollowHome(id.App, id.Room) {
		return
	}
	rt.mu.Lock()
	cached, ok := rt.locations.get(id, state.Placement())
	rt.mu.Unlock()
	if g, _ := state.Group(cached.Group); ok && g.Region == c.Region {
		return
	}
	for _, g := range state.SiteGroups(c.Region) {
		if loc, err := rt.probeLocal(g.ID, id); err == nil && loc.Exists && !loc.Unconfirmed {
			rt.relocate(id, loc)
		}
	}
}

// Remember caches the location of a room.
func (rt *Router) Remember(id room.ID, loc Location) {
	rt.mu.Lock()
	defer rt.mu.Unlock()
	if loc.Unconfirmed {
		if cached, _ := rt.locations.get(id, 0); cached.Group == loc.Group {
			loc.expectedStay = cached.expectedStay // subscribers report the same departure
		}
	}
	rt.locations.put(id, loc)
}

// Cached is [Router.Find] for callers that cannot block. On a cache miss it
// returns false and starts the lookup in the background.
func (rt *Router) Cached(id room.ID) (Location, bool) {
	state := rt.cfg.Cluster.State()
	if state.Placement() == 0 {
		group, err := rt.Home(id)
		return Location{Group: group}, err == nil
	}
	loc, ok := rt.known(state, id)
	if ok {
		return loc, true
	}
	rt.mu.Lock()
	defer rt.mu.Unlock()
	if !rt.prefetching[id] && len(rt.prefetching) < maxPrefetches {
		rt.prefetching[id] = true
		rt.cfg.Tasks.Go(func() {
			ctx, cancel := context.WithTimeout(rt.cfg.Tasks.Context(), searchTimeout)
			defer cancel()
			_, _ = rt.Find(ctx, id) // after a failure the next call retries
			rt.mu.Lock()
			defer rt.mu.Unlock()
			delete(rt.prefetching, id)
		})
	}
	return loc, false
}

// Find returns where a room is, or where it may be created.
//
// Until rules or groups first change, the directory alone decides. After that a
// room may exist under an earlier placement, so on a cache miss Find asks every
// group that could hold it. One room ID thus never gets two histories
// (docs/adr/0006-room-lookup-before-creation.md).
func (rt *Router) Find(ctx context.Context, id room.ID) (Location, error) {
	state := rt.cfg.Cluster.State()
	loc, ok := rt.known(state, id)
	if ok {
		rt.recheck(id, loc.Group)
		return rt.confirm(ctx, state, id, loc), nil
	}
	if state.Placement() == 0 || id == cluster.DirectoryRoom {
		group, err := rt.Home(id)
		return Location{Group: group}, err
	}
	groups, err := state.Places(id.App, id.Room)
	if err != nil {
		return Location{}, wire.Errorf(wire.CodeNotFound, "%v", err)
	}
	searchedNearby := rt.FindNearby(ctx, id.App, id.Room)
	if loc, ok := rt.known(state, id); ok {
		return loc, nil
	}
	if loc, err = rt.lookup(ctx, id, groups, state.Placement()); err != nil {
		return loc, err
	}
	if by, _ := state.Why(id.App, id.Room); by == directory.ByException && !loc.Exists {
		// The room was moved there, and a lagging replica may not have it yet.
		// That replica would describe a new room, with the wrong epoch.
		current, err := UnlessSiteOffline(ctx, rt, loc.Group, func(ctx context.Context) (Location, error) { return rt.Probe(ctx, loc.Group, id, true) })
		if err != nil && rt.OfflineSite(loc.Group) != "" {
			if copied, _ := rt.Probe(ctx, loc.Group, id, false); copied.Exists {
				current, err = copied, nil
			}
		}
		if err != nil {
			return loc, err
		}
		if current.Exists {
			loc = current
		}
	}
	if loc.Exists || searchedNearby {
		rt.Remember(id, loc)
	}
	return loc, nil
}

// lookup searches the groups that may hold a room. The first is its home group.
func (rt *Router) lookup(ctx context.Context, id room.ID, groups []uint32, placement uint64) (Location, error) {
	for _, g := range groups {
		if loc, err := rt.probeLocal(g, id); err == nil && loc.Exists {
			return loc, nil
		}
	}
	if slices.ContainsFunc(groups, rt.mayHideMove) {
		if loc, found := rt.findInCopies(ctx, id, groups); found {
			return loc, nil
		}
	}
	home := Location{Group: groups[0], Placement: placement}
	if len(groups) == 1 {
		// After a delegation, only a redirect in the home group leads to an older room.
		if len(rt.cfg.Cluster.State().Delegations(id.App)) > 0 && !rt.cfg.Replicas.Has(home.Group) && rt.canProbe(home.Group) {
			if loc, err := rt.Probe(ctx, home.Group, id, false); err == nil && loc.Unconfirmed {
				return loc, nil
			}
		}
		return home, nil
	}
	if !rt.cfg.Replicas.Has(home.Group) { // a local replica was probed above
		if loc, err := rt.Probe(ctx, home.Group, id, false); err == nil && loc.Exists {
			return loc, nil
		}
	}
	if rt.cfg.SkipRoomLookup {
		return home, nil
	}
	for _, g := range groups[1:] {
		loc, err := rt.probeAndFence(ctx, g, id, placement)
		if rt.cfg.Peers.IsOffline(err) {
			return Location{}, rt.cfg.Peers.OfflineCause(err, wire.CodeNotLeader)
		}
		if err != nil {
			return Location{}, retryable(wire.CodeNotLeader, "room %q may be in group %d, which is not responding: %v", id.Room, g, err)
		}
		if loc.Exists {
			rt.leaveRedirect(home.Group, id, loc.Group, placement)
			return loc, nil
		}
	}
	return home, nil
}

// probeLocal looks for a room in the local replica of a group, if there is one.
func (rt *Router) probeLocal(group uint32, id room.ID) (loc Location, err error) {
	if !rt.cfg.Replicas.Has(group) {
		return Location{}, nil
	}
	err = rt.cfg.Replicas.Read(group, func(r consensus.Reader) {
		if s, ok := room.Load(r, id); ok {
			loc = Location{Group: group, Exists: true, Stay: s.Stay}
		} else if to, ok := room.Moved(r, id); ok {
			loc = movingTo(to)
		}
	})
	return loc, err
}

// Probe looks for a room in one group. If the room is not there, the group will
// not create it under any placement older than the returned Placement.
func (rt *Router) Probe(ctx context.Context, group uint32, id room.ID, linearizable bool) (Location, error) {
	page, err := rt.ReadGroup(ctx, id, group, &wire.History{Limit: HeadOnly, Linearizable: linearizable}, 0)
	switch {
	case err != nil:
		return Location{}, err
	case page.HeadSeq > 0:
		return Location{Group: group, Exists: true, Stay: page.Stay}, nil
	case page.Moved != 0:
		return movingTo(page.Moved), nil
	}
	return Location{Group: group, Placement: page.Placement}, nil
}

// probeAndFence looks for a room in the group of an earlier placement and
// ensures that the group will never create it. Once the group knows the new
// placement this costs a read and no log entry.
func (rt *Router) probeAndFence(ctx context.Context, group uint32, id room.ID, placement uint64) (Location, error) {
	loc, err := rt.Probe(ctx, group, id, true)
	if err != nil || loc.Exists || loc.Placement >= placement {
		return loc, err
	}
	ack, err := rt.ProposeWait(ctx, group, room.Command{ID: id, Kind: room.Claim, Placement: placement})
	if wire.Code(err) == wire.CodeMoved {
		return movingTo(wire.AsError(err).Group), nil
	}
	if err != nil {
		return Location{}, err
	}
	return Location{Group: group, Exists: ack.Seq > 0, Unconfirmed: ack.Seq > 0}, nil
}

// leaveRedirect records in a room's home group where the room is, which shortens
// later lookups. Correctness does not depend on it.
func (rt *Router) leaveRedirect(home uint32, id room.ID, actual uint32, placement uint64) {
	if home == actual || rt.aboutToMove(rt.cfg.Cluster.State(), id, actual) { // the room is on its way there
		return
	}
	c := room.Command{ID: id, Kind: room.Elsewhere, Placement: placement, Group: actual}
	rt.Propose(home, rt.Generation(), c.Append(nil), func(_ *wire.Ack, err error) {
		if wire.Code(err) == wire.CodeExists {
			rt.cfg.Log.Error("a room exists in two groups with different histories; this is a bug, please report it", "app", id.App, "room", id.Room, "groups", []uint32{home, actual}, "err", err)
		}
	})
}

package router

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
)

// A room of an app with locality is usually in its users' region, while the group that keeps its name
// may be far away or cut off. So a node looks nearby first (docs/adr/0060-locality.md).

const (
	// nearbyTimeout limits the wait for the other nodes of the region.
	nearbyTimeout = 500 * time.Millisecond
	// maxLocateBatch limits the rooms in one peerop.LocateRooms.
	maxLocateBatch = 200
	// startupTime is how long after its start a node may still lack links within its region.
	startupTime = 10 * time.Second
)

// FindNearby caches the locations of those rooms of an app that this node's replicas or the groups of
// its region hold. It reports whether all of those have answered. A room that it does not find may
// still exist.
func (rt *Router) FindNearby(ctx context.Context, app string, rooms ...string) (complete bool) {
	if !rt.cfg.Cluster.HasLocality(app) {
		return true
	}
	rooms = slices.DeleteFunc(slices.Clone(rooms), func(name string) bool {
		_, known := rt.Known(room.ID{App: app, Room: name})
		return known
	})
	if len(rooms) == 0 {
		return true
	}
	found, readable := rt.locateLocally(app, rooms)
	nodes, covered := rt.nodesWithNearbyGroups()
	remote, answered := rt.locateAt(ctx, nodes, app, rooms)
	rt.RememberNewest(append(found, remote...))
	return readable && covered && answered
}

// findInReplicas is [Router.FindNearby] for a caller that cannot wait for other nodes.
func (rt *Router) findInReplicas(id room.ID) {
	if !rt.cfg.Cluster.HasLocality(id.App) {
		return
	}
	if _, known := rt.Known(id); !known {
		found, _ := rt.locateLocally(id.App, []string{id.Room})
		rt.RememberNewest(found)
	}
}

// locateLocally returns the rooms that the local replicas hold, and whether it could read all replicas.
func (rt *Router) locateLocally(app string, rooms []string) (found []peerop.RoomLocation, readable bool) {
	readable = true
	for _, g := range rt.cfg.Cluster.OrdinaryGroups() {
		if !rt.cfg.Replicas.Has(g.ID) {
			continue
		}
		err := rt.cfg.Replicas.Read(g.ID, func(r consensus.Reader) {
			for _, name := range rooms {
				if s, ok := room.Load(r, room.ID{App: app, Room: name}); ok {
					found = append(found, peerop.RoomLocation{App: app, Room: name, Group: g.ID, Stay: s.Stay})
				}
			}
		})
		readable = readable && err == nil
	}
	return found, readable
}

func (rt *Router) serveLocateRooms(_ context.Context, _ relay.Peer, a peerop.LocateRoomsArgs) ([]peerop.RoomLocation, error) {
	found, _ := rt.locateLocally(a.App, a.Rooms)
	return found, nil
}

// nodesWithNearbyGroups returns a few nodes that together hold the nearest region's groups, except those
// that this node holds. covered is false if a link that is still coming up would add one.
func (rt *Router) nodesWithNearbyGroups() (nodes []string, covered bool) {
	c := rt.cfg.Cluster
	region, covered := c.NearestRoomRegion(), true
	chosen := func(node string) bool { return slices.Contains(nodes, node) }
	usable := func(node string) bool {
		n, _ := c.State().Node(node)
		return n.Region == region && node != c.Node && c.Reachable(node)
	}
	for _, g := range c.OrdinaryGroups() {
		voters := g.Replicas().Voters
		if g.Region != region || rt.cfg.Replicas.Has(g.ID) || slices.ContainsFunc(voters, chosen) {
			continue
		}
		if i := slices.IndexFunc(voters, usable); i >= 0 {
			nodes = append(nodes, voters[i])
		} else if time.Since(c.Started) < startupTime {
			covered = false
		}
	}
	return nodes, covered
}

// locateAt asks nodes in parallel which of some rooms they hold.
func (rt *Router) locateAt(ctx context.Context, nodes []string, app string, rooms []string) (found []peerop.RoomLocation, answered bool) {
	if len(nodes) == 0 {
		return nil, true
	}
	ctx, cancel := context.WithTimeout(ctx, nearbyTimeout)
	defer cancel()
	var mu sync.Mutex
	var failed atomic.Bool
	var calls sync.WaitGroup
	for _, node := range nodes {
		calls.Go(func() {
			for batch := range slices.Chunk(rooms, maxLocateBatch) {
				held, err := query.Call(ctx, rt.cfg.Registry, node, peerop.LocateRooms, peerop.LocateRoomsArgs{App: app, Rooms: batch})
				if err != nil {
					failed.Store(true)
					return
				}
				mu.Lock()
				found = append(found, held...)
				mu.Unlock()
			}
		})
	}
	calls.Wait()
	return found, !failed.Load()
}

// RememberNewest caches the locations that are newer than the cached ones. A lagging replica can still
// hold a room that has left its group.
func (rt *Router) RememberNewest(found []peerop.RoomLocation) {
	placement := rt.cfg.Cluster.State().Placement()
	rt.mu.Lock()
	defer rt.mu.Unlock()
	for _, l := range found {
		id := room.ID{App: l.App, Room: l.Room}
		cached, _ := rt.locations.get(id, placement)
		if !cached.Exists || !cached.Unconfirmed && cached.Stay < l.Stay {
			rt.locations.put(id, Location{Group: l.Group, Exists: true, Stay: l.Stay})
		}
	}
}

// serveAnnounceMoves updates the cached locations of moved rooms, so that subscriptions and signals
// take no detour through their former region. A node that misses this learns it from a redirect.
func (rt *Router) serveAnnounceMoves(_ context.Context, _ relay.Peer, a peerop.AnnounceMovesArgs) (struct{}, error) {
	state := rt.cfg.Cluster.State()
	for _, l := range a.Rooms {
		if id := (room.ID{App: l.App, Room: l.Room}); rt.isOutdated(state, id, l) {
			rt.relocate(id, Location{Group: l.Group, Exists: true, Stay: l.Stay})
		}
	}
	return struct{}{}, nil
}

// isOutdated reports whether this node has cached an earlier location of a room.
func (rt *Router) isOutdated(state *directory.State, id room.ID, moved peerop.RoomLocation) bool {
	cached, ok := rt.known(state, id)
	return ok && cached.Group != moved.Group && cached.Stay < moved.Stay
}

package router

import (
	"hash/maphash"
	"maps"
	"sync"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/room"
)

// maxCachedRooms bounds one generation of a cache, at about 150 bytes a room.
const maxCachedRooms = 32 << 10

// locationCache remembers where rooms were found. When the young generation is
// full it replaces the old one. The cache is guarded by Router.mu.
type locationCache struct {
	young, old map[room.ID]Location
}

// get returns a room's cached location if it is valid for the given placement.
func (c *locationCache) get(id room.ID, placement uint64) (Location, bool) {
	loc, ok := c.young[id]
	if !ok {
		if loc, ok = c.old[id]; ok {
			c.put(id, loc)
		}
	}
	return loc, ok && (loc.Exists || loc.Placement == placement)
}

func (c *locationCache) put(id room.ID, loc Location) {
	if len(c.young) >= maxCachedRooms {
		c.old, c.young = c.young, make(map[room.ID]Location)
	}
	c.young[id] = loc
}

func (c *locationCache) remove(id room.ID) {
	delete(c.young, id)
	delete(c.old, id)
}

// ForgetAbsentRooms forgets where rooms would be created, because a recovered directory uses
// placement versions again for other rules.
func (rt *Router) ForgetAbsentRooms() {
	rt.mu.Lock()
	defer rt.mu.Unlock()
	for _, rooms := range []map[room.ID]Location{rt.locations.young, rt.locations.old} {
		maps.DeleteFunc(rooms, func(_ room.ID, loc Location) bool { return !loc.Exists })
	}
}

// homeCache remembers the groups that one directory state assigns to rooms.
// Computing one takes seven hashes, and every message needs it.
type homeCache struct {
	mu     sync.RWMutex
	state  *directory.State
	groups map[homeKey]uint32 // at most maxCachedRooms
}

// A homeKey is a hash of a room's ID, too long to collide. The ID itself would keep its strings in memory.
type homeKey [3]uint32

var homeSeeds = [...]maphash.Seed{maphash.MakeSeed(), maphash.MakeSeed()}

func homeKeyOf(id room.ID) homeKey {
	a, b := maphash.Comparable(homeSeeds[0], id), maphash.Comparable(homeSeeds[1], id)
	return homeKey{uint32(a), uint32(a >> 32), uint32(b)}
}

func (c *homeCache) get(state *directory.State, id room.ID) (group uint32, ok bool) {
	c.mu.RLock()
	defer c.mu.RUnlock()
	if c.state != state {
		return 0, false
	}
	group, ok = c.groups[homeKeyOf(id)]
	return group, ok
}

func (c *homeCache) put(state *directory.State, id room.ID, group uint32) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.state != state || len(c.groups) >= maxCachedRooms {
		c.state, c.groups = state, make(map[homeKey]uint32)
	}
	c.groups[homeKeyOf(id)] = group
}

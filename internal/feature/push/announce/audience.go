package announce

import (
	"slices"
	"sync"
	"time"

	"github.com/starling-im/starling/internal/core/consumers/consumer"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// A node forgets all audiences after storing maxAudienceNames, and after audienceLifetime. A room
// counts as roomNames.
const maxAudienceNames, roomNames, audienceLifetime = 1 << 20, 8, time.Hour

// audience is the members of a room who may have a device. It is immutable.
type audience struct {
	users   []string      // sorted
	groups  []*inboxGroup // of the other members
	changes uint64        // deviceless.changes before it was made
	read    bool          // false = the members have yet to be read
}

func (a *audience) isCurrent(changes uint64) bool { return a.read && a.changes == changes }

func (a *audience) has(user string) bool {
	_, found := slices.BinarySearch(a.users, user)
	return found
}

// audiences holds the audience of each room until its members change. The zero value is ready to use.
type audiences struct {
	mu      sync.Mutex
	rooms   map[consumer.Key]*audience
	names   int
	created time.Time
}

// open must precede the read of a room's members.
func (a *audiences) open(key consumer.Key) *audience {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.rooms == nil || a.names > maxAudienceNames || time.Since(a.created) > audienceLifetime {
		a.rooms, a.names, a.created = map[consumer.Key]*audience{}, 0, time.Now()
	}
	if a.rooms[key] == nil {
		a.rooms[key], a.names = new(audience), a.names+roomNames
	}
	return a.rooms[key]
}

// replace stores an audience, unless the members have changed since open returned old.
func (a *audiences) replace(key consumer.Key, old, next *audience) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.rooms[key] == old {
		a.rooms[key], a.names = next, a.names+len(next.users)-len(old.users)
	}
}

func changesMembers(k room.Kind) bool {
	return slices.Contains([]room.Kind{room.Join, room.Leave, room.Invite, room.Kick, room.Ban, room.Appoint, room.Delete}, k)
}

func (a *audiences) committed(group uint32, e room.Published) {
	if changesMembers(room.Kind(wire.EventKind(e.Data))) {
		a.drop(group, e.ID)
	}
}

func (a *audiences) drop(group uint32, id room.ID) {
	a.mu.Lock()
	defer a.mu.Unlock()
	delete(a.rooms, consumer.Key{Group: group, ID: id})
}

func (a *audiences) reset() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.rooms = nil
}

package migration

import (
	"cmp"
	"hash/maphash"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/starling-im/starling/room"
)

const (
	// trafficPeriod is the length of a period. Together with the previous period, the counts
	// cover a whole day and thus users in all time zones.
	trafficPeriod = 24 * time.Hour
	// maxTrackedRooms bounds the rooms of a period, at about 200 bytes each.
	maxTrackedRooms = 16 << 10
	// maxTrackedSenders bounds the distinct senders counted per room and period.
	maxTrackedSenders = 64
)

var senderSeed = maphash.MakeSeed()

// trafficStats counts, in memory, what this node's clients send and receive in each room.
// Counts last for one to two periods, or less if more than maxTrackedRooms rooms are active.
type trafficStats struct {
	mu                sync.Mutex
	current, previous period
}

type period struct {
	start time.Time // zero if there was no such period
	rooms map[room.ID]*roomCounts
}

type roomCounts struct {
	sent, delivered uint64
	senders         []uint64 // hashes of user IDs
}

func newTrafficStats(now time.Time) *trafficStats {
	return &trafficStats{current: period{now, map[room.ID]*roomCounts{}}}
}

func (t *trafficStats) recordSend(id room.ID, user string, now time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	c := t.countsLocked(id, now)
	c.sent++
	hash := maphash.String(senderSeed, user)
	if len(c.senders) < maxTrackedSenders && !slices.Contains(c.senders, hash) {
		c.senders = append(c.senders, hash)
	}
}

func (t *trafficStats) recordDelivery(id room.ID, clients int, now time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.countsLocked(id, now).delivered += uint64(clients)
}

// countsLocked returns a room's counts in the current period. It starts a new period if that is over or full.
func (t *trafficStats) countsLocked(id room.ID, now time.Time) *roomCounts {
	c := t.current.rooms[id]
	if c == nil && len(t.current.rooms) >= maxTrackedRooms || now.Sub(t.current.start) >= trafficPeriod {
		t.previous, t.current = t.current, period{now, map[room.ID]*roomCounts{}}
		c = nil
	}
	if c == nil {
		c = &roomCounts{}
		t.current.rooms[id] = c
	}
	return c
}

// total returns a room's counts over both periods, and when they start.
func (t *trafficStats) total(id room.ID) (sum roomCounts, since time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	since = t.current.start
	if !t.previous.start.IsZero() {
		since = t.previous.start
	}
	for _, p := range []period{t.current, t.previous} {
		if c := p.rooms[id]; c != nil {
			sum.sent += c.sent
			sum.delivered += c.delivered
			sum.senders = append(sum.senders, c.senders...)
		}
	}
	slices.Sort(sum.senders)
	sum.senders = slices.Compact(sum.senders)
	return sum, since
}

// busiest returns the rooms of the current period, the busiest first.
func (t *trafficStats) busiest() []room.ID {
	t.mu.Lock()
	defer t.mu.Unlock()
	events := func(id room.ID) (n uint64) {
		for _, p := range []period{t.current, t.previous} {
			if c := p.rooms[id]; c != nil {
				n += c.sent + c.delivered
			}
		}
		return n
	}
	return slices.SortedFunc(maps.Keys(t.current.rooms), func(a, b room.ID) int { return cmp.Compare(events(b), events(a)) })
}

// sends returns the sends of both periods by room.
func (t *trafficStats) sends() map[room.ID]uint64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	sends := map[room.ID]uint64{}
	for _, p := range []period{t.current, t.previous} {
		for id, c := range p.rooms {
			if c.sent > 0 {
				sends[id] += c.sent
			}
		}
	}
	return sends
}

// endApp forgets the counts of a deleted app's rooms.
func (t *trafficStats) endApp(app string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, p := range []period{t.current, t.previous} {
		maps.DeleteFunc(p.rooms, func(id room.ID, _ *roomCounts) bool { return id.App == app })
	}
}

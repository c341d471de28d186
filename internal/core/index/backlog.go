package index

import (
	"slices"
	"time"

	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// maxListedBacklog is the number of an app's unindexed rooms above which listing all rooms is cheaper.
const maxListedBacklog = 20_000

// A backlog lists the rooms of a replica whose index is behind. Index.mu guards it.
type backlog struct {
	rooms map[string]map[string]*lag // by app and room
	// complete is set once all rooms have been compared with their indexes.
	complete    bool
	keysChecked time.Time
}

// A lag is how far the index of a room is behind.
type lag struct {
	indexed, head uint64 // estimates
	due           time.Time
	changes       uint64
	history       bool // the room has gained old events since its last step
}

func (l *lag) events() uint64 { return max(l.head, l.indexed) - l.indexed }

// isUrgent reports whether the room should be indexed before it is due.
func (l *lag) isUrgent() bool { return l.history || l.events() >= urgentEvents }

// add returns the entry of a room, which it creates if necessary.
func (b *backlog) add(id room.ID, indexed uint64, due time.Time) *lag {
	l := b.rooms[id.App][id.Room]
	if l == nil {
		if b.rooms[id.App] == nil {
			b.rooms[id.App] = map[string]*lag{}
		}
		l = &lag{indexed: indexed, due: due}
		b.rooms[id.App][id.Room] = l
	}
	l.changes++
	return l
}

func (b *backlog) remove(id room.ID) {
	if delete(b.rooms[id.App], id.Room); len(b.rooms[id.App]) == 0 {
		delete(b.rooms, id.App)
	}
}

func (x *Index) noteChange(group uint32, id room.ID, head uint64) {
	x.mu.Lock()
	defer x.mu.Unlock()
	b := x.groups[group]
	if b == nil {
		return
	}
	wasEmpty := len(b.rooms) == 0
	l := b.add(id, max(head, 1)-1, time.Now().Add(x.cfg.Delay))
	x.burst.add(head-min(head, max(l.head, l.indexed)), time.Now())
	if l.head = max(l.head, head); wasEmpty || l.isUrgent() {
		x.wakeUp()
	}
}

// noteEvent notices imported events, and those with which a replica catches up, by their age.
func (x *Index) noteEvent(group uint32, e room.Published) {
	if wire.EventTime(e.Data) < x.cfg.Now().Add(-x.cfg.Delay).UnixMilli() {
		x.noteHistory(group, e.ID, e.Seq-1)
	}
}

// noteMove notices restored and moved rooms, which arrive with all their events.
func (x *Index) noteMove(group uint32, id room.ID) { x.noteHistory(group, id, 0) }

// noteHistory makes a room urgent whose events after a seq are old. They arrive together, so waiting for more
// would save nothing. A call of noteChange follows.
func (x *Index) noteHistory(group uint32, id room.ID, after uint64) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if b := x.groups[group]; b != nil {
		l := b.add(id, after, time.Now())
		l.indexed, l.history = min(l.indexed, after), true
	}
}

func (x *Index) wakeUp() {
	select {
	case x.wake <- struct{}{}:
	default:
	}
}

// forgetBacklog makes all rooms of a replica count as unindexed, until they have been compared again.
func (x *Index) forgetBacklog(group uint32) {
	x.mu.Lock()
	defer x.mu.Unlock()
	delete(x.groups, group)
	x.wakeUp()
}

// backlogOf returns the backlog of a replica, and starts one if there is none.
func (x *Index) backlogOf(group uint32) *backlog {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.groups[group] == nil {
		x.groups[group] = &backlog{rooms: map[string]map[string]*lag{}}
	}
	return x.groups[group]
}

func (x *Index) isTracking(group uint32, b *backlog) bool {
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.groups[group] == b
}

// unindexedRooms returns the sorted names of the rooms that a selection includes whatever their tags
// are. b is nil if all rooms must be listed.
func (x *Index) unindexedRooms(group uint32, s Selection) (b *backlog, names []string) {
	x.mu.Lock()
	b = x.groups[group]
	if usable := b != nil && b.complete && len(b.rooms[s.App]) <= maxListedBacklog; !usable || len(s.Tags) == 0 {
		x.mu.Unlock()
		return nil, nil
	}
	for name := range b.rooms[s.App] {
		if name > s.After {
			names = append(names, name)
		}
	}
	x.mu.Unlock()
	slices.Sort(names)
	return b, names
}

// dueRooms returns the rooms that should be indexed by a time, and when the next of the others is due.
func (x *Index) dueRooms(b *backlog, by time.Time) (due []room.ID, next time.Time) {
	x.mu.Lock()
	defer x.mu.Unlock()
	for app, rooms := range b.rooms {
		for name, l := range rooms {
			if !l.due.After(by) || l.isUrgent() {
				due = append(due, room.ID{App: app, Room: name})
			} else if next.IsZero() || l.due.Before(next) {
				next = l.due
			}
		}
	}
	return due, next
}

// Backlog returns about how many events are not indexed yet.
func (x *Index) Backlog() (events uint64) {
	x.mu.Lock()
	defer x.mu.Unlock()
	for _, b := range x.groups {
		for _, rooms := range b.rooms {
			for _, l := range rooms {
				events += l.events()
			}
		}
	}
	return events
}

package pending

import (
	"maps"
	"slices"

	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// party is a user of a direct conversation.
type party struct{ app, user string }

// partiesOf returns the users of a direct conversation, and nil for any other room.
func partiesOf(id room.ID) []string {
	users := room.Parties(id.Room)
	if len(users) == 1 && id.Room == room.InboxID(users[0]) {
		return nil
	}
	return users
}

// changed follows the storing or the end of a persisted send. The caller holds mu.
func (q *Queue) changed(l *roomQueue) {
	users := partiesOf(l.id)
	for _, user := range users {
		p := party{l.id.App, user}
		if l.persisted > 0 {
			if q.direct[p] == nil {
				q.direct[p] = map[*roomQueue]bool{}
			}
			q.direct[p][l] = true
		} else if delete(q.direct[p], l); len(q.direct[p]) == 0 {
			delete(q.direct, p)
		}
	}
	if len(users) > 0 && q.cfg.DirectChanged != nil {
		q.cfg.DirectChanged(l.id)
	}
}

// DirectRooms returns a user's direct conversations that have persisted sends, at most limit and
// the one with the newest send first.
func (q *Queue) DirectRooms(app, user string, limit int) (names []string) {
	q.mu.Lock()
	defer q.mu.Unlock()
	all := slices.SortedFunc(maps.Keys(q.direct[party{app, user}]), func(a, b *roomQueue) int { return b.newest.Compare(a.newest) })
	for _, l := range all[:min(len(all), limit)] {
		names = append(names, l.id.Room)
	}
	return names
}

// Events returns the sends that a new watcher of a room would get, oldest first.
func (q *Queue) Events(id room.ID) (events []*wire.Event) {
	q.mu.Lock()
	sends := q.newestStored(id, ShownAtFirst)
	q.mu.Unlock()
	for _, s := range sends {
		if c, err := q.commandOf(nil, s.number); err == nil { // otherwise it has just been committed
			events = append(events, event(c, s.since))
		}
	}
	return events
}

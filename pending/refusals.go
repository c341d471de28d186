package pending

import (
	"slices"
	"time"

	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// refusals are the ends of accepted sends that nobody was there to hear. Each is told to
// who sends its message again.
type refusals struct {
	byRoom map[room.ID]map[string]*refusal
	order  map[string][]*refusal // of an app, the oldest first
}

type refusal struct {
	room   room.ID
	key    string // user and client_msg_id
	user   int    // how much of key is the user
	number uint64 // of its record
	since  time.Time
	err    *wire.Error
}

func newRefusals() refusals {
	return refusals{byRoom: make(map[room.ID]map[string]*refusal), order: make(map[string][]*refusal)}
}

func (x *refusals) add(r *refusal) {
	if x.byRoom[r.room] == nil {
		x.byRoom[r.room] = make(map[string]*refusal)
	}
	x.byRoom[r.room][r.key] = r
	x.order[r.room.App] = append(x.order[r.room.App], r)
}

// take removes and returns the refusal of a send, nil if there is none.
func (x *refusals) take(id room.ID, key string) *refusal {
	r := x.byRoom[id][key]
	if r == nil {
		return nil
	}
	delete(x.byRoom[id], key)
	if len(x.byRoom[id]) == 0 {
		delete(x.byRoom, id)
	}
	order := x.order[id.App]
	if x.order[id.App] = slices.Delete(order, slices.Index(order, r), slices.Index(order, r)+1); len(order) == 1 {
		delete(x.order, id.App)
	}
	return r
}

// expired removes and returns the refusals that are too old or too many.
func (x *refusals) expired(now time.Time) (all []*refusal) {
	for _, order := range x.order {
		old := max(0, len(order)-RefusalsPerApp)
		for old < len(order) && now.Sub(order[old].since) > RefusalsFor {
			old++
		}
		all = append(all, order[:old]...)
	}
	for _, r := range all {
		x.take(r.room, r.key)
	}
	return all
}

// refused keeps the refusal of a send in place of its record until its sender is told. It is
// called with mu held: who sends the message again meanwhile is to hear of it.
func (q *Queue) refused(s *send, err *wire.Error, later func(*wire.Ack, error) bool) {
	r := &refusal{room: s.lane.id, key: s.key, user: s.user, number: s.number, since: time.Now(), err: err}
	q.refusals.add(r)
	q.change(write{refusal: r})
	q.forget(r.since)
	if later == nil {
		return
	}
	q.tell(func() {
		if !later(nil, err) {
			return
		}
		q.mu.Lock()
		defer q.unlock()
		if q.refusals.byRoom[r.room][r.key] == r {
			q.refusals.take(r.room, r.key)
			q.change(write{remove: r.number})
		}
	})
}

// forget removes refusals that are too old or too many.
func (q *Queue) forget(now time.Time) {
	for _, r := range q.refusals.expired(now) {
		user, id := r.key[:r.user], r.key[r.user+1:]
		q.cfg.Log.Warn("discarding the rejection of a pending send that its sender never retrieved", "app", r.room.App, "room", r.room.Room, "user", user, "client_msg_id", id, "err", r.err)
		q.change(write{remove: r.number})
	}
}

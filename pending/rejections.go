package pending

import (
	"slices"
	"time"

	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// rejections holds the rejections of accepted sends that have not reached their senders. Each is
// returned when its message is sent again.
type rejections struct {
	byRoom map[room.ID]map[string]*rejection
	order  map[string][]*rejection // per app, oldest first
}

type rejection struct {
	room    room.ID
	key     string // userLen and client_msg_id
	userLen int    // length of the user prefix of key
	number  uint64 // record number
	since   time.Time
	err     *wire.Error
}

func newRejections() rejections {
	return rejections{byRoom: make(map[room.ID]map[string]*rejection), order: make(map[string][]*rejection)}
}

func (x *rejections) add(r *rejection) {
	if x.byRoom[r.room] == nil {
		x.byRoom[r.room] = make(map[string]*rejection)
	}
	x.byRoom[r.room][r.key] = r
	x.order[r.room.App] = append(x.order[r.room.App], r)
}

// take removes and returns the rejection of a send, or nil if there is none.
func (x *rejections) take(id room.ID, key string) *rejection {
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

// expired removes and returns the rejections that exceed the age or count limit.
func (x *rejections) expired(now time.Time) (all []*rejection) {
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

// storeRejection replaces a send's record with its rejection, until the sender is notified. The
// caller holds mu, so that a concurrent retry of the message finds the rejection.
func (q *Queue) storeRejection(s *send, err *wire.Error, later func(*wire.Ack, error) bool) {
	r := &rejection{room: s.queue.id, key: s.key, userLen: s.userLen, number: s.number, since: time.Now(), err: err}
	q.rejections.add(r)
	q.enqueueWrite(write{rejection: r})
	q.expireRejections(r.since)
	if later == nil {
		return
	}
	q.afterUnlock(func() {
		if !later(nil, err) {
			return
		}
		q.mu.Lock()
		defer q.unlock()
		if q.rejections.byRoom[r.room][r.key] == r {
			q.rejections.take(r.room, r.key)
			q.enqueueWrite(write{remove: r.number})
		}
	})
}

// expireRejections deletes the rejections that exceed the age or count limit.
func (q *Queue) expireRejections(now time.Time) {
	for _, r := range q.rejections.expired(now) {
		user, id := r.key[:r.userLen], r.key[r.userLen+1:]
		q.cfg.Log.Warn("discarding the rejection of a pending send that its sender never retrieved", "app", r.room.App, "room", r.room.Room, "user", user, "client_msg_id", id, "err", r.err)
		q.enqueueWrite(write{remove: r.number})
	}
}

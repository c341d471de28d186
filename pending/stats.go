package pending

import (
	"cmp"
	"slices"
	"time"

	"github.com/starling-im/starling/room"
)

// Stats is a snapshot of a Queue's metrics.
type Stats struct {
	// Sends and Bytes are the number and size of the persisted sends. Oldest is the arrival time of
	// the oldest one, or zero if there are none.
	Sends  int
	Bytes  int64
	Oldest time.Time
	// Refusals is the number of stored rejections not yet delivered to their senders.
	Refusals int
	// Accepted counts the sends that got an "accepted" ack since Open. Committed and Refused count
	// the accepted sends that were committed or rejected since Open.
	Accepted, Committed, Refused uint64
	// Full counts the sends that were not accepted because the queue was full.
	Full uint64
}

// Stats returns the queue's current metrics.
func (q *Queue) Stats() Stats {
	q.mu.Lock()
	defer q.mu.Unlock()
	s := Stats{Sends: q.all.sends, Bytes: q.all.bytes, Accepted: q.counts.accepted, Committed: q.counts.committed, Refused: q.counts.refused, Full: q.counts.full}
	for _, l := range q.rooms {
		if is := l.summary(); is.Sends > 0 && (s.Oldest.IsZero() || is.Oldest.Before(s.Oldest)) {
			s.Oldest = is.Oldest
		}
	}
	for _, of := range q.rejections.byRoom {
		s.Refusals += len(of)
	}
	return s
}

// Waits reports whether the room has persisted sends waiting to be committed.
func (q *Queue) Waits(id room.ID) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	l := q.rooms[id]
	return l != nil && l.persisted > 0
}

// Room summarizes one room's backlog. Sends counts its persisted sends. Oldest is the time of the
// oldest send, or of the oldest rejection if there are no sends.
type Room struct {
	ID     room.ID
	Sends  int
	Oldest time.Time
	// Refusals is the number of stored rejections not yet delivered to their senders.
	Refusals int
}

// Rooms returns the rooms that have persisted sends or stored rejections, oldest backlog first.
func (q *Queue) Rooms() []Room {
	q.mu.Lock()
	defer q.mu.Unlock()
	var all []Room
	for id, l := range q.rooms {
		if r := l.summary(); r.Sends > 0 {
			r.Refusals = len(q.rejections.byRoom[id])
			all = append(all, r)
		}
	}
	for id, of := range q.rejections.byRoom {
		if l := q.rooms[id]; l != nil && l.persisted > 0 {
			continue
		}
		r := Room{ID: id, Refusals: len(of)}
		for _, x := range of {
			if r.Oldest.IsZero() || x.since.Before(r.Oldest) {
				r.Oldest = x.since
			}
		}
		all = append(all, r)
	}
	slices.SortFunc(all, func(a, b Room) int {
		return cmp.Or(a.Oldest.Compare(b.Oldest), cmp.Compare(a.ID.String(), b.ID.String()))
	})
	return all
}

// summary describes the persisted sends of l, which are always at the head of the queue.
func (l *roomQueue) summary() Room {
	r := Room{ID: l.id, Sends: l.persisted}
	if l.persisted > 0 {
		r.Oldest = l.sends[0].since
	}
	return r
}

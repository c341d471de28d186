package oracle

import (
	"iter"
	"maps"
	"slices"
)

// Most observers see the same, in the same order. So a room keeps each event
// once, as it was seen first, and an observer's view is a few runs of seqs whose
// events were like those, with the time of each. Only what differs is kept in full.

// pageSize is how many events a room keeps together: few, since a history may
// have many rooms of which each has few.
const pageSize = 16

// room is what was seen of a room.
type room struct {
	roomKey
	pages map[uint64]*[pageSize]event
	views []*view
}

// event is what the first observer saw at a seq.
type event struct {
	user, id string
	hash     uint64
	at       int64 // when somebody saw it first; 0 = not recorded
	by       int   // that was this view, counted from 1; 0 = nobody saw it
}

type (
	roomKey struct{ app, room string }
	viewKey struct {
		observer string
		roomKey
	}
)

// view is what one observer saw of a room.
type view struct {
	Follow
	room *room
	n    int // its place among the room's, counted from 1
	runs []run
	at   []int64 // when each event came
}

// run is a number of events with rising seqs, without hole.
type run struct {
	first uint64
	n     int
	place int   // of its first event in view.at
	odd   *Seen // one event other than the room's
}

func (h *History) view(k viewKey) *view {
	v := h.views[k]
	if v != nil {
		return v
	}
	if h.views == nil {
		h.rooms, h.views = map[roomKey]*room{}, map[viewKey]*view{}
	}
	r := h.rooms[k.roomKey]
	if r == nil {
		r = &room{roomKey: k.roomKey, pages: map[uint64]*[pageSize]event{}}
		h.rooms[k.roomKey] = r
	}
	v = &view{Follow: Follow{Observer: k.observer, App: k.app, Room: k.room}, room: r, n: len(r.views) + 1}
	r.views = append(r.views, v)
	h.views[k] = v
	return v
}

func (v *view) key() viewKey { return viewKey{v.Observer, v.room.roomKey} }

func (v *view) add(s Seen) {
	page := v.room.pages[s.Seq/pageSize]
	if page == nil {
		page = new([pageSize]event)
		v.room.pages[s.Seq/pageSize] = page
	}
	e := &page[s.Seq%pageSize]
	if e.by == 0 {
		*e = event{user: s.User, id: s.ID, hash: s.Hash, at: s.At, by: v.n}
	}
	place := len(v.at)
	v.at = append(v.at, s.At)
	if e.id != s.ID || e.user != s.User || e.hash != s.Hash {
		odd := s // so that s itself need not go to the heap
		v.runs = append(v.runs, run{s.Seq, 1, place, &odd})
		return
	}
	if s.At > 0 && (s.At < e.at || e.at == 0) {
		e.at, e.by = s.At, v.n
	}
	if i := len(v.runs) - 1; i >= 0 && v.runs[i].odd == nil && v.runs[i].first+uint64(v.runs[i].n) == s.Seq {
		v.runs[i].n++
		return
	}
	v.runs = append(v.runs, run{s.Seq, 1, place, nil})
}

// cursor is the seq up to which the observer has come.
func (v *view) cursor() uint64 {
	if len(v.runs) == 0 {
		return v.After
	}
	last := v.runs[len(v.runs)-1]
	return last.first + uint64(last.n) - 1
}

// event returns the i-th event of a run.
func (v *view) event(r run, i int) Seen {
	if r.odd != nil {
		return *r.odd
	}
	seq := r.first + uint64(i)
	e := v.room.event(seq)
	return Seen{Observer: v.Observer, App: v.App, Room: v.Room, Seq: seq, User: e.user, ID: e.id, Hash: e.hash, At: v.at[r.place+i]}
}

// seen lists what the observer saw.
func (v *view) seen() iter.Seq[Seen] {
	return func(yield func(Seen) bool) {
		for _, r := range v.runs {
			for i := range r.n {
				if !yield(v.event(r, i)) {
					return
				}
			}
		}
	}
}

// event returns what was seen first at a seq, nil if nothing was.
func (r *room) event(seq uint64) *event {
	if page := r.pages[seq/pageSize]; page != nil && page[seq%pageSize].by > 0 {
		return &page[seq%pageSize]
	}
	return nil
}

// first returns an event as its first observer saw it.
func (r *room) first(seq uint64, e *event) Seen {
	return Seen{Observer: r.views[e.by-1].Observer, App: r.app, Room: r.room, Seq: seq, User: e.user, ID: e.id, Hash: e.hash, At: e.at}
}

// events lists what was seen of a room, once for all who saw the same, and
// whether it is odd: other than what was seen first at its seq.
func (r *room) events() iter.Seq2[Seen, bool] {
	return func(yield func(Seen, bool) bool) {
		for _, n := range slices.Sorted(maps.Keys(r.pages)) {
			for i := range r.pages[n] {
				if e := &r.pages[n][i]; e.by > 0 && !yield(r.first(n*pageSize+uint64(i), e), false) {
					return
				}
			}
		}
		for _, v := range r.views {
			for _, run := range v.runs {
				if run.odd != nil && !yield(*run.odd, true) {
					return
				}
			}
		}
	}
}

func (r *room) clone() *room {
	c := &room{roomKey: r.roomKey, pages: make(map[uint64]*[pageSize]event, len(r.pages))}
	for n, page := range r.pages {
		copied := *page
		c.pages[n] = &copied
	}
	for _, v := range r.views {
		copied := *v
		copied.room, copied.runs = c, slices.Clone(v.runs)
		copied.at = v.at[:len(v.at):len(v.at)] // what is there does not change
		c.views = append(c.views, &copied)
	}
	return c
}

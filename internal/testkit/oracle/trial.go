package oracle

import (
	"cmp"
	"iter"
	"maps"
	"slices"
	"strings"
	"time"
)

// trial is what a history says about one room.
type trial struct {
	*room
	name          string // app/room
	sends         []*Send
	reads         []*Read
	mays          map[string][]Record // by observer
	members       []*Member           // who came and went, in order
	wholes        []Whole
	ends, reaches time.Duration // the smallest that any of them allows

	first map[string]int // by id: the first send of it, counted from 1
	next  []int          // for each send the next one of its id, counted from 1; 0 = none
	seqs  []uint64       // for each send where its id was acked or seen first; 0 = nowhere
	odd   map[int]Seen   // for some sends what says so, if it is not what was seen first there
}

// trials returns the rooms of a history in the order of their names.
func trials(h *History) iter.Seq[*trial] {
	ends, reaches := time.Duration(never), time.Duration(never)
	for _, w := range h.Wholes {
		if w.Ends > 0 {
			ends = min(ends, w.Ends)
		}
		if w.Reaches > 0 {
			reaches = min(reaches, w.Reaches)
		}
	}
	mays := map[string][]Record{}
	for _, m := range h.Mays {
		mays[m.Observer] = append(mays[m.Observer], m)
	}
	all := map[roomKey]*trial{}
	get := func(app, name string) *trial {
		k := roomKey{app, name}
		t := all[k]
		if t == nil {
			t = &trial{room: h.rooms[k], name: strings.TrimPrefix(app+"/"+name, "/"), mays: mays, wholes: h.Wholes, ends: ends, reaches: reaches}
			if t.room == nil {
				t.room = &room{roomKey: k}
			}
			all[k] = t
		}
		return t
	}
	for k := range h.rooms {
		get(k.app, k.room)
	}
	for i := range h.Sends {
		t := get(h.Sends[i].App, h.Sends[i].Room)
		t.sends = append(t.sends, &h.Sends[i])
	}
	for i := range h.Reads {
		t := get(h.Reads[i].App, h.Reads[i].Room)
		t.reads = append(t.reads, &h.Reads[i])
	}
	for i := range h.Members {
		t := get(h.Members[i].App, h.Members[i].Room)
		t.members = append(t.members, &h.Members[i])
	}
	sorted := slices.SortedFunc(maps.Values(all), func(a, b *trial) int { return cmp.Compare(a.name, b.name) })
	return func(yield func(*trial) bool) {
		for _, t := range sorted {
			t.index()
			if !yield(t) {
				return
			}
			*t = trial{} // its index is large
		}
	}
}

// index finds the sends of each id, and where they are.
func (t *trial) index() {
	t.first, t.next, t.seqs = make(map[string]int, len(t.sends)), make([]int, len(t.sends)), make([]uint64, len(t.sends))
	slices.SortStableFunc(t.members, bySeq)
	for i, s := range slices.Backward(t.sends) {
		t.next[i] = t.first[s.ID]
		t.first[s.ID] = i + 1
	}
	t.odd = map[int]Seen{}
	place := func(e Seen, odd bool) {
		for i, s := range t.of(e.ID) {
			if t.seqs[i] > 0 || !same(e.User, s.User) {
				continue
			}
			if t.seqs[i] = e.Seq; odd {
				t.odd[i] = e
			}
		}
	}
	for _, s := range t.sends {
		if s.Outcome == Acked {
			place(Seen{User: s.User, ID: s.ID, Seq: s.Seq}, false)
		}
	}
	for e, odd := range t.events() {
		place(e, odd)
	}
}

// of returns the sends of an id.
func (t *trial) of(id string) iter.Seq2[int, *Send] {
	return func(yield func(int, *Send) bool) {
		for i := t.first[id]; i > 0 && yield(i-1, t.sends[i-1]); i = t.next[i-1] {
		}
	}
}

// claim returns what says that a send has the seq that it has in seqs.
func (t *trial) claim(i int) Record {
	s := t.sends[i]
	for _, o := range t.of(s.ID) {
		if o.Outcome == Acked && o.Seq == t.seqs[i] && same(o.User, s.User) {
			return *o
		}
	}
	if e, ok := t.odd[i]; ok {
		return e
	}
	return t.room.first(t.seqs[i], t.event(t.seqs[i]))
}

// placed returns a send, and what says where it is if that is not its own ack.
func (t *trial) placed(i int) []Record {
	s := t.sends[i]
	if s.Outcome == Acked && s.Seq == t.seqs[i] {
		return []Record{*s}
	}
	return []Record{*s, t.claim(i)}
}

// view returns what an observer saw.
func (t *trial) view(observer string) *view {
	if i := slices.IndexFunc(t.views, func(v *view) bool { return v.Observer == observer }); i >= 0 {
		return t.views[i]
	}
	return &view{room: t.room, Follow: Follow{Observer: observer, App: t.app, Room: t.roomKey.room}}
}

// same reports whether two users may be one: "" is any.
func same(a, b string) bool { return a == b || a == "" || b == "" }

// fits reports whether what was seen can be what was sent.
func (s Send) fits(e Seen) bool {
	return s.ID == e.ID && same(s.User, e.User) && (s.Hash == e.Hash || s.Hash == 0 || e.Hash == 0)
}

// index returns a view's runs by seq, without those that are in others: so both
// their first seqs and their last ones rise.
func (v *view) index() []run {
	sorted, next := slices.Clone(v.runs), uint64(0)
	slices.SortStableFunc(sorted, func(a, b run) int { return cmp.Compare(a.first, b.first) })
	return slices.DeleteFunc(sorted, func(r run) bool {
		within := r.first+uint64(r.n) <= next
		next = max(next, r.first+uint64(r.n))
		return within
	})
}

// find returns the run of an index that has a seq, and the seq's place in it.
func find(index []run, seq uint64) (r run, i int, ok bool) {
	n, _ := slices.BinarySearchFunc(index, seq+1, func(r run, seq uint64) int { return cmp.Compare(r.first, seq) })
	if n == 0 || seq-index[n-1].first >= uint64(index[n-1].n) {
		return run{}, 0, false
	}
	return index[n-1], int(seq - index[n-1].first), true
}

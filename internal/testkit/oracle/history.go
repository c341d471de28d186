// Package oracle judges what was recorded while a mesh was used and broken. It
// knows nothing of how a mesh works, only what its users were promised:
//
//	rule         holds if
//	Stored       whatever was acked is in every complete reading that began later
//	OneOrder     a seq of a room has one content, at all observers and in all acks
//	Dense        who follows or reads a room sees 1, 2, 3 … without hole or repeat
//	Once         an id has one seq, in all acks and at all observers
//	DeviceOrder  a device's sends to a room have rising seqs, in the order of sending
//	RealTime     a room is linearizable: what ended before another began has the smaller seq
//	Never        what was rejected is seen by nobody
//	NoInvention  whatever is seen was sent, to that room and by that user
//	SameState    replicas of a group that have applied as much have the same state
//	Isolation    who may read some rooms only sees nothing of others, nor of one that they are not in
//	Liveness     while all is whole, sends end and followers see what was acked, in time
//	Bounds       what is measured stays within its limit, and comes back to where it began
//
// A history is recorded in the test's process (Recorder) or read from lines
// (Decode). Check finds what speaks against it, and Report says so with the
// records that prove it.
package oracle

import (
	"cmp"
	"hash/fnv"
	"iter"
	"maps"
	"slices"
	"sync"
)

// History is all that was recorded. What observers saw is kept as what they
// saw alike and where they differ: Seen lists it.
type History struct {
	Sends    []Send
	Reads    []Read
	States   []State
	Mays     []May
	Members  []Member
	Wholes   []Whole
	Measures []Measure

	rooms map[roomKey]*room
	views map[viewKey]*view
}

// Add adds records. Those of one observer and room stand in the order in which
// their events came.
func (h *History) Add(records ...Record) {
	for _, record := range records {
		switch x := record.(type) {
		case Send:
			h.Sends = append(h.Sends, x)
		case Seen:
			h.view(viewKey{x.Observer, roomKey{x.App, x.Room}}).add(x)
		case Follow:
			h.view(viewKey{x.Observer, roomKey{x.App, x.Room}}).Follow = x
		case Read:
			h.Reads = append(h.Reads, x)
		case State:
			h.States = append(h.States, x)
		case May:
			h.Mays = append(h.Mays, x)
		case Member:
			h.Members = append(h.Members, x)
		case Whole:
			h.Wholes = append(h.Wholes, x)
		case Measure:
			h.Measures = append(h.Measures, x)
		}
	}
}

// Seen lists what was seen, by room and observer.
func (h *History) Seen() iter.Seq[Seen] {
	return func(yield func(Seen) bool) {
		for _, k := range h.names() {
			for _, v := range h.rooms[k].views {
				for e := range v.seen() {
					if !yield(e) {
						return
					}
				}
			}
		}
	}
}

// names returns the rooms of which something was seen or asked, in order.
func (h *History) names() []roomKey {
	return slices.SortedFunc(maps.Keys(h.rooms), func(a, b roomKey) int {
		return cmp.Or(cmp.Compare(a.app, b.app), cmp.Compare(a.room, b.room))
	})
}

// clone copies a history, so that one of the two can grow.
func (h *History) clone() *History {
	c := &History{
		Sends: slices.Clone(h.Sends), Reads: slices.Clone(h.Reads), States: slices.Clone(h.States),
		Mays: slices.Clone(h.Mays), Members: slices.Clone(h.Members), Wholes: slices.Clone(h.Wholes), Measures: slices.Clone(h.Measures),
		rooms: make(map[roomKey]*room, len(h.rooms)), views: make(map[viewKey]*view, len(h.views)),
	}
	for k, r := range h.rooms {
		r = r.clone()
		c.rooms[k] = r
		for _, v := range r.views {
			c.views[v.key()] = v
		}
	}
	return c
}

// Sum is the Hash of a content.
func Sum(content string) uint64 {
	h := fnv.New64a()
	_, _ = h.Write([]byte(content))
	return max(h.Sum64(), 1)
}

// Recorder gathers a history. Its methods are safe for concurrent use.
type Recorder struct {
	mu sync.Mutex
	h  History
}

// Add adds records, see History.Add.
func (r *Recorder) Add(records ...Record) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.h.Add(records...)
}

// Cursor returns the seq up to which an observer has seen a room.
func (r *Recorder) Cursor(observer, app, room string) uint64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	if v := r.h.views[viewKey{observer, roomKey{app, room}}]; v != nil {
		return v.cursor()
	}
	return 0
}

// History returns what was recorded until now.
func (r *Recorder) History() *History {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.h.clone()
}

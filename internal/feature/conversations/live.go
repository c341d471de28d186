package conversations

import (
	"context"
	"hash/maphash"
	"slices"
	"sync"
	"time"

	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// maxListsPerUser limits the live lists of one user on one node.
const maxListsPerUser = 64

// liveLists indexes the watched lists of a node by room.
type liveLists struct {
	seed  maphash.Seed
	epoch time.Time
	wake  chan struct{}

	mu      sync.Mutex
	byRoom  map[uint64]*entry   // the first of a linked list, by key
	changes map[uint64]struct{} // keys whose entries are not marked yet
	lists   map[room.ID][]*list // by inbox
	waiting map[*list]struct{}  // those with dirty entries that are not being refreshed
	cutOff  map[uint32]bool     // the groups that entries may have found cut off
	sources map[string]*source  // by node
}

// list is a watched conversation list.
type list struct {
	// send delivers updates to a client. If it is nil, they are written to the inbox.
	send func(*wire.ListUpdate) bool

	// These belong to the refresh that is running.
	inbox   inboxView
	known   []uint64 // the client's versions
	removed []uint64 // its versions of entries that have ended
	loaded  bool     // the inbox has been read
	started bool     // and compared with known

	// liveLists.mu guards these.
	subscribers int
	self        entry             // watches the inbox
	entries     map[uint64]*entry // by key
	dirty       []*entry
	events      [][]byte  // of the inbox, since it was last taken; nil if it must be read
	due         time.Time // when the first dirty entry may be derived
	nextUpdate  time.Time
	running     bool
}

// entry is a conversation in a watched list. There are many, so it is small.
type entry struct {
	// These belong to the list's refresh.
	stored  *string // the encoded inbox event, or the compressed block that has it
	version uint64  // what the client has, or need not get
	alerted uint64  // the last message that it was alerted of
	judged  uint64  // the last one that could have alerted, so that a new level does not apply to it

	// liveLists.mu guards these.
	list       *list // nil once it is removed
	prev, next *entry
	source     *source
	notBefore  time.Duration // since liveLists.epoch
	group      uint32
	dirty      bool
	absent     bool // the room was not found

	packedAt uint8 // its place in the block, from 1, or 0; it belongs to the refresh, and fills padding here
}

func (l *liveLists) init() {
	l.seed, l.wake = maphash.MakeSeed(), make(chan struct{}, 1)
	l.byRoom, l.changes, l.lists = map[uint64]*entry{}, map[uint64]struct{}{}, map[room.ID][]*list{}
	l.cutOff = map[uint32]bool{}
	l.waiting, l.sources, l.epoch = map[*list]struct{}{}, map[string]*source{}, time.Now()
}

func (l *liveLists) key(id room.ID) uint64 { return maphash.Comparable(l.seed, id) }

// Watch is relay.SessionConfig.WatchList.
func (s *Service) Watch(ctx context.Context, inbox room.ID, f *wire.Follow) (live bool, start func(func(*wire.ListUpdate) bool) (func(), error)) {
	live = f.List != nil && s.Enabled()
	if f.List.GetNoUpdates() {
		return live, nil
	}
	if !live && f.FromHead { // earlier messages must not arrive as new ones
		_, _ = s.CatchUp(ctx, inbox) // the list tries again
	}
	return live, func(send func(*wire.ListUpdate) bool) (func(), error) {
		w := &list{inbox: inboxView{id: inbox}, entries: map[uint64]*entry{}}
		if live {
			w.send, w.known = send, f.List.Known
		}
		return s.live.add(w)
	}
}

// add starts to watch a list. Subscribers share one that writes to the inbox.
func (l *liveLists) add(w *list) (stop func(), _ error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	id := w.inbox.id
	switch i := slices.IndexFunc(l.lists[id], func(other *list) bool { return other.send == nil }); {
	case w.send == nil && i >= 0:
		w = l.lists[id][i]
	case w.send != nil && len(l.lists[id]) >= maxListsPerUser:
		return nil, wire.Errorf(wire.CodeTooMany, "a user can have at most %d live conversation lists on one node", maxListsPerUser)
	default:
		l.lists[id] = append(l.lists[id], w)
		l.link(w, l.key(id), &w.self)
		l.mark(&w.self)
	}
	w.subscribers++
	return func() { l.remove(w) }, nil
}

func (l *liveLists) remove(w *list) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if w.subscribers--; w.subscribers > 0 {
		return
	}
	id := w.inbox.id
	if l.lists[id] = slices.DeleteFunc(l.lists[id], func(other *list) bool { return other == w }); len(l.lists[id]) == 0 {
		delete(l.lists, id)
	}
	for key, e := range w.entries {
		l.unlink(key, e)
	}
	delete(l.waiting, w)
}

// link adds an entry to a list and to the index. l.mu is held, as for unlink and mark.
func (l *liveLists) link(w *list, key uint64, e *entry) {
	if e.list, e.next = w, l.byRoom[key]; e.next != nil {
		e.next.prev = e
	}
	l.byRoom[key], w.entries[key] = e, e
}

func (l *liveLists) unlink(key uint64, e *entry) {
	switch {
	case e.prev != nil:
		e.prev.next = e.next
	case e.next != nil:
		l.byRoom[key] = e.next
	default:
		delete(l.byRoom, key)
	}
	if e.next != nil {
		e.next.prev = e.prev
	}
	delete(e.list.entries, key)
	e.setSource(nil)
	e.list, e.prev, e.next = nil, nil, nil
}

func (e *entry) setSource(from *source) {
	if e.source != nil {
		e.source.entries--
	}
	if e.source = from; from != nil {
		from.entries++
	}
}

// mark schedules an entry to be derived again.
func (l *liveLists) mark(e *entry) {
	if e == &e.list.self {
		e.list.events = nil
	}
	if !e.dirty {
		e.dirty, e.list.dirty = true, append(e.list.dirty, e)
	}
	l.schedule(e)
}

// changed reports a change of a room. It takes constant time.
func (l *liveLists) changed(id room.ID) {
	key := l.key(id)
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.byRoom[key] != nil {
		l.changes[key] = struct{}{}
		signal(l.wake)
	}
}

// invalidate marks the entries whose changes may have been missed.
func (l *liveLists) invalidate(match func(*entry) bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, first := range l.byRoom {
		for e := first; e != nil; e = e.next {
			if match(e) {
				l.mark(e)
			}
		}
	}
}

// groups returns the groups of the watched entries.
func (l *liveLists) groups() map[uint32]bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	groups := map[uint32]bool{}
	for _, first := range l.byRoom {
		for e := first; e != nil; e = e.next {
			groups[e.group] = true
		}
	}
	return groups
}

func (l *liveLists) watching() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.lists) > 0
}

func (l *liveLists) count() (live, stored int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, lists := range l.lists {
		if live += len(lists); slices.ContainsFunc(lists, func(w *list) bool { return w.send == nil }) {
			live, stored = live-1, stored+1
		}
	}
	return live, stored
}

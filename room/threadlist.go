package room

import (
	"encoding/binary"
	"slices"
)

// The tables of an inbox's threads.
const (
	// tableThreadState maps room 0x00 and a root's seq to the seq of the thread's latest event.
	tableThreadState = 'T'
	// tableThreadList holds sorted lists. A key has the list, a room or nothing, 0x00 and a
	// position. The value is as in tableThreadState.
	tableThreadList = 'O'
	// tableThreadCounts maps a room with unread replies to its ThreadCounts. The key without a room
	// has those of all rooms, then the sizes of listFollowed and listInactive.
	tableThreadCounts = 'N'
)

// The lists of tableThreadList.
const (
	listFollowed = 'f' // by ThreadState.Position; also for each room
	listUnread   = 'u' // likewise
	listInactive = 'i' // entries that only order updates or keep a read position, newest event first
	listAlerts   = 'a' // by AlertsChanged
)

func threadStateKey(inbox ID, room string, root uint64) []byte {
	return binary.BigEndian.AppendUint64(append(append(appendKey(nil, tableThreadState, inbox), room...), 0), root)
}

func listPrefix(inbox ID, list byte, room string) []byte {
	return append(append(append(appendKey(nil, tableThreadList, inbox), list), room...), 0)
}

func seqListKey(inbox ID, list byte, seq uint64) []byte {
	return binary.BigEndian.AppendUint64(listPrefix(inbox, list, ""), seq)
}

func threadCountsKey(inbox ID, room string) []byte {
	return append(appendKey(nil, tableThreadCounts, inbox), room...)
}

// Position returns the thread's place in lists, which sorts the newest reply first.
func (t *ThreadState) Position() []byte {
	var position []byte
	for _, n := range [...]uint64{t.LastTS, t.LastSeq, t.Root} {
		position = binary.BigEndian.AppendUint64(position, ^n)
	}
	return append(position, t.Room...)
}

// threadKeys returns all keys that point to an inbox event about a thread.
func threadKeys(inbox ID, e *Event) [][]byte {
	t := e.Detail.ThreadState
	keys := [][]byte{threadStateKey(inbox, t.Room, t.Root)}
	if t.AlertsChanged > 0 {
		keys = append(keys, seqListKey(inbox, listAlerts, t.AlertsChanged))
	}
	if !t.Following {
		return append(keys, seqListKey(inbox, listInactive, ^e.Seq))
	}
	for _, room := range [...]string{"", t.Room} {
		keys = append(keys, append(listPrefix(inbox, listFollowed, room), t.Position()...))
		if len(t.Unread) > 0 {
			keys = append(keys, append(listPrefix(inbox, listUnread, room), t.Position()...))
		}
	}
	return keys
}

// storeThread indexes an inbox event about a thread, and strips those that it replaces.
func (m *Machine) storeThread(s Store, inbox ID, e *Event) {
	if e.Detail == nil || e.Detail.ThreadState == nil { // a replayed event that a later one replaces
		return
	}
	t := e.Detail.ThreadState
	m.dropThread(s, inbox, threadStateKey(inbox, t.Room, t.Root))
	if t.Root == 0 {
		for _, ended := range endedThreads(s, m.cfg.Decode, inbox, t) {
			m.dropThread(s, inbox, threadStateKey(inbox, t.Room, ended.Detail.ThreadState.Root))
		}
	}
	_, followed, inactive := threadTotals(s, inbox)
	list, full := listPrefix(inbox, listFollowed, ""), followed >= MaxFollowedThreads
	if !t.Following {
		list, full = listPrefix(inbox, listInactive, ""), inactive >= maxInactiveThreads
	}
	if full {
		oldest, _ := s.Last(list, prefixEnd(list))
		m.dropThread(s, inbox, slices.Clone(oldest))
	}
	for _, key := range threadKeys(inbox, e) {
		s.Set(key, threadValue(e.Seq))
	}
	countThread(s, inbox, t, 1)
}

// dropThread removes the entry that a key points to, if there is one.
func (m *Machine) dropThread(s Store, inbox ID, key []byte) {
	e, ok := m.read(s, inbox, scanThreadValue(s.Get(key)).number())
	if !ok {
		return
	}
	for _, key := range threadKeys(inbox, &e) {
		s.Delete(key)
	}
	countThread(s, inbox, e.Detail.ThreadState, -1)
	e.strip(inbox)
	m.write(s, inbox, &e)
}

// countThread adds an entry to the inbox's sums if sign is 1, and subtracts it if sign is -1.
func countThread(s Store, inbox ID, t *ThreadState, sign int) {
	was, is := ThreadCounts{}, t.counts()
	if sign < 0 {
		was, is = is, was
	}
	all, followed, inactive := threadTotals(s, inbox)
	if all = all.replace(was, is); t.Following {
		followed += sign
	} else {
		inactive += sign
	}
	s.Set(threadCountsKey(inbox, ""), threadValue(all.Replies, all.Threads, uint64(followed), uint64(inactive)))
	if was == is {
		return
	}
	if n := ThreadCountsOf(s, inbox, t.Room).replace(was, is); n.Threads > 0 {
		s.Set(threadCountsKey(inbox, t.Room), threadValue(n.Replies, n.Threads))
	} else {
		s.Delete(threadCountsKey(inbox, t.Room))
	}
}

func threadTotals(r Reader, inbox ID) (all ThreadCounts, followed, inactive int) {
	s := scanThreadValue(r.Get(threadCountsKey(inbox, "")))
	return ThreadCounts{s.number(), s.number()}, int(s.number()), int(s.number())
}

// endedThreads returns the events of the followed threads that a departure ends.
func endedThreads(r Reader, decode func([]byte) (Event, error), inbox ID, departure *ThreadState) []Event {
	list := listPrefix(inbox, listFollowed, departure.Room)
	return slices.DeleteFunc(threadEvents(r, decode, inbox, list, prefixEnd(list), MaxFollowedThreads), func(e Event) bool {
		return e.Detail.ThreadState.Began > departure.Began
	})
}

// threadEvents returns the events that up to limit keys of a range point to.
func threadEvents(r Reader, decode func([]byte) (Event, error), inbox ID, from, to []byte, limit int) []Event {
	var seqs []uint64
	r.Scan(from, to, func(_, value []byte) bool {
		seqs = append(seqs, scanThreadValue(value, true).number())
		return len(seqs) < limit
	})
	events := make([]Event, len(seqs))
	for i, seq := range seqs {
		events[i], _ = loadEvent(r, decode, inbox, seq)
	}
	return events
}

// ThreadOf returns an inbox's entry for a thread, and the seq of the inbox event that holds it. The
// seq is 0 if there is no entry.
func ThreadOf(r Reader, decode func([]byte) (Event, error), inbox ID, room string, root uint64) (ThreadState, uint64) {
	seq := scanThreadValue(r.Get(threadStateKey(inbox, room, root))).number()
	if seq == 0 {
		return ThreadState{Room: room, Root: root}, 0
	}
	e, _ := loadEvent(r, decode, inbox, seq)
	return *e.Detail.ThreadState, seq
}

// ThreadRange selects a page of a user's followed threads.
type ThreadRange struct {
	Room   string // "" = all rooms
	Unread bool   // only threads with unread replies
	After  []byte // the ThreadState.Position of the previous page's last thread
	Limit  int    // at least 1
}

// Threads returns a page of the threads that an inbox's user follows, newest reply first.
func Threads(r Reader, decode func([]byte) (Event, error), inbox ID, in ThreadRange) (threads []ThreadState) {
	list := listPrefix(inbox, listFollowed, in.Room)
	if in.Unread {
		list = listPrefix(inbox, listUnread, in.Room)
	}
	for _, e := range threadEvents(r, decode, inbox, slices.Concat(list, in.After, []byte{0}), prefixEnd(list), in.Limit) {
		threads = append(threads, *e.Detail.ThreadState)
	}
	return threads
}

// ThreadCountsOf returns an inbox's counts for one room or, if room is "", for all rooms.
func ThreadCountsOf(r Reader, inbox ID, room string) ThreadCounts {
	s := scanThreadValue(r.Get(threadCountsKey(inbox, room)))
	return ThreadCounts{s.number(), s.number()}
}

// ThreadCountsByRoom returns an inbox's counts for each room with unread replies.
func ThreadCountsByRoom(r Reader, inbox ID) map[string]ThreadCounts {
	prefix, counts := threadCountsKey(inbox, ""), map[string]ThreadCounts{}
	r.Scan(threadCountsKey(inbox, "\x00"), prefixEnd(prefix), func(key, value []byte) bool {
		s := scanThreadValue(value, true)
		counts[string(key[len(prefix):])] = ThreadCounts{s.number(), s.number()}
		return true
	})
	return counts
}

// ThreadBadge returns the unread replies to add to [Badge]: those in followed threads, except in
// conversations that are archived, or muted at now (Unix milliseconds).
func ThreadBadge(r Reader, decode func([]byte) (Event, error), inbox ID, now int64) (unread uint64) {
	for room, n := range ThreadCountsByRoom(r, inbox) {
		if c, _ := ConversationOf(r, decode, inbox, room); !c.Archived && !c.Quiet(now) {
			unread += n.Replies
		}
	}
	return unread
}

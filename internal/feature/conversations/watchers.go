package conversations

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

const (
	// pollTimeout is how long peerop.AwaitChanges waits, unless it crosses an uplink.
	pollTimeout = 14 * time.Second
	// sessionLifetime is how long a session outlives its last poll.
	sessionLifetime = 3 * pollTimeout
	// maxWatchedRooms limits the watches of one session, and maxSessions the sessions of one node.
	maxWatchedRooms, maxSessions = 1 << 20, 4
	// maxChangedRooms limits one answer.
	maxChangedRooms = 500
	// maxReports is how often a lasting watch reports events. So a room that nobody looks at any more stops
	// costing traffic, without a request to end its watch.
	maxReports = 64
	// A watch ends if its room has maxWatchEvents waiting, or its session maxSessionBytes.
	maxWatchEvents, maxSessionBytes = 256, 1 << 20
)

var errWatchesLost = wire.Errorf(wire.CodeUnavailable, "the session's watches are lost: start another")

// remoteWatchers holds the watches of other nodes on the rooms in local replicas.
type remoteWatchers struct {
	mu       sync.Mutex
	sessions map[sessionKey]*session
	byRoom   map[room.ID][]*session
}

type sessionKey struct{ node, session string }

type session struct {
	rooms   map[room.ID]watch // nil once the watches are lost
	changed []*report
	bytes   int // of the events in changed
	wake    chan struct{}
	polled  time.Time
}

type watch struct {
	reportsLeft int     // with events; after those, the next change ends the watch
	waiting     *report // nil if nothing is to be reported
}

// report is what has happened in a room since the last poll.
type report struct {
	id     room.ID
	group  uint32
	events [][]byte // none if the watch has ended
	bytes  int
}

// open returns a session, and creates it if necessary. w.mu is held.
func (w *remoteWatchers) open(key sessionKey) *session {
	if s := w.sessions[key]; s != nil {
		return s
	}
	if w.sessions == nil {
		w.sessions, w.byRoom = map[sessionKey]*session{}, map[room.ID][]*session{}
	}
	others := slices.DeleteFunc(slices.Collect(maps.Keys(w.sessions)), func(other sessionKey) bool { return other.node != key.node })
	if len(others) >= maxSessions {
		oldest := slices.MinFunc(others, func(a, b sessionKey) int { return w.sessions[a].polled.Compare(w.sessions[b].polled) })
		w.lose(w.sessions[oldest])
		delete(w.sessions, oldest)
	}
	w.sessions[key] = &session{rooms: map[room.ID]watch{}, wake: make(chan struct{}, 1), polled: time.Now()}
	return w.sessions[key]
}

// watch starts or renews the watches of some entries' rooms.
func (w *remoteWatchers) watch(key sessionKey, app string, entries []*peerop.StoredEntry, mayLast bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	s := w.open(key)
	if len(s.rooms)+len(s.changed) >= maxWatchedRooms { // most are probably of users who have gone
		w.lose(s)
	}
	if s.rooms == nil {
		return
	}
	for _, e := range entries {
		id := room.ID{App: app, Room: e.Entry.Room}
		current, watched := s.rooms[id]
		if !watched {
			w.byRoom[id] = append(w.byRoom[id], s)
		}
		if e.Lasting && mayLast {
			current.reportsLeft = maxReports
		}
		s.rooms[id] = current
	}
}

// changed passes an event on to a room's lasting watches, and ends the others. A nil event ends all.
func (w *remoteWatchers) changed(group uint32, id room.ID, event []byte) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if lasting := slices.DeleteFunc(w.byRoom[id], func(s *session) bool { return !s.add(group, id, event) }); len(lasting) > 0 {
		w.byRoom[id] = lasting
	} else {
		delete(w.byRoom, id)
	}
}

// add queues a change of a watched room, and reports whether the watch goes on.
func (s *session) add(group uint32, id room.ID, event []byte) bool {
	current := s.rooms[id]
	if current.waiting == nil {
		current.waiting = &report{id: id, group: group}
		current.reportsLeft--
		s.changed = append(s.changed, current.waiting)
		signal(s.wake)
	}
	r := current.waiting
	full := len(r.events) >= maxWatchEvents || s.bytes+len(event) > maxSessionBytes
	if event == nil || current.reportsLeft < 0 || full {
		s.bytes, r.events, r.bytes = s.bytes-r.bytes, nil, 0
		delete(s.rooms, id)
		return false
	}
	s.bytes, r.events, r.bytes = s.bytes+len(event), append(r.events, event), r.bytes+len(event)
	s.rooms[id] = current
	return true
}

// take removes the oldest reports.
func (s *session) take() []*report {
	n := min(len(s.changed), maxChangedRooms)
	taken := s.changed[:n:n]
	if s.changed = s.changed[n:]; len(s.changed) == 0 {
		s.changed = nil
	}
	for _, r := range taken {
		if current := s.rooms[r.id]; current.waiting == r {
			s.rooms[r.id] = watch{reportsLeft: current.reportsLeft}
		}
		s.bytes -= r.bytes
	}
	return taken
}

// lose ends a session's watches, and fails its polls. w.mu is held.
func (w *remoteWatchers) lose(s *session) {
	for id := range s.rooms {
		if w.byRoom[id] = slices.DeleteFunc(w.byRoom[id], func(other *session) bool { return other == s }); len(w.byRoom[id]) == 0 {
			delete(w.byRoom, id)
		}
	}
	s.rooms, s.changed = nil, nil
	signal(s.wake)
}

func (w *remoteWatchers) reset() {
	w.mu.Lock()
	defer w.mu.Unlock()
	clear(w.byRoom)
	for _, s := range w.sessions {
		s.rooms = nil
		w.lose(s)
	}
}

func (w *remoteWatchers) expire() {
	w.mu.Lock()
	defer w.mu.Unlock()
	for key, s := range w.sessions {
		if time.Since(s.polled) > sessionLifetime {
			w.lose(s)
			delete(w.sessions, key)
		}
	}
}

// await returns a session's next reports, or none after the timeout.
func (w *remoteWatchers) await(ctx context.Context, key sessionKey, timeout time.Duration) ([]*report, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	s := w.open(key)
	s.polled = time.Now().Add(timeout) // it does not expire during the poll
	defer func() { s.polled = time.Now() }()
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	for len(s.changed) == 0 && s.rooms != nil && ctx.Err() == nil {
		w.mu.Unlock()
		select {
		case <-s.wake:
		case <-ctx.Done():
		}
		w.mu.Lock()
	}
	if s.rooms == nil {
		return nil, errWatchesLost
	}
	return s.take(), nil
}

func signal(wake chan<- struct{}) {
	select {
	case wake <- struct{}{}:
	default:
	}
}

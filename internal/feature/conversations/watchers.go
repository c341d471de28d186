package conversations

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/relay"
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
	rooms   map[room.ID]struct{} // nil once the watches are lost
	changed []room.ID
	wake    chan struct{}
	polled  time.Time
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
	w.sessions[key] = &session{rooms: map[room.ID]struct{}{}, wake: make(chan struct{}, 1), polled: time.Now()}
	return w.sessions[key]
}

func (w *remoteWatchers) watch(key sessionKey, app string, entries []*peerop.StoredEntry) {
	w.mu.Lock()
	defer w.mu.Unlock()
	s := w.open(key)
	if len(s.rooms)+len(s.changed) >= maxWatchedRooms { // most are probably of users who have gone
		w.lose(s)
	}
	for _, e := range entries {
		id := room.ID{App: app, Room: e.Entry.Room}
		if _, watched := s.rooms[id]; !watched && s.rooms != nil {
			s.rooms[id], w.byRoom[id] = struct{}{}, append(w.byRoom[id], s)
		}
	}
}

func (w *remoteWatchers) changed(id room.ID) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, s := range w.byRoom[id] {
		delete(s.rooms, id)
		s.changed = append(s.changed, id)
		signal(s.wake)
	}
	delete(w.byRoom, id)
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

// await handles peerop.AwaitChanges.
func (w *remoteWatchers) await(ctx context.Context, p relay.Peer, a peerop.AwaitChangesArgs, timeout time.Duration) ([]room.ID, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	s := w.open(sessionKey{p.Node, a.Session})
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
	n := min(len(s.changed), maxChangedRooms)
	changed := s.changed[:n:n]
	s.changed = s.changed[n:]
	return changed, nil
}

func signal(wake chan<- struct{}) {
	select {
	case wake <- struct{}{}:
	default:
	}
}

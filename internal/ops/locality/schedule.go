package locality

import (
	"maps"
	"sync"
	"time"

	"github.com/starling-im/starling/room"
)

const (
	// firstCheckDelay lets the events that set up a room arrive before it is checked.
	firstCheckDelay = 100 * time.Millisecond
	// maxScheduledRooms limits the rooms that a node has checked within the hour or waits to check, at
	// about 400 bytes each. A further room is checked after a later event.
	maxScheduledRooms = 256 << 10
	// maxQueuedRooms limits the rooms whose check is due, and queueRetryDelay follows an overflow.
	maxQueuedRooms, queueRetryDelay = 1024, 5 * time.Second
)

// groupRoom is a room in a group that this node leads.
type groupRoom struct {
	group uint32
	id    room.ID
}

// schedule times the checks of rooms. A room without new events is not checked.
type schedule struct {
	due chan groupRoom

	mu      sync.Mutex
	rooms   map[groupRoom]*scheduled
	stopped bool
}

// scheduled is the state of one room.
type scheduled struct {
	phase phase
	timer *time.Timer // set while waiting
	fires time.Time   // when timer does
	next  time.Time   // the earliest time of the next check
	// deferredSince is when a move was first put off.
	deferredSince time.Time
	// handlingSince is when that move first had to wait for a bot or function.
	handlingSince time.Time
}

type phase uint8

const (
	idle       phase = iota
	waiting          // a check is planned
	running          // a check is queued or runs, with its move
	rerunLater       // likewise, and an event has come since
	rerunSoon        // likewise, and that event was urgent
)

// urgency says whether an event waits for its room's interval. Only a routine one does.
type urgency uint8

const (
	routine     urgency = iota
	earlyMember         // one of the first members of a room that has no region yet
	newRecord           // an inbox's record of where its user connects
)

func newSchedule() *schedule {
	return &schedule{due: make(chan groupRoom, maxQueuedRooms), rooms: map[groupRoom]*scheduled{}}
}

// note plans a check after an event.
func (s *schedule) note(key groupRoom, u urgency) {
	s.mu.Lock()
	defer s.mu.Unlock()
	r := s.rooms[key]
	if r == nil {
		if len(s.rooms) >= maxScheduledRooms {
			return
		}
		r = new(scheduled)
		s.rooms[key] = r
	}
	urgent := u != routine
	switch {
	case r.phase >= running && urgent:
		r.phase = rerunSoon
	case r.phase >= running:
		r.phase = max(r.phase, rerunLater)
	case u == newRecord && r.next.IsZero(): // a new user's inbox needs no further event
		s.planLocked(key, r, 0)
	case u == earlyMember && r.phase == waiting && time.Until(r.fires) <= firstCheckDelay:
		// A series of joins must not put the check off.
	case urgent:
		s.planLocked(key, r, firstCheckDelay)
	case r.phase == idle:
		s.planLocked(key, r, max(time.Until(r.next), firstCheckDelay))
	}
}

func (s *schedule) planLocked(key groupRoom, r *scheduled, delay time.Duration) {
	if r.timer != nil {
		r.timer.Stop()
	}
	if s.stopped {
		return
	}
	r.fires = time.Now().Add(delay)
	r.phase, r.timer = waiting, time.AfterFunc(delay, func() { s.queue(key, r) })
}

func (s *schedule) queue(key groupRoom, r *scheduled) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if r.phase != waiting { // a replaced timer had already fired
		return
	}
	select {
	case s.due <- key:
		r.phase = running
	default:
		s.planLocked(key, r, queueRetryDelay)
	}
}

// finish ends a check. The next one follows after the interval if there is an event, or if retry is set.
func (s *schedule) finish(key groupRoom, interval time.Duration, retry bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	r := s.rooms[key]
	r.next = time.Now().Add(interval)
	if !retry {
		r.deferredSince, r.handlingSince = time.Time{}, time.Time{}
	}
	switch {
	case r.phase == rerunSoon:
		s.planLocked(key, r, firstCheckDelay)
	case r.phase == rerunLater || retry:
		s.planLocked(key, r, interval)
	default:
		r.phase, r.timer = idle, nil
	}
}

// nextCheck returns the least time until a room's next check, and whether that comes without a further event.
func (s *schedule) nextCheck(key groupRoom) (wait time.Duration, planned bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch r := s.rooms[key]; {
	case r == nil:
		return 0, false
	case r.phase == idle:
		return max(time.Until(r.next), 0), false
	case r.phase == waiting:
		return max(time.Until(r.fires), 0), true
	}
	return 0, true
}

// awaitedHandler notes that a room's move waits for a bot or function, and returns for how long it has.
func (s *schedule) awaitedHandler(key groupRoom) time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	return sinceFirst(&s.rooms[key].handlingSince)
}

// sinceFirst sets a zero time to now, and returns the time since it.
func sinceFirst(first *time.Time) time.Duration {
	if first.IsZero() {
		*first = time.Now()
	}
	return time.Since(*first)
}

// retryDelay notes that a room's move is put off, and returns a delay that grows while it is.
func (s *schedule) retryDelay(key groupRoom, least, most time.Duration) time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	return min(max(sinceFirst(&s.rooms[key].deferredSince)/2, least), most)
}

// forgetIdle drops the rooms whose next event may cause a check at once.
func (s *schedule) forgetIdle() {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	maps.DeleteFunc(s.rooms, func(_ groupRoom, r *scheduled) bool { return r.phase == idle && now.After(r.next) })
}

// stop cancels the planned checks.
func (s *schedule) stop() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.stopped = true
	for _, r := range s.rooms {
		if r.timer != nil {
			r.timer.Stop()
		}
	}
}

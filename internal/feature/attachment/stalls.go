package attachment

import (
	"maps"
	"sync"
	"time"

	"github.com/starling-im/starling/room"
)

const (
	// maxStall is how long the messages to a room are retried because a file is unreachable. Later
	// messages wait behind them, in this node's pending sends or in a client's outbox.
	maxStall = 10 * time.Second
	// maxStallStep is the most that one retry counts. In a longer pause, the room was probably unreachable.
	maxStallStep = 2 * time.Second
	// stallLife is the time without a failure after which a stall is over.
	stallLife = 5 * time.Minute
	// maxStalls limits the rooms that wait at once.
	maxStalls = 4096
)

// stalls measures how long the messages to each room have waited for files.
type stalls struct {
	mu    sync.Mutex
	rooms map[room.ID]stall
}

type stall struct {
	waited time.Duration
	last   time.Time
}

// allow records a failure, and reports whether the message should be retried.
func (s *stalls) allow(id room.ID, now time.Time) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.rooms == nil {
		s.rooms = map[room.ID]stall{}
	}
	maps.DeleteFunc(s.rooms, func(_ room.ID, st stall) bool { return now.Sub(st.last) > stallLife })
	st, known := s.rooms[id]
	if known {
		st.waited += min(now.Sub(st.last), maxStallStep)
	} else if len(s.rooms) >= maxStalls {
		return false
	}
	s.rooms[id] = stall{st.waited, now}
	return st.waited < maxStall
}

package relay

import (
	"sync"
	"sync/atomic"
	"time"
)

const (
	// A reconnect storm is stormSessions new subscribers within stormWindow. It ends stormWindow after
	// the last such count.
	stormSessions, stormWindow = 50, 300 * time.Millisecond
	// During a storm, a session that subscribed less than stormAge ago batches events for
	// stormBatchDelay. Otherwise deliveries to those who are back take the processor from the
	// handshakes of those who are not.
	stormAge, stormBatchDelay = 10 * time.Second, 180 * time.Millisecond
)

// storm detects reconnect storms.
type storm struct {
	until atomic.Pointer[time.Time]

	mu    sync.Mutex
	since time.Time
	count int
}

// subscribed counts a client's first subscription.
func (s *storm) subscribed(now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if now.Sub(s.since) > stormWindow {
		s.since, s.count = now, 0
	}
	if s.count++; s.count >= stormSessions {
		until := now.Add(stormWindow)
		s.until.Store(&until)
	}
}

// delays reports whether a session that first subscribed at the given time must batch for longer.
func (s *storm) delays(subscribed, now time.Time) bool {
	until := s.until.Load()
	return until != nil && now.Before(*until) && now.Sub(subscribed) < stormAge
}

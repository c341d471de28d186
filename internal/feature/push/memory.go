package push

import (
	"context"
	"maps"
	"sync"
	"time"

	"github.com/starling-im/starling/internal/core/consumers/consumer"
)

const (
	// maxRemembered limits the inboxes in memory, and maxTopics their conversations. Above three
	// quarters of either, a sweep drops idle inboxes.
	maxRemembered, maxTopics = 128 << 10, 384 << 10
	// maxRememberedBulk leaves space for small rooms while large ones are being pushed.
	maxRememberedBulk = maxRemembered * 7 / 8
	// sweepInterval is how often that happens. An inbox that is unused for forgetAfter goes in any case.
	sweepInterval, forgetAfter = 5 * time.Second, 24 * time.Hour
)

// memory holds the state of the inboxes with devices that this node leads.
// Losing any of it can repeat or clear a notification, but loses none.
type memory struct {
	mu      sync.Mutex
	inboxes map[consumer.Key]*inboxState
	topics  int // as of the last sweep
}

// residence is the part of an inboxState that memory.mu guards.
type residence struct {
	term     uint64
	owner    recipient
	receipts map[string]receipt // by room
	arriving bool               // the inbox is moving here, and only its receipts are known
	timer    *time.Timer
	due      time.Time // of the timer; zero = it is not set
	bulk     bool      // the timer serves only large rooms
	resting  time.Time // no device can be notified earlier, so notices wait until then
	signals  signals
	// queued and queuedBulk report a visit that has yet to start.
	queued, queuedBulk bool
	// These are as of the last visit.
	visited time.Time
	busy    bool
	size    int
}

func (m *memory) has(key consumer.Key, term uint64) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	st := m.inboxes[key]
	return st != nil && st.term == term
}

// open returns an inbox's state, or nil if there is no space for it. m.mu is held.
func (m *memory) open(key consumer.Key, term uint64) *inboxState {
	if st := m.inboxes[key]; st != nil && st.term == term {
		return st
	}
	if len(m.inboxes) >= maxRemembered || m.topics >= maxTopics {
		return nil
	}
	st := &inboxState{key: key, visiting: make(chan struct{}, 1)}
	st.residence = residence{term: term, owner: recipientOf(key.ID.App, ownerOf(key.ID)), receipts: map[string]receipt{}, visited: time.Now()}
	st.reset()
	m.inboxes[key] = st
	return st
}

// holds reports whether st is still the state of its inbox. m.mu is held.
func (m *memory) holds(st *inboxState) bool { return m.inboxes[st.key] == st }

func (m *memory) drop(key consumer.Key) {
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.inboxes, key)
}

func (m *memory) dropIf(match func(*inboxState) bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	maps.DeleteFunc(m.inboxes, func(_ consumer.Key, st *inboxState) bool { return match(st) })
}

// Run limits the memory, and completes exclusive registrations, until ctx ends.
func (s *Service) Run(ctx context.Context) error {
	var releases sync.WaitGroup
	defer releases.Wait()
	releases.Go(func() { s.runReleases(ctx) })
	for tick := time.Tick(sweepInterval); ; {
		select {
		case now := <-tick:
			s.memory.sweep(s.cfg.Replicas.Led(), now)
		case <-ctx.Done():
			return nil
		}
	}
}

func (m *memory) sweep(led map[uint32]uint64, now time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.topics = 0
	for key, st := range m.inboxes {
		crowded := len(m.inboxes) > maxRemembered*3/4 || m.topics > maxTopics*3/4
		full := len(m.inboxes) > maxRemembered*15/16 || m.topics > maxTopics*15/16
		outdated := led[key.Group] != st.term || now.Sub(st.visited) > forgetAfter
		if outdated || crowded && st.evictable(full, now) {
			delete(m.inboxes, key)
		} else {
			m.topics += st.size
		}
	}
}

// evictable reports whether no room is expected to repeat a notice. The consumer of the inbox
// retries stored alerts by itself, but for all devices, so a busy inbox goes only from a full memory.
func (r *residence) evictable(full bool, now time.Time) bool {
	for _, receipt := range r.receipts {
		if receipt.finished < receipt.head {
			return false
		}
	}
	if r.busy {
		return full
	}
	return now.Sub(r.visited) > 2*sweepInterval
}

package push

import (
	"context"
	"maps"
	"time"

	"github.com/starling-im/starling/internal/core/cluster"
)

const (
	// laneWorkers limits the users of an app whom a node notifies of large rooms at once. It is far
	// below maxOriginDeliveries, so other notifications find a short queue.
	laneWorkers = 2 * maxOriginRequests
	// laneTimeout is how long a slow device occupies a worker.
	laneTimeout = time.Second
	// visitRetryDelay follows a visit that has failed.
	visitRetryDelay = 2 * time.Second
)

// lane queues an app's visits for large rooms.
type lane struct {
	waiting []*inboxState
	workers int
}

// wake starts or queues a visit that no event of the inbox has caused. memory.mu is held.
func (s *Service) wake(st *inboxState, bulk bool) {
	switch app := st.key.ID.App; {
	case st.queued || !s.memory.holds(st) || s.cfg.Tasks.Context().Err() != nil:
	case !bulk:
		st.queued = true
		s.cfg.Tasks.Go(func() { s.revisit(st) })
	case !st.queuedBulk:
		l := s.memory.lanes[app]
		if l == nil {
			l = new(lane)
			s.memory.lanes[app] = l
		}
		if st.queuedBulk, l.waiting = true, append(l.waiting, st); l.workers < laneWorkers {
			l.workers++
			s.cfg.Tasks.Go(func() { s.work(app) })
		}
	}
}

func (s *Service) work(app string) {
	for st := s.memory.nextInLane(app); st != nil; st = s.memory.nextInLane(app) {
		if delivered := s.revisit(st); delivered != nil {
			select {
			case <-delivered:
			case <-time.After(laneTimeout):
			}
		}
	}
}

// nextInLane returns nil if the worker must end.
func (m *memory) nextInLane(app string) (st *inboxState) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if l := m.lanes[app]; len(l.waiting) > 0 {
		st, l.waiting[0], l.waiting = l.waiting[0], nil, l.waiting[1:]
		st.queuedBulk = false
	} else if l.workers--; l.workers == 0 {
		delete(m.lanes, app)
	}
	return st
}

// revisit visits an inbox in memory. The result is inboxState.started.
func (s *Service) revisit(st *inboxState) <-chan struct{} {
	ctx, cancel := context.WithTimeout(s.cfg.Tasks.Context(), cluster.RequestTimeout)
	defer cancel()
	st.visiting <- struct{}{}
	defer func() { <-st.visiting }()
	term := s.cfg.Replicas.Led()[st.key.Group]
	s.memory.mu.Lock()
	current := s.memory.holds(st) && st.term == term
	st.queued = false
	s.memory.mu.Unlock()
	if !current || ctx.Err() != nil {
		return nil
	}
	st.started = nil
	if _, err := s.advance(ctx, st); err != nil {
		s.cfg.Log.Debug("cannot examine an inbox for push", "app", st.key.ID.App, "err", err)
		s.schedule(st, time.Now().Add(visitRetryDelay), true)
	}
	return st.started
}

// schedule sets the time of an inbox's next visit; zero = none. It reports whether the inbox is in
// memory. Otherwise only its consumer visits it.
func (s *Service) schedule(st *inboxState, at time.Time, bulk bool) bool {
	m := &s.memory
	m.mu.Lock()
	defer m.mu.Unlock()
	if st.timer != nil {
		st.timer.Stop()
	}
	st.timer, st.visited, st.busy, st.size = nil, time.Now(), !at.IsZero(), len(st.overlays)
	if st.busy && m.holds(st) {
		st.timer = time.AfterFunc(time.Until(at), func() {
			m.mu.Lock()
			defer m.mu.Unlock()
			s.wake(st, bulk)
		})
	}
	return m.holds(st)
}

// notices returns the receipts whose notice has yet to be applied.
func (m *memory) notices(st *inboxState) (receipts []receipt) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, r := range st.receipts {
		if r.notice != nil {
			receipts = append(receipts, r)
		}
	}
	return receipts
}

// confirm records the notices that a visit has applied, and how far each room's alerts are finished.
func (m *memory) confirm(st *inboxState, applied []receipt, now time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, old := range applied {
		if r := st.receipts[old.notice.Room]; r.notice == old.notice {
			r.notice = nil
			st.receipts[old.notice.Room] = r
		}
	}
	maps.DeleteFunc(st.receipts, func(_ string, r receipt) bool { return r.finished >= r.head && now.Sub(r.received) > rememberFor })
	for name, r := range st.receipts {
		if r.notice != nil || r.finished >= r.head {
			continue
		}
		finished := r.head
		if o := st.active[name]; o != nil && o.roomEvent != 0 {
			finished = o.roomEvent - 1
		}
		for _, d := range st.deletions {
			if d.room == name {
				finished = min(finished, d.event-1)
			}
		}
		r.finished = max(r.finished, finished)
		st.receipts[name] = r
	}
}

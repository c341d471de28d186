package push

import (
	"context"
	"slices"
	"time"

	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/consumers/consumer"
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
	s.memory.mu.Lock()
	st.queued = false
	s.memory.mu.Unlock()
	if !s.leads(st) || ctx.Err() != nil {
		return nil
	}
	st.started = nil
	if _, err := s.advance(ctx, st, 0); err != nil {
		s.cfg.Log.Debug("cannot examine an inbox for push", "app", st.key.ID.App, "err", err)
		s.memory.mu.Lock()
		defer s.memory.mu.Unlock()
		s.wakeAt(st, time.Now().Add(visitRetryDelay), true)
	}
	return st.started
}

// leads reports whether st is still the state of an inbox that this node leads.
func (s *Service) leads(st *inboxState) bool {
	term := s.cfg.Replicas.Led()[st.key.Group]
	s.memory.mu.Lock()
	defer s.memory.mu.Unlock()
	return s.memory.holds(st) && st.term == term
}

func (s *Service) wakeIfRemembered(key consumer.Key) {
	s.memory.mu.Lock()
	defer s.memory.mu.Unlock()
	if st := s.memory.inboxes[key]; st != nil {
		s.wakeAt(st, time.Now().Add(pace), true)
	}
}

// wakeAt asks for a visit no later than at. memory.mu is held.
func (s *Service) wakeAt(st *inboxState, at time.Time, bulk bool) {
	wait := time.Until(at)
	if wait <= 0 {
		s.wake(st, bulk)
		return
	}
	st.bulk = bulk && (st.bulk || st.due.IsZero())
	st.due = earliest(st.due, at)
	if st.timer != nil {
		st.timer.Reset(time.Until(st.due))
		return
	}
	st.timer = time.AfterFunc(wait, func() {
		s.memory.mu.Lock()
		defer s.memory.mu.Unlock()
		st.due = time.Time{}
		s.wake(st, st.bulk)
	})
}

// earliest ignores a zero time.
func earliest(a, b time.Time) time.Time {
	if a.IsZero() || !b.IsZero() && b.Before(a) {
		return b
	}
	return a
}

func latest(times ...time.Time) time.Time { return slices.MaxFunc(times, time.Time.Compare) }

package push

import (
	"context"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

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

// wake starts or queues a visit that no event of the inbox has caused. memory.mu is held.
func (s *Service) wake(st *inboxState, bulk bool) {
	switch {
	case st.queued || !s.memory.holds(st) || s.cfg.Tasks.Context().Err() != nil:
	case !bulk:
		st.queued = true
		s.cfg.Tasks.Go(func() {
			s.cfg.Pressure.Wait(s.cfg.Tasks.Context())
			s.revisit(st)
		})
	case !st.queuedBulk:
		st.queuedBulk = true
		s.lanes.Add(st.key.ID.App, st)
	}
}

// runLane makes an app's visits for large rooms.
func (s *Service) runLane(_ string, waiting []*inboxState) {
	var workers errgroup.Group
	workers.SetLimit(laneWorkers)
	for _, st := range waiting {
		s.cfg.Pressure.Wait(s.cfg.Tasks.Context())
		workers.Go(func() error {
			if delivered := s.revisit(st); delivered != nil {
				select {
				case <-delivered:
				case <-time.After(laneTimeout):
				}
			}
			return nil
		})
	}
	_ = workers.Wait() // they return no error
}

// revisit visits an inbox in memory. The result is inboxState.started.
func (s *Service) revisit(st *inboxState) <-chan struct{} {
	ctx, cancel := context.WithTimeout(s.cfg.Tasks.Context(), cluster.RequestTimeout)
	defer cancel()
	st.visiting <- struct{}{}
	defer func() { <-st.visiting }()
	s.memory.mu.Lock()
	st.queued, st.queuedBulk = false, false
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

package sandbox

import (
	"context"
	"errors"
	"slices"
	"sync"
)

var errQueueFull = errors.New("the queue is full")

// scheduler shares a number of slots among apps. No app can hold all of them. A free slot goes
// to the waiting app that holds the fewest, and among those to the one that has waited longest.
type scheduler struct {
	perApp     int // slots
	maxWaiting int // per app, or 0 for no limit

	mu    sync.Mutex
	free  int
	apps  map[string]*share
	queue []*share // the apps with waiters
}

type share struct {
	app     string
	held    int
	waiters []chan struct{}
}

func newScheduler(slots, perApp, maxWaiting int) *scheduler {
	return &scheduler{perApp: perApp, maxWaiting: maxWaiting, free: slots, apps: map[string]*share{}}
}

// acquire waits for a slot. It fails with errQueueFull or the context's error.
func (s *scheduler) acquire(ctx context.Context, app string) error {
	s.mu.Lock()
	a := s.apps[app]
	if a == nil {
		a = &share{app: app}
		s.apps[app] = a
	}
	switch {
	case s.free > 0 && a.held < s.perApp: // then nobody who could use the slot is waiting
		s.free--
		a.held++
		s.mu.Unlock()
		return nil
	case s.maxWaiting > 0 && len(a.waiters) >= s.maxWaiting:
		s.mu.Unlock()
		return errQueueFull
	}
	turn := s.enqueue(a)
	s.mu.Unlock()
	return s.wait(ctx, a, turn)
}

func (s *scheduler) release(app string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.giveBack(s.apps[app])
}

// yield passes a slot on if others wait, and waits for the next turn. After an error the slot is gone.
func (s *scheduler) yield(ctx context.Context, app string) error {
	s.mu.Lock()
	if len(s.queue) == 0 {
		s.mu.Unlock()
		return nil
	}
	a := s.apps[app]
	turn := s.enqueue(a)
	s.giveBack(a)
	s.mu.Unlock()
	return s.wait(ctx, a, turn)
}

// waiting returns the number of waiters.
func (s *scheduler) waiting() (n int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, a := range s.queue {
		n += len(a.waiters)
	}
	return n
}

func (s *scheduler) enqueue(a *share) chan struct{} {
	if len(a.waiters) == 0 {
		s.queue = append(s.queue, a)
	}
	turn := make(chan struct{})
	a.waiters = append(a.waiters, turn)
	return turn
}

func (s *scheduler) wait(ctx context.Context, a *share, turn chan struct{}) error {
	select {
	case <-turn:
		return nil
	case <-ctx.Done():
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	i := slices.Index(a.waiters, turn)
	if i < 0 { // the turn came meanwhile
		s.giveBack(a)
		return ctx.Err()
	}
	if a.waiters = slices.Delete(a.waiters, i, i+1); len(a.waiters) == 0 {
		s.queue = slices.DeleteFunc(s.queue, func(other *share) bool { return other == a })
	}
	s.forget(a)
	return ctx.Err()
}

// giveBack frees one of an app's slots, and passes it to the next waiter.
func (s *scheduler) giveBack(a *share) {
	a.held--
	best := -1
	for i, other := range s.queue {
		if other.held < s.perApp && (best < 0 || other.held < s.queue[best].held) {
			best = i
		}
	}
	if best < 0 {
		s.free++
	} else {
		next := s.queue[best]
		next.held++
		close(next.waiters[0])
		s.queue = slices.Delete(s.queue, best, best+1)
		if next.waiters = next.waiters[1:]; len(next.waiters) > 0 {
			s.queue = append(s.queue, next)
		}
	}
	s.forget(a)
}

func (s *scheduler) forget(a *share) {
	if a.held == 0 && len(a.waiters) == 0 {
		delete(s.apps, a.app)
	}
}

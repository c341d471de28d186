package peer

import (
	"context"
	"slices"
	"sync"
)

// fairSemaphore is a counting semaphore that serves waiters round-robin by key,
// so that many waiters under one key cannot starve those under another.
type fairSemaphore struct {
	mu      sync.Mutex
	free    int
	order   []string // the keys that have waiters, next first
	waiting map[string][]chan struct{}
}

func newFairSemaphore(n int) *fairSemaphore {
	return &fairSemaphore{free: n, waiting: make(map[string][]chan struct{})}
}

// acquire waits for a slot until ctx ends. On success the caller must release it.
func (s *fairSemaphore) acquire(ctx context.Context, key string) error {
	turn := s.enqueue(key)
	if turn == nil {
		return nil
	}
	select {
	case <-turn:
		return nil
	case <-ctx.Done():
		if !s.dequeue(key, turn) {
			s.release() // the slot was granted just as ctx ended
		}
		return ctx.Err()
	}
}

// enqueue takes a free slot and returns nil, or returns a channel that is closed
// when a slot is granted.
func (s *fairSemaphore) enqueue(key string) chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.free > 0 {
		s.free--
		return nil
	}
	if len(s.waiting[key]) == 0 {
		s.order = append(s.order, key)
	}
	turn := make(chan struct{})
	s.waiting[key] = append(s.waiting[key], turn)
	return turn
}

// dequeue removes a waiter and reports whether it was still waiting.
func (s *fairSemaphore) dequeue(key string, turn chan struct{}) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	i := slices.Index(s.waiting[key], turn)
	if i < 0 {
		return false
	}
	if s.waiting[key] = slices.Delete(s.waiting[key], i, i+1); len(s.waiting[key]) == 0 {
		delete(s.waiting, key)
		s.order = slices.DeleteFunc(s.order, func(x string) bool { return x == key })
	}
	return true
}

func (s *fairSemaphore) release() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.order) == 0 {
		s.free++
		return
	}
	key := s.order[0]
	s.order = s.order[1:]
	close(s.waiting[key][0])
	if s.waiting[key] = s.waiting[key][1:]; len(s.waiting[key]) == 0 {
		delete(s.waiting, key)
	} else {
		s.order = append(s.order, key)
	}
}

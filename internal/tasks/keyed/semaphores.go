// Package keyed limits concurrent work for each key.
package keyed

import (
	"context"
	"sync"
)

// Semaphores holds one semaphore for each key that is in use. The zero value is ready.
type Semaphores struct {
	mu   sync.Mutex
	keys map[string]*semaphore
}

type semaphore struct {
	slots chan struct{}
	users int
}

// Acquire takes one of the size slots of a key.
func (s *Semaphores) Acquire(ctx context.Context, key string, size int) (release func(), _ error) {
	s.mu.Lock()
	if s.keys == nil {
		s.keys = map[string]*semaphore{}
	}
	if s.keys[key] == nil {
		s.keys[key] = &semaphore{slots: make(chan struct{}, size)}
	}
	sem := s.keys[key]
	sem.users++
	s.mu.Unlock()
	leave := func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		if sem.users--; sem.users == 0 {
			delete(s.keys, key)
		}
	}
	select {
	case sem.slots <- struct{}{}:
		return func() { <-sem.slots; leave() }, nil
	case <-ctx.Done():
		leave()
		return nil, ctx.Err()
	}
}

// Users returns how many callers hold or await a slot of a key.
func (s *Semaphores) Users(key string) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	if sem := s.keys[key]; sem != nil {
		return sem.users
	}
	return 0
}

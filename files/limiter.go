package files

import (
	"context"
	"sync"

	"golang.org/x/sync/semaphore"

	"github.com/starling-im/starling/wire"
)

// memoryLimiter limits the buffer memory of concurrent requests, in total and per user, so that one
// user's stalled requests cannot starve the others.
type memoryLimiter struct {
	free *semaphore.Weighted // bytes

	mu     sync.Mutex
	byUser map[string]int64 // reserved bytes
}

func newMemoryLimiter() *memoryLimiter {
	return &memoryLimiter{free: semaphore.NewWeighted(InMemory), byUser: map[string]int64{}}
}

// acquire reserves memory, waiting briefly if none is free. On success the caller must call
// release.
func (p *memoryLimiter) acquire(ctx context.Context, user string, bytes int64) (release func(), err error) {
	if p.add(user, bytes) > InMemory/userShare {
		p.add(user, -bytes)
		return nil, wire.Errorf(wire.CodeOverloaded, "too many concurrent file transfers for this user on this node; retry later").After(busyRetryDelay)
	}
	ctx, cancel := context.WithTimeout(ctx, busyRetryDelay)
	defer cancel()
	if p.free.Acquire(ctx, bytes) != nil {
		p.add(user, -bytes)
		return nil, wire.Errorf(wire.CodeOverloaded, "too many concurrent file transfers on this node; retry later").After(busyRetryDelay)
	}
	return func() { p.free.Release(bytes); p.add(user, -bytes) }, nil
}

func (p *memoryLimiter) add(user string, bytes int64) (has int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.byUser[user] += bytes; p.byUser[user] == 0 {
		delete(p.byUser, user)
		return 0
	}
	return p.byUser[user]
}

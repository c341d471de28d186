package files

import (
	"context"
	"sync"

	"golang.org/x/sync/semaphore"

	"github.com/starling-im/starling/wire"
)

// places bound what requests have in memory at one time: all of them, and those of one user, who must
// not keep the others out by saying nothing.
type places struct {
	free *semaphore.Weighted // bytes

	mu sync.Mutex
	by map[string]int64 // the bytes that users have
}

func newPlaces() *places {
	return &places{free: semaphore.NewWeighted(InMemory), by: map[string]int64{}}
}

// take waits a moment for so many bytes. Who has got them must call leave.
func (p *places) take(ctx context.Context, user string, bytes int64) (leave func(), err error) {
	if p.add(user, bytes) > InMemory/userShare {
		p.add(user, -bytes)
		return nil, wire.Errorf(wire.CodeOverloaded, "too many concurrent file transfers for this user on this node; retry later").After(busyAgain)
	}
	ctx, cancel := context.WithTimeout(ctx, busyAgain)
	defer cancel()
	if p.free.Acquire(ctx, bytes) != nil {
		p.add(user, -bytes)
		return nil, wire.Errorf(wire.CodeOverloaded, "too many concurrent file transfers on this node; retry later").After(busyAgain)
	}
	return func() { p.free.Release(bytes); p.add(user, -bytes) }, nil
}

func (p *places) add(user string, bytes int64) (has int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.by[user] += bytes; p.by[user] == 0 {
		delete(p.by, user)
		return 0
	}
	return p.by[user]
}

package upstream

import (
	"context"
	"sync"

	"github.com/starling-im/starling/wire"
)

// A local replica appends its events to the hub by itself, so such a feed only waits for a reason to
// choose again. A node has about two feeds per user. They therefore wait without goroutines, and
// changes of other nodes and links do not wake them.

// localFeed is a room that a local replica feeds.
type localFeed struct {
	group                      uint32
	relocated                  context.Context
	departed, placementChanged <-chan struct{}
	stillBest                  func() bool
}

var errSourceEnded = wire.Errorf(wire.CodeUnavailable, "the room's event source ended the subscription")

// afterLocalFeed calls ended once, in a goroutine, when ctx ends or the room needs another source.
func (u *Upstream) afterLocalFeed(ctx context.Context, l *localFeed, ended func(error)) {
	review := u.nextReview(l.group) // before the checks, so that no change falls between the two
	switch {
	case isClosed(l.departed):
		u.cfg.Tasks.Go(func() { ended(errSourceEnded) })
	case ctx.Err() != nil, l.relocated.Err() != nil, isClosed(l.placementChanged), !l.stillBest():
		u.cfg.Tasks.Go(func() { ended(nil) })
	default:
		afterFirst(func() { u.afterLocalFeed(ctx, l, ended) }, ctx, l.relocated, review)
	}
}

// nextReview returns a context that ends when the feeds of a local replica must be checked again.
func (u *Upstream) nextReview(group uint32) context.Context {
	u.reviews.mu.Lock()
	defer u.reviews.mu.Unlock()
	if review := u.reviews.groups[group]; review != nil && review.Err() == nil {
		return review
	}
	review, begin := context.WithCancel(context.Background())
	u.reviews.groups[group] = review
	cl := u.cfg.Cluster
	view, directoryChanged, placementChanged, departed := cl.View(), cl.Changed(), cl.PlacementChanged(), u.cfg.Replicas.Departed(group)
	u.cfg.Tasks.Go(func() {
		for review.Err() == nil {
			select {
			case <-view.Next():
				if view = cl.View(); u.cfg.Replicas.Has(group) { // a full disk can pause it
					continue
				}
			case <-directoryChanged:
			case <-placementChanged:
			case <-departed:
			case <-u.cfg.Tasks.Context().Done():
				return
			}
			begin()
		}
	})
	return review
}

// reviews holds the results of nextReview and membersChanged.
type reviews struct {
	mu      sync.Mutex
	groups  map[uint32]context.Context
	members chan struct{}
}

// afterFirst calls fn once, when the first of the contexts ends.
func afterFirst(fn func(), contexts ...context.Context) {
	var mu sync.Mutex
	var stops []func() bool
	fire := func() {
		mu.Lock()
		pending := stops
		stops = nil
		mu.Unlock()
		for _, stop := range pending {
			stop()
		}
		if pending != nil {
			fn()
		}
	}
	mu.Lock()
	defer mu.Unlock()
	for _, ctx := range contexts {
		stops = append(stops, context.AfterFunc(ctx, fire))
	}
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

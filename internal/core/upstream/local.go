package upstream

import (
	"sync"

	"github.com/starling-im/starling/wire"
)

// A local replica appends its events to the hub by itself, so such a feed only waits for a reason to
// choose again. A node has about two feeds per user. They therefore wait without goroutines, and
// changes of other nodes and links do not wake them.

// localFeed is a room that a local replica feeds.
type localFeed struct {
	group                               uint32
	stopped, departed, placementChanged <-chan struct{}
	stillBest                           func() bool
	// ended is called once, in a goroutine, when the feed is stopped or the room needs another source.
	ended func(error)
}

var errSourceEnded = wire.Errorf(wire.CodeUnavailable, "the room's event source ended the subscription")

// checkLocalFeed ends a local feed, or leaves it waiting for wake.
func (u *Upstream) checkLocalFeed(c *choice, l *localFeed) {
	for {
		u.watchGroup(l.group) // before the checks, so that no change falls between the two
		switch {
		case isClosed(l.departed):
			u.cfg.Tasks.Go(func() { l.ended(errSourceEnded) })
			return
		case isClosed(l.stopped), len(c.relocated) > 0, isClosed(l.placementChanged), !l.stillBest():
			u.cfg.Tasks.Go(func() { l.ended(nil) })
			return
		case u.wait(c, l):
			return
		}
	}
}

// wait leaves a feed waiting, unless it was woken during its check.
func (u *Upstream) wait(c *choice, l *localFeed) bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	if c.woken {
		c.woken = false
		return false
	}
	c.waiting = l
	return true
}

// wake has a choice's local feed checked again. u.mu must be held.
func (u *Upstream) wake(c *choice) {
	if c.waiting == nil {
		c.woken = true
		return
	}
	go u.checkLocalFeed(c, c.waiting)
	c.waiting = nil
}

// watchGroup wakes the feeds of a local replica after the next change that can affect them.
func (u *Upstream) watchGroup(group uint32) {
	u.reviews.mu.Lock()
	defer u.reviews.mu.Unlock()
	if u.reviews.groups[group] {
		return
	}
	u.reviews.groups[group] = true
	cl := u.cfg.Cluster
	view, directoryChanged, placementChanged, departed := cl.View(), cl.Changed(), cl.PlacementChanged(), u.cfg.Replicas.Departed(group)
	u.cfg.Tasks.Go(func() {
		for {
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
			u.wakeGroup(group)
			return
		}
	})
}

func (u *Upstream) wakeGroup(group uint32) {
	u.reviews.mu.Lock()
	delete(u.reviews.groups, group)
	u.reviews.mu.Unlock()
	u.mu.Lock()
	defer u.mu.Unlock()
	for _, c := range u.choices {
		if c.group == group {
			u.wake(c)
		}
	}
}

// reviews holds the groups that watchGroup watches, and the result of membersChanged.
type reviews struct {
	mu      sync.Mutex
	groups  map[uint32]bool
	members chan struct{}
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

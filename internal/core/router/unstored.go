package router

import (
	"time"

	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// submitUnstored is Submit for an accepted-level send that cannot use the pending queue. If it fails,
// its client resends it, so the queue must not take the sender's later sends meanwhile.
func (rt *Router) submitUnstored(c room.Command, generation uint64, done Done) {
	key := senderOf(&c)
	rt.countUnstored(key, 1)
	rt.Submit(c, generation, func(ack *wire.Ack, err error) {
		if err == nil {
			rt.countUnstored(key, -1)
			done(ack, nil)
			return
		}
		done(nil, err)
		// The session may have admitted the next send just before it learned of the failure.
		time.AfterFunc(cluster.RetryDelay, func() { rt.countUnstored(key, -1) })
	})
}

func (rt *Router) countUnstored(key roomSender, n int) {
	rt.mu.Lock()
	defer rt.mu.Unlock()
	if rt.unstored[key] += n; rt.unstored[key] == 0 {
		delete(rt.unstored, key)
	}
}

// followsUnstored reports whether an earlier send of submitUnstored may still fail.
func (rt *Router) followsUnstored(c *room.Command) bool {
	rt.mu.Lock()
	defer rt.mu.Unlock()
	return rt.unstored[senderOf(c)] > 0
}

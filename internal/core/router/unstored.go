package router

import (
	"time"

	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/origin"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// unstoredKey identifies the sends that must not be stored ahead of an unstored one.
type unstoredKey struct {
	room   room.ID
	user   string
	origin origin.Origin
}

// unstoredKeyOf groups a user's sends by user, and a backend's by attempt of a session or call,
// whichever users they act as. A new attempt starts again from the first unacknowledged send.
func unstoredKeyOf(c *room.Command) unstoredKey {
	if p, ok := origin.Peer(c.Caller).(*relay.Peer); ok && p.ActAs {
		return unstoredKey{room: c.ID, origin: origin.Of(c.Caller)}
	}
	return unstoredKey{room: c.ID, user: c.User}
}

// submitUnstored is Submit for an accepted-level send that cannot use the pending queue. If it fails,
// its client resends it, so the queue must not take the sender's later sends meanwhile.
func (rt *Router) submitUnstored(c room.Command, generation uint64, done Done) {
	key := unstoredKeyOf(&c)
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

func (rt *Router) countUnstored(key unstoredKey, n int) {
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
	return rt.unstored[unstoredKeyOf(c)] > 0
}

package relay

import (
	"context"
	"time"

	"github.com/starling-im/starling/wire"
)

// limitedRecheckInterval is how often the access of a limited node is checked without an event. It
// depends on the homes of the room's members, which change elsewhere.
const limitedRecheckInterval = 10 * time.Second

// keepChecking ends a limited node's subscription once its access is no longer as it was.
func (s *Session) keepChecking(c *cursor, was Entry) {
	if !c.limited {
		return
	}
	time.AfterFunc(limitedRecheckInterval, func() {
		s.mu.Lock()
		ended := c.ended
		s.mu.Unlock()
		if ended {
			return
		}
		ctx, cancel := context.WithTimeout(s.ctx, requestTimeout)
		defer cancel()
		if now, err := s.cfg.Backend.Admit(ctx, s.cfg.Peer, c.topic.id); err == nil && now.Barred == was.Barred && now.First == was.First {
			s.keepChecking(c, was)
		} else {
			s.fail(c, c.finalError(nil))
		}
	})
}

// concernsLimited reports whether a change may affect a limited node, for which any user may be the last.
func (r *accessChange) concernsLimited(c *cursor) bool {
	if !r.everyone && r.kind == wire.Kind_KIND_JOIN {
		return c.denied || c.first > 0
	}
	return r.everyone || !c.public
}

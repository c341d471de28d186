package relay

import "github.com/starling-im/starling/wire"

// watch sends the room's pending sends to a client's subscription, if wanted.
func (s *Session) watch(c *cursor, wanted bool) {
	if !wanted || s.cfg.Peer.Node != "" {
		return
	}
	s.onEnd(c, s.cfg.Backend.Watch(c.topic.id, func(p *wire.Pending) { s.pending(c.follow, pendingFor(p, c.first)) }))
}

// onEnd calls stop when a subscription ends, or now if it has ended.
func (s *Session) onEnd(c *cursor, stop func()) {
	s.mu.Lock()
	ended := c.ended
	if earlier := c.unwatch; !ended && earlier != nil {
		c.unwatch = func() { earlier(); stop() }
	} else if !ended {
		c.unwatch = stop
	}
	s.mu.Unlock()
	if ended {
		stop()
	}
}

// maxPendingBacklog is the unsent bytes above which a client is not notified of new pending sends.
// It is always notified when one ends.
const maxPendingBacklog = 64 << 10

func (s *Session) pending(follow uint64, p *wire.Pending) {
	frame := func(updates, ended []*wire.Event) *wire.Frame {
		return &wire.Frame{Body: &wire.Frame_Pending{Pending: &wire.Pending{Follow: follow, Events: updates, Ended: ended}}}
	}
	if len(p.Events) > 0 && !s.offer(s.encode(frame(p.Events, nil)), maxPendingBacklog) && len(p.Ended) == 0 {
		return
	}
	if len(p.Ended) > 0 {
		s.reply(frame(nil, p.Ended))
	}
}

package relay

import (
	"strings"
	"time"

	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// cutOffPollInterval is how often a subscription without its room checks whether the cut has ended.
const cutOffPollInterval = time.Second

// startPendingOnly starts a subscription that has failed with err, if it asks for the pending sends of
// a direct conversation that is cut off. The ID of such a room says who may read it. The response
// confirms only the client's own position, and a retryable error ends the subscription after the cut.
func (s *Session) startPendingOnly(c *cursor, f *wire.Follow, err error) bool {
	if !f.Pending || f.FromHead || c.topic == nil || s.cfg.CutOff == nil || s.cfg.Peer.Node != "" || !wire.AsError(err).Retryable {
		return false
	}
	id := c.topic.id
	if _, party := room.Private(id.Room, s.cfg.Peer.User); !party || strings.HasPrefix(id.Room, room.InboxID("")) || !s.cfg.CutOff(id) {
		return false
	}
	s.reply(&wire.Frame{Id: c.follow, Body: &wire.Frame_Followed{Followed: &wire.Followed{Recovered: true, HeadSeq: f.AfterSeq}}})
	s.watch(c, true)
	s.endAfterCut(c)
	return true
}

func (s *Session) endAfterCut(c *cursor) {
	time.AfterFunc(cutOffPollInterval, func() {
		s.mu.Lock()
		ended := c.ended || s.subs == nil
		s.mu.Unlock()
		switch {
		case ended:
		case s.cfg.CutOff(c.topic.id):
			s.endAfterCut(c)
		case s.finish(c):
			s.replyError(c.follow, wire.Errorf(wire.CodeUnavailable, "room %q is reachable again: subscribe again", c.topic.id.Room))
		}
	})
}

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

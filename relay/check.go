package relay

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/starling-im/starling/wire"
)

// lockedAtOnce is with how many topics at most Hub.Check compares them with what is counted of
// them: it stops all deliveries for that. Of more topics it only takes the list.
const lockedAtOnce = 4096

// Check returns what does not fit together in the topics, in what is to be sent of them, and
// in the sessions that wait for events.
func (h *Hub) Check() error {
	topics, err := h.checkCounts()
	waiting := map[*Session]bool{}
	for _, t := range topics {
		if err == nil {
			err = t.checkWith(waiting)
		}
	}
	for s := range waiting {
		if err == nil {
			err = s.check()
		}
	}
	return errors.Join(err, h.pump.check())
}

// checkCounts compares what the hub has counted with its topics, and returns these.
func (h *Hub) checkCounts() ([]*topic, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	topics := slices.Collect(maps.Values(h.topics))
	if len(topics) > lockedAtOnce {
		return topics, nil
	}
	refs, by := 0, map[string]int{}
	for _, t := range topics {
		refs += t.refs
		by[t.id.App]++
		if t.refs < 1 || t.clients < 0 || t.clients > t.refs {
			return topics, fmt.Errorf("room %q of app %s has invalid subscription counts: %d in total, %d from clients", t.id.Room, t.id.App, t.refs, t.clients)
		}
	}
	if err := h.apps.check(); err != nil {
		return topics, fmt.Errorf("counters of subscribed rooms: %w", err)
	}
	if !maps.Equal(by, h.apps.by) {
		return topics, fmt.Errorf("the subscribed rooms per app are %v, but the counters are %v", by, h.apps.by)
	}
	if refs != h.followers {
		return topics, fmt.Errorf("the rooms have %d subscriptions, but the counter is %d", refs, h.followers)
	}
	bytes := int64(0)
	for _, t := range topics {
		t.mu.Lock()
		defer t.mu.Unlock()
		bytes += int64(t.bytes)
	}
	if all := h.bytes.Load(); all != bytes {
		return topics, fmt.Errorf("the event caches use %d bytes, but the byte counter is %d", bytes, all)
	}
	return topics, nil
}

// check: the sum is right, and nothing is held that nobody has.
func (a *apps) check() error {
	sum := 0
	for app, n := range a.by {
		if sum += n; n <= 0 {
			return fmt.Errorf("app %q has the invalid count %d: must be positive", app, n)
		}
	}
	if sum != a.held {
		return fmt.Errorf("the counters of the apps add up to %d, but the total counter is %d", sum, a.held)
	}
	return nil
}

// checkWith checks a topic, and notes the sessions that wait in it.
func (t *topic) checkWith(sessions map[*Session]bool) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, c := range t.waiting {
		sessions[c.session] = true
	}
	if err := t.check(); err != nil {
		return fmt.Errorf("room %q of %s: %w", t.id.Room, t.id.App, err)
	}
	return nil
}

// check: the tail has no gap and is counted, and who waits has read it all. t is locked.
func (t *topic) check() error {
	bytes, next := 0, uint64(0)
	for i, b := range t.blocks {
		if i > 0 && b.first != next {
			return fmt.Errorf("a block of the event cache starts at seq %d, expected seq %d", b.first, next)
		}
		if n := len(b.ends); n == 0 || int(b.ends[n-1]) != len(b.run) {
			return fmt.Errorf("the event cache block at seq %d has %d events, which do not match its size of %d bytes", b.first, n, len(b.run))
		}
		bytes += b.bytes()
		next = b.next()
	}
	if bytes != t.bytes || len(t.blocks) > 0 && next != t.next {
		return fmt.Errorf("the event cache (%d bytes, next seq %d) does not match its counters (%d bytes, next seq %d)", bytes, next, t.bytes, t.next)
	}
	for _, c := range t.waiting {
		switch {
		case c.topic != t || c.gone || c.session.late.session.Load() == nil:
			return fmt.Errorf("a subscription of an ended session is still waiting after seq %d", c.after)
		case !t.drained(c.position):
			return fmt.Errorf("a subscription is waiting after seq %d, but the next seq is %d", c.after, t.next)
		}
	}
	return nil
}

// checkNewest: the newest block has the events that it says. t is locked.
func (t *topic) checkNewest() error {
	b := t.blocks[len(t.blocks)-1]
	for i, e := range wire.SplitRun(b.run) {
		if seq := wire.EventSeq(e); seq != b.first+uint64(i) {
			return fmt.Errorf("the event cache has seq %d, expected seq %d", seq, b.first+uint64(i))
		}
	}
	return t.check()
}

// check: somebody works while there is something to do.
func (p *pump) check() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	apps := p.turns.len()
	if p.busy < 0 || p.busy > p.workers || p.busy == 0 && apps > 0 {
		return fmt.Errorf("invalid delivery worker count: %d of %d workers are running while %d apps have events to send", p.busy, p.workers, apps)
	}
	for _, rooms := range p.turns.all[p.turns.first:] {
		if rooms.len() == 0 {
			return errors.New("an app is scheduled but has no room with events to send")
		}
		for _, t := range rooms.all[rooms.first:] {
			if len(t.jobs) == 0 {
				return errors.New("a room is scheduled but has no events to send")
			}
		}
	}
	return nil
}

// check: the session keeps its limits, and rests only if there is nothing to send.
func (s *Session) check() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.checkCounts(); err != nil {
		return fmt.Errorf("a session of %s%s %s: %w", s.cfg.Peer.Node, s.cfg.Peer.App, s.cfg.Peer.User, err)
	}
	return nil
}

// checkCounts is check without a lock, and without a name for whom it speaks of.
func (s *Session) checkCounts() error {
	l, strict := &s.cfg.Limits, 0
	for _, n := range s.sends.strict {
		strict += n
	}
	switch {
	case len(s.follows) > l.Follows:
		return fmt.Errorf("the session has %d subscriptions, the limit is %d", len(s.follows), l.Follows)
	case s.asking < 0 || s.asking > l.Asks:
		return fmt.Errorf("the session has %d requests in progress, the limit is %d", s.asking, l.Asks)
	case s.sends.open < strict || s.sends.open > s.sends.max:
		return fmt.Errorf("the session has invalid send counts: %d in progress, %d waiting for a commit, and the limit is %d", s.sends.open, strict, s.sends.max)
	case s.follows != nil && s.writing == resting && s.next < len(s.ready):
		return fmt.Errorf("%d subscriptions have events to send, but no writer is running", len(s.ready)-s.next)
	case s.fetching == nil && (s.fetched != nil || len(s.behind) > 0):
		return fmt.Errorf("%d subscriptions are waiting for history, but no reader is running", len(s.behind))
	}
	for id, c := range s.follows {
		if c.follow != id || c.ended {
			return fmt.Errorf("subscription %d is still registered, but has ended or has another ID", id)
		}
	}
	return nil
}

// Check returns what does not fit together in the counts of sends.
func (a *Admission) Check() error {
	a.mu.Lock()
	defer a.mu.Unlock()
	if err := a.open.check(); err != nil {
		return fmt.Errorf("counters of sends in progress: %w", err)
	}
	if a.open.held > a.open.max || len(a.young) > limitedRooms || len(a.old) > limitedRooms {
		return fmt.Errorf("a limit is exceeded: %d sends are in progress, and the rate limiter tracks %d recent and %d older rooms", a.open.held, len(a.young), len(a.old))
	}
	return nil
}

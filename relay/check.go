package relay

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/starling-im/starling/wire"
)

// maxLockedTopics is the most topics for which Hub.Check verifies the hub's counters. That locks
// all topics at once and so stops all deliveries.
const maxLockedTopics = 4096

// Check verifies the internal invariants of the hub's rooms, its delivery queue and the sessions
// that wait for events. It returns an error that describes a violation, or nil.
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

// checkCounts verifies the hub's counters against its topics, and returns the topics.
func (h *Hub) checkCounts() ([]*topic, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	topics := slices.Collect(maps.Values(h.topics))
	if len(topics) > maxLockedTopics {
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
	if refs != h.subscribers {
		return topics, fmt.Errorf("the rooms have %d subscriptions, but the counter is %d", refs, h.subscribers)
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

// check verifies that the per-app counts are positive and add up to the total.
func (a *appBudget) check() error {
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

// checkWith checks the topic and adds its waiting sessions to the set.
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

// check verifies that the tail has no gap and matches its counters, and that all waiting cursors
// are up to date. t.mu must be held.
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

// checkNewest is like check, but also verifies the seqs in the newest block. t.mu must be held.
func (t *topic) checkNewest() error {
	b := t.blocks[len(t.blocks)-1]
	for i, e := range wire.SplitRun(b.run) {
		if seq := wire.EventSeq(e); seq != b.first+uint64(i) {
			return fmt.Errorf("the event cache has seq %d, expected seq %d", seq, b.first+uint64(i))
		}
	}
	return t.check()
}

// check verifies that a worker runs whenever jobs are queued.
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

// check verifies that the session is within its limits, and idle only if it has nothing to send.
func (s *Session) check() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.checkCounts(); err != nil {
		return fmt.Errorf("a session of %s%s %s: %w", s.cfg.Peer.Node, s.cfg.Peer.App, s.cfg.Peer.User, err)
	}
	return nil
}

// checkCounts implements check. s.mu must be held.
func (s *Session) checkCounts() error {
	l, strict := &s.cfg.Limits, 0
	for _, n := range s.sends.strict {
		strict += n
	}
	switch {
	case len(s.subs) > l.Follows:
		return fmt.Errorf("the session has %d subscriptions, the limit is %d", len(s.subs), l.Follows)
	case s.requests < 0 || s.requests > l.Asks:
		return fmt.Errorf("the session has %d requests in progress, the limit is %d", s.requests, l.Asks)
	case s.sends.open < strict || s.sends.open > s.sends.max:
		return fmt.Errorf("the session has invalid send counts: %d in progress, %d waiting for a commit, and the limit is %d", s.sends.open, strict, s.sends.max)
	case s.subs != nil && s.writing == writeIdle && s.next < len(s.ready):
		return fmt.Errorf("%d subscriptions have events to send, but no writer is running", len(s.ready)-s.next)
	case s.fetching == nil && (s.fetched != nil || len(s.behind) > 0):
		return fmt.Errorf("%d subscriptions are waiting for history, but no reader is running", len(s.behind))
	}
	for id, c := range s.subs {
		if c.follow != id || c.ended {
			return fmt.Errorf("subscription %d is still registered, but has ended or has another ID", id)
		}
	}
	return nil
}

// Check returns an error if the internal send counters are inconsistent or exceed their limits.
func (a *Admission) Check() error {
	a.mu.Lock()
	defer a.mu.Unlock()
	if err := a.open.check(); err != nil {
		return fmt.Errorf("counters of sends in progress: %w", err)
	}
	if a.open.held > a.open.max || len(a.young) > maxRateLimitedRooms || len(a.old) > maxRateLimitedRooms {
		return fmt.Errorf("a limit is exceeded: %d sends are in progress, and the rate limiter tracks %d recent and %d older rooms", a.open.held, len(a.young), len(a.old))
	}
	return nil
}

package relay

import (
	"fmt"
)

// Check verifies the internal invariants of the node's signal state. It returns an error that
// describes the first violation, or nil.
func (x *Signals) Check() error {
	x.mu.Lock()
	defer x.mu.Unlock()
	if err := x.apps.check(); err != nil {
		return fmt.Errorf("signals: %w", err)
	}
	if len(x.all) != x.apps.held || len(x.due) != len(x.all) {
		return fmt.Errorf("signals: %d rooms and users are tracked, but the counter is %d and the timer queue has %d", len(x.all), x.apps.held, len(x.due))
	}
	bytes := 0
	for i, g := range x.due {
		if x.all[g.about] != g || g.index != i || i > 0 && x.due.Less(i, (i-1)/2) {
			return fmt.Errorf("signals of %+v are at the wrong position in the timer queue", g.about)
		}
		if err := g.check(); err != nil {
			return fmt.Errorf("signals of %+v: %w", g.about, err)
		}
		if bytes += g.state.batch.bytes; g.broadcast != nil {
			bytes += g.broadcast.bytes
		}
	}
	if err := x.liveBytes.check(); err != nil {
		return fmt.Errorf("live message bytes: %w", err)
	}
	if bytes != x.liveBytes.held {
		return fmt.Errorf("live messages use %d bytes, but the byte counter is %d", bytes, x.liveBytes.held)
	}
	return nil
}

// check verifies the listener counts and the limits on ephemeral messages.
func (g *subjectState) check() error {
	if len(g.audience) != len(g.listeners) {
		return fmt.Errorf("the subscriber list has %d entries, but the subscriber index has %d", len(g.audience), len(g.listeners))
	}
	for i, l := range g.audience {
		if l.index != i {
			return fmt.Errorf("the subscriber at position %d records the position %d", i, l.index)
		}
	}
	subs := 0
	for user, n := range g.state.users {
		if subs += n; n <= 0 {
			return fmt.Errorf("user %q has the invalid subscription count %d: must be positive", user, n)
		}
	}
	if g.about.Room != "" && (subs != len(g.listeners) || g.state.sessions != subs) {
		return fmt.Errorf("the room has %d subscribers, but the counters of its users add up to %d and its total counter is %d", len(g.listeners), subs, g.state.sessions)
	}
	if g.state.away < 0 || g.state.sessions < g.state.away || len(g.state.typers) > maxTypers || len(g.state.shares) > maxSignalNodes+1 {
		return fmt.Errorf("invalid presence counts: %d subscriptions, %d away, %d typing, reported by %d nodes", g.state.sessions, g.state.away, len(g.state.typers), len(g.state.shares))
	}
	return g.state.batch.check()
}

// check verifies the batch's counters and size limits.
func (t *liveBatch) check() error {
	bytes, by := 0, map[*liveSource]int{}
	for _, l := range t.messages {
		bytes += l.size()
		by[l.source] += l.textCount()
	}
	if bytes != t.bytes || bytes > maxBatchBytes || len(t.messages) > maxBatchMessages {
		return fmt.Errorf("%d live messages use %d bytes, but the byte counter is %d", len(t.messages), bytes, t.bytes)
	}
	for node, is := range t.nodes {
		if is.texts != by[is] || is.after > is.upto {
			return fmt.Errorf("node %s has %d live messages, but its counter is %d", node, by[is], is.texts)
		}
	}
	return nil
}

package relay

import (
	"fmt"
)

// Check returns what does not fit together in the signals of the node.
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
		if bytes += g.crowd.talk.bytes; g.telling != nil {
			bytes += g.telling.bytes
		}
	}
	if err := x.talking.check(); err != nil {
		return fmt.Errorf("live message bytes: %w", err)
	}
	if bytes != x.talking.held {
		return fmt.Errorf("live messages use %d bytes, but the byte counter is %d", bytes, x.talking.held)
	}
	return nil
}

// check: who listens is counted, and what was said live is within its bounds.
func (g *gathering) check() error {
	if len(g.audience) != len(g.listeners) {
		return fmt.Errorf("the subscriber list has %d entries, but the subscriber index has %d", len(g.audience), len(g.listeners))
	}
	for i, l := range g.audience {
		if l.index != i {
			return fmt.Errorf("the subscriber at position %d records the position %d", i, l.index)
		}
	}
	people := 0
	for user, n := range g.crowd.people {
		if people += n; n <= 0 {
			return fmt.Errorf("user %q has the invalid subscription count %d: must be positive", user, n)
		}
	}
	if g.about.Room != "" && (people != len(g.listeners) || g.crowd.follows != people) {
		return fmt.Errorf("the room has %d subscribers, but the counters of its users add up to %d and its total counter is %d", len(g.listeners), people, g.crowd.follows)
	}
	if g.crowd.away < 0 || g.crowd.follows < g.crowd.away || len(g.crowd.typers) > crowdTypers || len(g.crowd.shares) > crowdNodes+1 {
		return fmt.Errorf("invalid presence counts: %d subscriptions, %d away, %d typing, reported by %d nodes", g.crowd.follows, g.crowd.away, len(g.crowd.typers), len(g.crowd.shares))
	}
	return g.crowd.talk.check()
}

// check: the lines are counted, and have a place.
func (t *talk) check() error {
	bytes, by := 0, map[*talker]int{}
	for _, l := range t.lines {
		bytes += l.size()
		by[l.by] += l.says()
	}
	if bytes != t.bytes || bytes > talkBytes || len(t.lines) > talkLines {
		return fmt.Errorf("%d live messages use %d bytes, but the byte counter is %d", len(t.lines), bytes, t.bytes)
	}
	for node, is := range t.nodes {
		if is.lines != by[is] || is.after > is.upto {
			return fmt.Errorf("node %s has %d live messages, but its counter is %d", node, by[is], is.lines)
		}
	}
	return nil
}

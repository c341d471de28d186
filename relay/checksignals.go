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
		return fmt.Errorf("signals: of %d subjects %d are counted, and %d have their time", len(x.all), x.apps.held, len(x.due))
	}
	bytes := 0
	for i, g := range x.due {
		if x.all[g.about] != g || g.index != i || i > 0 && x.due.Less(i, (i-1)/2) {
			return fmt.Errorf("signals of %+v are not where their time is", g.about)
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
		return fmt.Errorf("live messages take %d bytes, but %d are counted", bytes, x.talking.held)
	}
	return nil
}

// check: who listens is counted, and what was said live is within its bounds.
func (g *gathering) check() error {
	if len(g.audience) != len(g.listeners) {
		return fmt.Errorf("the audience has %d entries, but there are %d listeners", len(g.audience), len(g.listeners))
	}
	for i, l := range g.audience {
		if l.index != i {
			return fmt.Errorf("the listener %d is held to be the listener %d", i, l.index)
		}
	}
	people := 0
	for user, n := range g.crowd.people {
		if people += n; n <= 0 {
			return fmt.Errorf("%q listens %d times", user, n)
		}
	}
	if g.about.Room != "" && (people != len(g.listeners) || g.crowd.follows != people) {
		return fmt.Errorf("%d listen, who are %d people with %d follows", len(g.listeners), people, g.crowd.follows)
	}
	if g.crowd.away < 0 || g.crowd.follows < g.crowd.away || len(g.crowd.typers) > crowdTypers || len(g.crowd.shares) > crowdNodes+1 {
		return fmt.Errorf("%d are there, %d away, %d type, and %d nodes have said so", g.crowd.follows, g.crowd.away, len(g.crowd.typers), len(g.crowd.shares))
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
		return fmt.Errorf("%d live messages take %d bytes, but %d are counted", len(t.lines), bytes, t.bytes)
	}
	for node, is := range t.nodes {
		if is.lines != by[is] || is.after > is.upto {
			return fmt.Errorf("of %s there are %d lines, and %d are counted", node, by[is], is.lines)
		}
	}
	return nil
}

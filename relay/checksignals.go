package relay

import (
	"errors"
	"fmt"
)

// Check verifies the internal invariants of the node's signal state. It returns an error that
// describes the first violation, or nil.
func (x *Signals) Check() error {
	x.mu.Lock()
	defer x.mu.Unlock()
	if err := x.checkBudgets(); err != nil {
		return fmt.Errorf("signals: %w", err)
	}
	if len(x.due) != len(x.all) || len(x.dormant.ring) != len(x.dormant.by) {
		return fmt.Errorf("signals: %d subjects are active and %d dormant, but the timer queue has %d and the sweep %d", len(x.all), len(x.dormant.by), len(x.due), len(x.dormant.ring))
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

// checkBudgets verifies that the budgets count exactly the subjects and their listeners.
func (x *Signals) checkBudgets() error {
	used := map[*signalBudget]int{&x.rooms: 0, &x.users: 0}
	count := func(about Subject, listeners int) {
		b := x.budgetOf(about)
		used[b] += b.subjectBytes + listeners*b.listenerBytes
	}
	for about, g := range x.all {
		count(about, len(g.audience))
	}
	for i, d := range x.dormant.ring {
		if count(d.about, len(d.watchers)); int(d.index) != i || x.all[d.about] != nil {
			return fmt.Errorf("the dormant user %+v is active, or at the wrong position", d.about)
		}
	}
	for b, bytes := range used {
		if bytes != b.held {
			return fmt.Errorf("the subjects of a budget use %d bytes, but its counter is %d", bytes, b.held)
		}
	}
	return errors.Join(x.rooms.check(), x.users.check())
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
	for user, u := range g.state.users.byName {
		n := int(u.subscriptions)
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

package relay

import "time"

// listen adds a listener, which in a room also counts as an occupant. It returns false if there is
// no capacity. Each node reports its own occupants, so those of a dead node count until its state expires.
func (x *Signals) listen(about Subject, to listenerKey) bool {
	_, ok := x.addListener(about, to)
	return ok
}

// addListener is listen. It also returns the subject as the node keeps it, so that callers can share its strings.
func (x *Signals) addListener(about Subject, to listenerKey) (Subject, bool) {
	x.mu.Lock()
	defer x.mu.Unlock()
	budget, user := x.budgetOf(about), holder{about.App, to.session.cfg.Peer.User}
	if d := x.dormant.by[about]; d != nil && budget.admitsListener(user, false) && d.addWatcher(to.session) {
		budget.addListeners(user, 1)
		x.stats.Signals++
		return d.about, true
	}
	g := x.find(about)
	if g != nil && g.listeners[to] != nil {
		return g.about, true
	}
	if hasCost := g == nil || budget.listenerBytes > 0; hasCost && !budget.admitsListener(user, about.Room != "") {
		x.drop(about.class(), dropFull)
		return about, false
	}
	g = x.getOrCreate(about, about.class(), true) // admitsListener has checked the capacity
	budget.addListeners(user, 1)
	g.addListener(&listener{to: to, liveBase: g.state.batch.flushedTotal})
	g.dirty = true
	if about.Room != "" {
		g.state.join(user.name)
	}
	x.wake(g, 0)
	return g.about, true
}

func (g *subjectState) addListener(l *listener) {
	l.since, l.watcher = g.broadcasts, newWatcher(g.about, l.to.session)
	g.listeners[l.to] = l
	g.audience.add(l)
}

// unlisten removes a listener. Nothing is delivered to it after unlisten returns.
func (x *Signals) unlisten(about Subject, to listenerKey) {
	if l := x.removeListener(about, to); l != nil {
		l.leave() // outside x.mu, because it may wait for a delivery
	}
}

func (x *Signals) removeListener(about Subject, to listenerKey) *listener {
	x.mu.Lock()
	defer x.mu.Unlock()
	user := holder{about.App, to.session.cfg.Peer.User}
	if d := x.dormant.by[about]; d != nil && d.removeWatcher(to.session) {
		x.users.addListeners(user, -1)
		return nil
	}
	g := x.find(about)
	if g == nil || g.listeners[to] == nil {
		return nil
	}
	l := g.listeners[to]
	delete(g.listeners, to)
	g.audience.remove(l)
	x.budgetOf(about).addListeners(user, -1)
	if about.Room != "" {
		g.state.leave(user.name)
	}
	x.wake(g, 0)
	return l
}

const (
	// Each listener of a room on this node lengthens the pause between two updates, so that a room's updates
	// cost the node the same at any size, up to a longest pause. Ephemeral messages do not wait.
	countPausePerListener, maxCountPause   = 4 * time.Millisecond, 30 * time.Second
	typingPausePerListener, maxTypingPause = 500 * time.Microsecond, 3 * time.Second
)

// pauseBefore returns how long the listeners keep their view before they get v.
func (g *subjectState) pauseBefore(v view) time.Duration {
	listeners := time.Duration(len(g.audience))
	switch {
	case g.about.User != "":
		return 0
	case v.sameTyping(g.view):
		return min(listeners*countPausePerListener, maxCountPause)
	}
	return min(listeners*typingPausePerListener, maxTypingPause)
}

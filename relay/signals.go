package relay

import (
	"container/heap"
	"context"
	"maps"
	"sync"
	"time"

	"github.com/starling-im/starling/wire"
)

const (
	// maxSubjects limits the rooms and users with signal state on a node. Apps get fair shares.
	maxSubjects = 64 << 10
	// maxLiveBytes limits the buffered ephemeral messages of all rooms. Apps get fair shares.
	maxLiveBytes = 32 << 20
	// A client with more than maxSignalBacklog unsent bytes, or a node with more than
	// maxAggregateBacklog, skips an update. Half of these limits apply to typing and presence.
	maxSignalBacklog    = 16 << 10
	maxAggregateBacklog = 256 << 10
	// renewalDelay is how long unchanged states wait, so that they are forwarded together.
	renewalDelay = time.Second
)

// A Subject identifies the room or the user that signals refer to. Either Room or User is set.
type Subject struct{ App, Room, User string }

// subjectOf is the subject of an aggregate.
func subjectOf(a *wire.Aggregate) Subject {
	return Subject{App: a.GetApp(), Room: a.GetRoom(), User: a.GetUser()}
}

// class returns the signal class that applies to listening to s.
func (s Subject) class() class {
	if s.User != "" {
		return classPresence
	}
	return classOccupancy
}

// Signals distributes transient state that bypasses the room log: typing, subscriber counts,
// presence and ephemeral messages. For each room or user, it sends at most one frame per
// neighboring node and one per subscription every wire.AggregateEvery. It is safe for concurrent
// use.
type Signals struct {
	cfg        SignalsConfig
	woken      chan struct{}
	tieBreaker func(round uint64, user string) uint64
	began      time.Time

	mu           sync.Mutex
	all          map[Subject]*subjectState
	apps         appBudget // subjects per app
	due          schedule
	liveBytes    appBudget // buffered ephemeral bytes per app
	broadcasters broadcastPool
	lookups      inboxLookups
	checks       checks
	stats        SignalStats
}

// SignalStats counts the signals sent and dropped since the node started.
type SignalStats struct {
	Aggregates uint64 // frames sent to nodes
	Signals    uint64 // frames sent to clients
	Datagrams  uint64 // the part of Signals that was sent as datagrams
	// Dropped counts dropped incoming signals, outgoing frames and ephemeral messages.
	Dropped map[Drop]uint64
}

// A subjectState is this node's signal state for one room or user.
type subjectState struct {
	about       Subject
	since       time.Time
	state       *presenceState
	parent      string
	sentVersion uint64 // version of state that the parent has
	sentAt      time.Time
	children    map[string]*child // by node name
	listeners   map[listenerKey]*listener
	audience    audience // the values of listeners
	view        view     // the latest view for listeners
	edition     uint64
	viewAt      time.Time
	dirty       bool       // some listener has not received view
	broadcast   *broadcast // in progress, or nil
	broadcasts  uint64
	seen        *wire.Seen // the user's presence record; nil if unknown
	lookupAt    time.Time  // when the root last read that record
	lookingUp   bool       // a read is queued or in progress
	policy      uint64     // counts the changes to who may see the user
	checking    bool       // the user's watchers are queued for a check, or in one
	over        bool       // idle at the last flush
	gone        bool       // idle at two consecutive flushes
	lagging     bool       // some receiver missed the latest update
	flushed     time.Time  // time of the last flush
	at          time.Time  // when to flush
	index       int        // in the schedule
}

type child struct {
	session     *Session
	sentVersion uint64
	seen        *wire.Seen // as last sent
	receivedAt  time.Time
}

// NewSignals returns an empty Signals. Call Run to start delivery.
func NewSignals(cfg SignalsConfig) *Signals {
	if cfg.Sent == nil {
		cfg.Sent = func(string, Subject) {}
	}
	return &Signals{
		cfg: cfg, woken: make(chan struct{}, 1), tieBreaker: newTieBreaker(), began: time.Now(), all: map[Subject]*subjectState{},
		apps: newAppBudget(maxSubjects), liveBytes: newAppBudget(maxLiveBytes), broadcasters: newBroadcastPool(), stats: SignalStats{Dropped: newDropCounts()},
	}
}

// Stats returns a snapshot of the signal counters.
func (x *Signals) Stats() SignalStats {
	x.mu.Lock()
	defer x.mu.Unlock()
	is := x.stats
	is.Dropped = maps.Clone(is.Dropped)
	return is
}

// Run sends signal updates to clients and other nodes until ctx ends.
func (x *Signals) Run(ctx context.Context) {
	defer x.lookups.running.Wait()
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		select {
		case <-timer.C:
		case <-x.woken:
		case <-ctx.Done():
			return
		}
		if wait, ok := x.flushDue(time.Now()); ok {
			timer.Reset(wait)
		}
	}
}

// flushDue flushes the subjects that are due, and returns the wait until the next one, if any.
func (x *Signals) flushDue(now time.Time) (time.Duration, bool) {
	x.mu.Lock()
	defer x.mu.Unlock()
	for len(x.due) > 0 {
		g := x.due[0]
		if g.at.After(now) {
			return g.at.Sub(now), true
		}
		if g.broadcast != nil { // one broadcast at a time; finishBatch reschedules the flush
			g.at = never
			heap.Fix(&x.due, 0)
			continue
		}
		x.flush(g, now)
		if next := g.next(now); next.IsZero() {
			heap.Pop(&x.due)
			delete(x.all, g.about)
			x.apps.release(g.about.App)
		} else {
			g.at = next
			heap.Fix(&x.due, 0)
		}
	}
	return 0, false
}

// getOrCreate returns a subject's state, creating it if needed. It returns nil if the node or the
// app has too many subjects for a signal of this class.
func (x *Signals) getOrCreate(about Subject, is class) *subjectState {
	g := x.all[about]
	if g != nil {
		return g
	}
	early := is.lowPriority() && x.apps.held >= x.apps.max-x.apps.max/8
	if early || x.apps.full() || x.apps.over(about.App) {
		x.drop(is, dropFull)
		return nil
	}
	x.apps.take(about.App)
	l := roomLease
	if about.User != "" {
		l = userLease
	}
	g = &subjectState{
		about: about, since: time.Now(), state: newPresenceState(x.cfg.Self, l, x.tieBreaker),
		children: map[string]*child{}, listeners: map[listenerKey]*listener{}, at: never,
	}
	if about.User != "" && x.cfg.Seen == nil {
		g.seen = new(wire.Seen)
	}
	x.all[about] = g
	heap.Push(&x.due, g)
	return g
}

// never is a time in the far future.
var never = time.Unix(1<<40, 0)

// wake schedules a flush after a delay, but at least wire.AggregateEvery after the last flush.
func (x *Signals) wake(g *subjectState, after time.Duration) {
	at := time.Now().Add(after)
	if turn := g.flushed.Add(wire.AggregateEvery); at.Before(turn) {
		at = turn
	}
	if !at.Before(g.at) {
		return
	}
	g.at = at
	heap.Fix(&x.due, g.index)
	if g.index == 0 {
		select {
		case x.woken <- struct{}{}:
		default:
		}
	}
}

// drop counts a dropped signal. x.mu must be held.
func (x *Signals) drop(is class, reason string) { x.stats.Dropped[is.drop(reason)]++ }

// limited counts a signal of a session that sends too many.
func (x *Signals) limited(is class) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.drop(is, dropRate)
}

// limit is how many subjects there can be.
func (x *Signals) limit() int {
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.apps.max
}

// typing records that a local user started or stopped typing.
func (x *Signals) typing(about Subject, user string, on bool) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if !on && x.all[about] == nil {
		return
	}
	g := x.getOrCreate(about, classTyping)
	if g == nil {
		return
	}
	_, was := g.state.typers[user]
	if !g.state.typing(user, on, time.Now()) {
		x.drop(classTyping, dropFull)
		return
	}
	if was != on {
		x.wake(g, 0)
	}
}

// listen adds a listener, which in a room also counts as an occupant. It returns false if there is
// no capacity.
func (x *Signals) listen(about Subject, to listenerKey) bool {
	x.mu.Lock()
	defer x.mu.Unlock()
	g := x.getOrCreate(about, about.class())
	if g == nil || g.listeners[to] != nil {
		return g != nil
	}
	l := &listener{to: to, liveBase: g.state.batch.flushedTotal, since: g.broadcasts, watcher: newWatcher(about, to.session)}
	g.listeners[to] = l
	g.audience.add(l)
	g.dirty = true
	if about.Room != "" {
		g.state.join(to.session.cfg.Peer.User)
	}
	x.wake(g, 0)
	return true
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
	g := x.all[about]
	if g == nil || g.listeners[to] == nil {
		return nil
	}
	l := g.listeners[to]
	delete(g.listeners, to)
	g.audience.remove(l)
	if about.Room != "" {
		g.state.leave(to.session.cfg.Peer.User)
	}
	x.wake(g, 0)
	return l
}

// setUserState changes one session's presence from before to now. It returns false if there is no
// capacity, which cannot happen if the session already has a state.
func (x *Signals) setUserState(about Subject, now, before wire.State) bool {
	x.mu.Lock()
	defer x.mu.Unlock()
	g := x.getOrCreate(about, classPresence)
	if g == nil {
		return false
	}
	g.state.changeState(now, before)
	x.wake(g, 0)
	return true
}

// receiveFromChild merges an aggregate from a child node.
func (x *Signals) receiveFromChild(s *Session, a *wire.Aggregate) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if a.Over && x.all[subjectOf(a)] == nil {
		return
	}
	g := x.getOrCreate(subjectOf(a), subjectOf(a).class())
	if g == nil {
		return
	}
	node := s.cfg.Peer.Node
	c := g.children[node]
	if c == nil || c.session != s {
		c = &child{session: s}
		g.children[node] = c
		x.wake(g, 0)
	}
	c.receivedAt = time.Now()
	x.receive(g, node, false, a)
	if a.Over {
		delete(g.children, node)
		x.wake(g, 0)
	}
}

// HearParent merges a signal update received from node. It ignores the update unless node is this
// node's current parent for that room or user (see SignalsConfig.Parent).
func (x *Signals) HearParent(node string, a *wire.Aggregate) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if g := x.all[subjectOf(a)]; g != nil && g.parent == node {
		if a.Seen != nil {
			x.applySeen(g, a.Seen)
		}
		x.receive(g, node, true, a)
	}
}

func (x *Signals) receive(g *subjectState, node string, fromParent bool, a *wire.Aggregate) {
	if !validAggregate(a) {
		return
	}
	newer, changed, full := g.state.merge(node, fromParent, a.Shares, time.Now())
	if full {
		x.drop(g.about.class(), dropFull)
	}
	for _, is := range a.Talks {
		if x.receiveLive(g, node, fromParent, is) {
			x.drop(classLive, dropFull)
		}
	}
	switch {
	case changed || g.state.batch.dirty:
		x.wake(g, 0)
	case newer:
		x.wake(g, renewalDelay)
	}
}

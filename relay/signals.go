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
	dormant      dormantUsers
	rooms, users signalBudget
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
	about        Subject
	since        time.Time
	state        *presenceState
	parent       string
	sentVersion  uint64 // version of state that the parent has
	sentAt       time.Time
	children     map[string]*child // by node name
	listeners    map[listenerKey]*listener
	audience     audience // the values of listeners
	view         view     // the latest view for listeners
	edition      uint64
	viewAt       time.Time
	viewDue      time.Time  // when a postponed view is sent; else zero
	dirty        bool       // some listener has not received view
	broadcast    *broadcast // in progress, or nil
	broadcasts   uint64
	seen         *wire.Seen // the user's presence record; nil if unknown
	lookupAt     time.Time  // when the root last read that record
	lookupFailed bool       // the last read
	lookingUp    bool       // a read is queued or in progress
	policy       uint64     // counts the changes to who may see the user
	checking     bool       // the user's watchers are queued for a check, or in one
	over         bool       // idle at the last flush
	gone         bool       // idle at two consecutive flushes
	lagging      bool       // some receiver missed the latest update
	flushed      time.Time  // time of the last flush
	at           time.Time  // when to flush
	index        int        // in the schedule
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
	rooms, users := newSignalBudgets()
	return &Signals{
		cfg: cfg, woken: make(chan struct{}, 1), tieBreaker: newTieBreaker(), began: time.Now(), all: map[Subject]*subjectState{},
		rooms: rooms, users: users, liveBytes: newAppBudget(maxLiveBytes), broadcasters: newBroadcastPool(), stats: SignalStats{Dropped: newDropCounts()},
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
	x.sweepIfDue(now)
	for len(x.due) > 0 && !x.due[0].at.After(now) {
		g := x.due[0]
		if g.broadcast != nil { // one broadcast at a time; finishBatch reschedules the flush
			g.at = never
			heap.Fix(&x.due, 0)
			continue
		}
		x.flush(g, now)
		if g.at = g.next(now); !g.at.IsZero() && !x.makeDormant(g, now) {
			heap.Fix(&x.due, 0)
			continue
		}
		if g.at.IsZero() {
			x.budgetOf(g.about).addSubjects(g.about.App, -1)
		}
		heap.Pop(&x.due)
		delete(x.all, g.about)
	}
	next := x.dormant.nextSweep()
	if len(x.due) > 0 && x.due[0].at.Before(next) {
		next = x.due[0].at
	}
	return next.Sub(now), next.Before(never)
}

// find returns a subject's state, or nil. It wakes a dormant user.
func (x *Signals) find(about Subject) *subjectState {
	if d := x.dormant.by[about]; d != nil {
		return x.revive(d)
	}
	return x.all[about]
}

// getOrCreate returns a subject's state, creating it if needed. It returns nil if the node or the
// app has too many subjects for a signal of this class. An essential one may use the reserve.
func (x *Signals) getOrCreate(about Subject, is class, essential bool) *subjectState {
	if g := x.find(about); g != nil {
		return g
	}
	budget := x.budgetOf(about)
	if !budget.admits(about.App, essential) {
		x.drop(is, dropFull)
		return nil
	}
	budget.addSubjects(about.App, 1)
	g := x.activate(about)
	g.since = time.Now()
	if about.User != "" && x.cfg.Seen == nil {
		g.seen = new(wire.Seen)
	}
	return g
}

// activate adds an empty state for a subject.
func (x *Signals) activate(about Subject) *subjectState {
	l := roomLease
	if about.User != "" {
		l = userLease
	}
	g := &subjectState{
		about: about, state: newPresenceState(x.cfg.Self, l, x.tieBreaker),
		children: map[string]*child{}, listeners: map[listenerKey]*listener{}, at: never,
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

// typing records that a local user started or stopped typing.
func (x *Signals) typing(about Subject, user string, on bool) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if !on && x.all[about] == nil {
		return
	}
	g := x.getOrCreate(about, classTyping, false)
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

// setUserState changes one session's presence from before to now. It returns false if there is no
// capacity, which cannot happen if the session already has a state.
func (x *Signals) setUserState(about Subject, now, before wire.State) bool {
	x.mu.Lock()
	defer x.mu.Unlock()
	g := x.getOrCreate(about, classPresence, true)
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
	if a.Over && x.find(subjectOf(a)) == nil {
		return
	}
	g := x.addChild(s, subjectOf(a), a.User == "" || len(a.Shares) > 0)
	if g == nil {
		return
	}
	x.receive(g, s.cfg.Peer.Node, false, a)
	if a.Over {
		delete(g.children, s.cfg.Peer.Node)
		x.wake(g, 0)
	}
}

// addChild registers the node of a session for a subject's signals, or renews that. It returns nil if there is no capacity.
func (x *Signals) addChild(s *Session, about Subject, essential bool) *subjectState {
	g := x.getOrCreate(about, about.class(), essential)
	if g == nil {
		return nil
	}
	c := g.children[s.cfg.Peer.Node]
	if c == nil || c.session != s {
		c = &child{session: s}
		g.children[s.cfg.Peer.Node] = c
		x.wake(g, 0)
	}
	c.receivedAt = time.Now()
	return g
}

// HearParent merges a signal update received from node. It ignores the update unless node is this
// node's current parent for that room or user (see SignalsConfig.Parent).
func (x *Signals) HearParent(node string, a *wire.Aggregate) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if g := x.find(subjectOf(a)); g != nil && g.parent == node {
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

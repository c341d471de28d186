package relay

import (
	"runtime"
	"sync"
	"time"

	"github.com/starling-im/starling/internal/tasks/procs"
	"github.com/starling-im/starling/wire"
)

// A listenerKey identifies a receiver of signals: a room subscription or, if follow is 0, a session
// that watches a user.
type listenerKey struct {
	session *Session
	follow  uint64
}

// A listener is the delivery state of one receiver of signals.
type listener struct {
	liveBase uint64   // ephemeral messages flushed before it joined
	since    uint64   // number of the last broadcast before it joined
	index    int      // in the audience
	watcher  *watcher // nil if it needs no check

	mu              sync.Mutex
	to              listenerKey // zero once the listener has left
	sentEdition     uint64      // edition of the last view sent
	sessions, users int         // counts last sent on the reliable stream
}

// An audience holds the listeners of a subject, in no order.
type audience []*listener

func (a *audience) add(l *listener) {
	l.index = len(*a)
	*a = append(*a, l)
}

func (a *audience) remove(l *listener) {
	last := len(*a) - 1
	(*a)[l.index] = (*a)[last]
	(*a)[l.index].index = l.index
	(*a)[last] = nil
	*a = (*a)[:last]
}

// A broadcast is one update for a whole audience. Only its progress fields change.
type broadcast struct {
	subject            *subjectState
	number             uint64
	edition, liveTotal uint64
	encoded            []byte
	sessions, users    int
	class              class // typing becomes occupancy for a listener whose counts changed
	bytes              int   // bytes held in Signals.liveBytes

	// For a user whom only some watchers may see: the subject's policy, else 0, and the update for
	// the other watchers, nil if there is none yet.
	policy uint64
	denied *broadcast

	remaining int // listeners at the start of the audience that no worker has taken
	open      int // batches in progress
	slow      bool
}

// broadcastBatchSize is the number of listeners that a worker serves per turn.
const broadcastBatchSize = 32

// broadcastPool schedules the workers that deliver broadcasts. They use at most half of the CPUs,
// leaving the rest for events, and exit when idle. Broadcasts take turns: each one in now gets one
// batch before any in next.
type broadcastPool struct {
	maxWorkers, busy int
	now, next        []*broadcast
}

func newBroadcastPool() broadcastPool {
	return broadcastPool{maxWorkers: max(1, procs.Count()/2)}
}

// startBroadcast queues n for delivery. x.mu must be held.
func (x *Signals) startBroadcast(n *broadcast) {
	n.subject.broadcast = n
	x.broadcasters.next = append(x.broadcasters.next, n)
	x.maybeStartWorker()
}

// maybeStartWorker starts a worker if work is queued and the pool is not full. x.mu must be held.
func (x *Signals) maybeStartWorker() {
	t := &x.broadcasters
	if t.busy < t.maxWorkers && len(t.now)+len(t.next) > 0 {
		t.busy++
		go x.work()
	}
}

// work delivers batches until none is left.
func (x *Signals) work() {
	part, out := make([]*listener, 0, broadcastBatchSize), []byte(nil)
	for {
		var n *broadcast
		if n, part = x.takeBatch(part[:0]); n == nil {
			return
		}
		var got outcome
		for _, l := range part {
			out = l.deliver(n, out, &got)
		}
		x.finishBatch(n, got)
		if len(part) == broadcastBatchSize {
			runtime.Gosched() // let the sessions' writers run
		}
		clear(part)
	}
}

// takeBatch returns the next broadcast, or nil, and a batch of its listeners. It takes them from
// the end of the audience, so that a listener that audience.remove swaps forward is never skipped.
func (x *Signals) takeBatch(part []*listener) (*broadcast, []*listener) {
	x.mu.Lock()
	defer x.mu.Unlock()
	t := &x.broadcasters
	if len(t.now) == 0 {
		t.now, t.next = t.next, t.now
	}
	last := len(t.now) - 1
	if last < 0 {
		t.busy--
		return nil, part
	}
	n := t.now[last]
	t.now[last], t.now = nil, t.now[:last]
	all := n.subject.audience
	to := min(n.remaining, len(all))
	n.remaining = max(0, to-broadcastBatchSize)
	n.open++
	part = append(part, all[n.remaining:to]...)
	if n.remaining > 0 {
		t.next = append(t.next, n)
	}
	x.maybeStartWorker()
	return n, part
}

// outcome counts the deliveries and drops of one batch.
type outcome struct {
	signals, datagrams uint64
	slow               [len(classes)]uint64
}

// finishBatch records a batch's outcome, and ends the broadcast after its last batch.
func (x *Signals) finishBatch(n *broadcast, got outcome) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.stats.Signals += got.signals
	x.stats.Datagrams += got.datagrams
	for c, dropped := range got.slow {
		if dropped > 0 {
			x.stats.Dropped[class(c).drop(dropSlow)] += dropped
			n.slow = true
		}
	}
	if n.open--; n.open > 0 || n.remaining > 0 {
		return
	}
	g := n.subject
	g.broadcast = nil
	x.liveBytes.add(g.about.App, -n.bytes)
	if g.at.Equal(never) { // a flush became due during the broadcast
		x.wake(g, 0)
	}
	if n.slow {
		g.dirty, g.lagging = true, true
		x.wake(g, renewalDelay)
	}
}

// deliver sends n unless the listener has left or is up to date. It returns the scratch buffer out
// for reuse.
func (l *listener) deliver(n *broadcast, out []byte, got *outcome) []byte {
	l.mu.Lock()
	defer l.mu.Unlock()
	s := l.to.session
	if s == nil || l.since >= n.number {
		return out
	}
	if n.policy != 0 && l.watcher != nil {
		allowed, checked := l.watcher.access(n.policy)
		if !allowed {
			n = n.denied
		}
		if !checked || n == nil {
			return out
		}
	}
	if l.sentEdition == n.edition {
		return out
	}
	out = wire.AppendSignals(out[:0], l.to.follow, n.liveTotal-l.liveBase, n.encoded)
	counted := l.sentEdition > 0 && l.sessions == n.sessions && l.users == n.users
	is := n.class
	if is == classTyping && !counted {
		is = classOccupancy
	}
	maxBacklog := is.backlogLimit(maxSignalBacklog)
	switch {
	case counted && l.to.follow != 0 && s.datagram(out, maxBacklog):
		got.datagrams++
	case !s.offer(out, maxBacklog):
		got.slow[is]++
		return out
	}
	l.sentEdition, l.sessions, l.users = n.edition, n.sessions, n.users
	got.signals++
	return out
}

// leave stops all further deliveries to the listener.
func (l *listener) leave() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.to = listenerKey{}
}

// notifyListeners starts a broadcast to local clients if their view has changed or needs renewal.
func (x *Signals) notifyListeners(g *subjectState, now time.Time) {
	if len(g.audience) == 0 {
		return
	}
	v := g.visibleView()
	changed, due := !v.same(g.view), g.viewAt.Add(g.pauseBefore(v))
	needsRenewal := len(v.typing) > 0 && now.Sub(g.viewAt) >= roomLease.renew
	urgent := g.edition == 0 || g.state.batch.dirty || needsRenewal
	switch g.viewDue = (time.Time{}); {
	case urgent, changed && !now.Before(due):
		g.view, g.viewAt = v, now
		g.edition++
		g.dirty = true
	case changed: // a new listener gets what the others have
		v, g.viewDue = g.view, due
	}
	settling := g.about.User != "" && now.Sub(g.since) < offlineGracePeriod
	if settling && v.sessions == 0 {
		g.lagging = true
		return
	}
	if !g.dirty {
		return
	}
	g.dirty = false
	g.broadcasts++
	n := g.newBroadcast(v)
	if g.restricted() {
		n.policy = g.policy
		if settling { // an early "offline" would reveal that the user is online
			g.dirty, g.lagging = true, true
		} else {
			n.denied = g.newBroadcast(view{profile: v.profile})
		}
	}
	x.startBroadcast(n)
}

// newBroadcast prepares a view for the whole audience.
func (g *subjectState) newBroadcast(v view) *broadcast {
	batch, edition := &g.state.batch, g.edition
	if g.about.User != "" && v.sessions == 0 && v.seen == 0 {
		edition = blankEdition | v.profile
	}
	return &broadcast{
		subject: g, number: g.broadcasts, edition: edition, liveTotal: batch.total, encoded: wire.EncodeSignals(g.signals(v)),
		sessions: v.sessions, users: v.users, class: g.class(len(batch.messages) > 0, false), remaining: len(g.audience),
	}
}

// offlineGracePeriod is how long a newly watched user is not reported as offline, because other
// nodes may not have reported the user's sessions yet.
const offlineGracePeriod = 2 * time.Second

// signals builds the client frame for a view and the batched ephemeral messages.
func (g *subjectState) signals(v view) *wire.Signals {
	if g.about.User != "" {
		return &wire.Signals{States: []*wire.UserState{{User: g.about.User, State: v.state(), LastSeenMs: v.seen, ProfileVersion: v.profile}}}
	}
	return &wire.Signals{
		Typing: v.typing, Others: uint32(v.others), Sessions: uint32(v.sessions), Users: uint32(v.users), Edition: g.edition,
		Live: g.state.batch.live(),
	}
}

package relay

import (
	"slices"
	"time"

	"github.com/starling-im/starling/wire"
)

// Most watched users are offline, and nothing about them changes for hours. Once all receivers are up to
// date, such a user becomes dormant: a small entry without a timer. Any news revives the full state.
// A sweep renews the dormant users' registrations at their parents, in a few frames for each node.

const (
	// maxDormantWatchers keeps a search of them short. The full state of a user with more costs little per watcher.
	maxDormantWatchers = 1024
	// A sweep takes userLease.renew. With many users it has a step of sweepStep users each second, and takes up to maxSweepTime.
	sweepStep, maxSweepTime = 4096, time.Minute
	// maxDormancy is when a user is revived at the latest, to repair a missed change of their inbox.
	maxDormancy = 30 * time.Minute
	// maxRenewals limits the users in one frame.
	maxRenewals = 256
)

// A dormantUser has what a subjectState needs to continue without repeating a frame.
type dormantUser struct {
	about           Subject
	watchers        []dormantWatcher
	children        []dormantChild
	parent          string
	seen            *wire.Seen
	lastActive      uint64 // presenceState.seen
	edition         uint64
	lookupAt, until time.Duration // since Signals.began
	place           uint64
	index           int32 // in dormantUsers.ring
}

type dormantWatcher struct {
	session     *Session
	sentEdition uint64
}

type dormantChild struct {
	session    *Session
	receivedAt time.Duration // since Signals.began
}

type dormantUsers struct {
	by      map[Subject]*dormantUser
	ring    []*dormantUser
	cursor  int // the next in ring to sweep
	sweepAt time.Time
}

func (d *dormantUsers) nextSweep() time.Time {
	if len(d.ring) == 0 {
		return never
	}
	return d.sweepAt
}

func (g *subjectState) isOffline() bool {
	return g.about.User != "" && g.state.idle() && len(g.state.shares) == 0
}

// isSettled reports whether all receivers are up to date, and no work is waiting.
func (g *subjectState) isSettled() bool {
	busy := g.lookingUp || g.checking || g.broadcast != nil
	behind := g.lagging || g.dirty && len(g.audience) > 0
	if busy || behind || g.seen == nil {
		return false
	}
	for _, c := range g.children {
		if c.seen != g.seen {
			return false
		}
	}
	if g.parent == "" {
		return g.unsavedLastSeen() == 0 && !g.lookupFailed
	}
	return !g.sentAt.IsZero()
}

// makeDormant adds a dormant entry for a subject that needs no more, and reports whether it did.
func (x *Signals) makeDormant(g *subjectState, now time.Time) bool {
	if !g.isOffline() || g.idle() || !g.isSettled() {
		return false
	}
	needsRechecks := g.seen.RoomsOnly && len(g.audience) > 0
	parentNeedsFrames := g.parent != "" && (x.cfg.BatchRenewals == nil || !x.cfg.BatchRenewals())
	if needsRechecks || parentNeedsFrames || len(g.audience) > maxDormantWatchers {
		return false
	}
	d := &dormantUser{about: g.about, parent: g.parent, seen: g.seen, lastActive: g.state.seen, edition: g.edition, index: int32(len(x.dormant.ring))}
	if x.cfg.Place != nil {
		if d.place = x.cfg.Place(g.about); d.place == 0 {
			return false
		}
	}
	age := now.Sub(x.began)
	d.lookupAt, d.until = age-min(now.Sub(g.lookupAt), userLease.ttl), age+maxDormancy/2+time.Duration(x.tieBreaker(0, g.about.User)%uint64(maxDormancy/2))
	d.watchers = make([]dormantWatcher, len(g.audience))
	for i, l := range g.audience { // no broadcast is using them
		d.watchers[i] = dormantWatcher{l.to.session, l.sentEdition}
	}
	for _, c := range g.children {
		d.children = append(d.children, dormantChild{c.session, c.receivedAt.Sub(x.began)})
	}
	if len(x.dormant.ring) == 0 {
		x.dormant = dormantUsers{by: map[Subject]*dormantUser{}, sweepAt: now.Add(userLease.renew)}
	}
	x.dormant.by[d.about], x.dormant.ring = d, append(x.dormant.ring, d)
	return true
}

// revive replaces a dormant entry with the full state, and schedules a flush. Its watchers are checked anew.
func (x *Signals) revive(d *dormantUser) *subjectState {
	ring, last := x.dormant.ring, len(x.dormant.ring)-1
	ring[last].index, ring[d.index] = d.index, ring[last]
	ring[last], x.dormant.ring = nil, ring[:last]
	delete(x.dormant.by, d.about)
	g := x.activate(d.about)
	g.parent, g.seen, g.state.seen, g.edition, g.policy = d.parent, d.seen, d.lastActive, d.edition, 1
	g.view, g.lookupAt = g.visibleView(), x.began.Add(d.lookupAt)
	g.sentAt = time.Now().Add(-userLease.renew) // the next flush renews the registration, or ends it
	for _, w := range d.watchers {
		g.addListener(&listener{to: listenerKey{session: w.session}, sentEdition: w.sentEdition})
	}
	for _, c := range d.children {
		g.children[c.session.cfg.Peer.Node] = &child{session: c.session, seen: g.seen, receivedAt: x.began.Add(c.receivedAt)}
	}
	x.wake(g, 0)
	return g
}

// addWatcher sends the user's state to a session that does not watch the user yet, and adds it. It returns
// false if that needs the full state: for a check, or to wait for the session.
func (d *dormantUser) addWatcher(s *Session) bool {
	g := subjectState{about: d.about, seen: d.seen, edition: d.edition, state: &presenceState{seen: d.lastActive}}
	if g.restricted() || len(d.watchers) >= maxDormantWatchers {
		return false
	}
	n := g.newBroadcast(g.visibleView())
	if !s.offer(wire.AppendSignals(nil, 0, 0, n.encoded), classPresence.backlogLimit(maxSignalBacklog)) {
		return false
	}
	d.watchers = append(d.watchers, dormantWatcher{s, n.edition})
	return true
}

// removeWatcher reports whether it has removed a session's watch. It leaves the last one, whose end needs the full state.
func (d *dormantUser) removeWatcher(s *Session) bool {
	i := slices.IndexFunc(d.watchers, func(w dormantWatcher) bool { return w.session == s })
	if i < 0 || len(d.watchers) == 1 {
		return false
	}
	d.watchers = slices.Delete(d.watchers, i, i+1)
	return true
}

// sweepIfDue takes the next step of the sweep.
func (x *Signals) sweepIfDue(now time.Time) {
	all := &x.dormant
	if now.Before(all.nextSweep()) {
		return
	}
	n := len(all.ring)
	step := max(min(n, sweepStep), n/int(maxSweepTime/time.Second))
	all.sweepAt = now.Add(max(time.Second, userLease.renew*time.Duration(step)/time.Duration(n)))
	renewals := map[holder][]string{} // by app and parent
	var stale []*dormantUser
	for range step {
		all.cursor %= n
		d := all.ring[all.cursor]
		if all.cursor++; x.needsReview(d, now.Sub(x.began)) {
			stale = append(stale, d)
		} else if to := (holder{d.about.App, d.parent}); d.parent != "" {
			renewals[to] = append(renewals[to], d.about.User)
		}
	}
	for _, d := range stale {
		x.revive(d)
	}
	for to, users := range renewals {
		for some := range slices.Chunk(users, maxRenewals) {
			if !x.cfg.Send(to.name, &wire.Frame{Body: &wire.Frame_Aggregate{Aggregate: &wire.Aggregate{App: to.app, Watched: some}}}, maxAggregateBacklog) {
				x.drop(classPresence, dropSlow) // a registration outlasts two sweeps
				break
			}
			x.stats.Aggregates++
		}
	}
}

// needsReview reports whether a dormant user has another parent or place, has lost a child, or has rested long enough.
func (x *Signals) needsReview(d *dormantUser, age time.Duration) bool {
	if age >= d.until || slices.ContainsFunc(d.children, func(c dormantChild) bool { return age-c.receivedAt >= userLease.childTTL }) {
		return true
	}
	if x.cfg.Place == nil {
		return x.cfg.Parent(d.about) != d.parent
	}
	parent, current := x.cfg.ParentAt(d.about, d.place)
	return !current || parent != d.parent
}

// renew handles the renewals of a child node.
func (x *Signals) renew(s *Session, app string, users []string) {
	x.mu.Lock()
	defer x.mu.Unlock()
	for _, user := range users {
		about := Subject{App: app, User: user}
		if d := x.dormant.by[about]; d != nil {
			if i := slices.IndexFunc(d.children, func(c dormantChild) bool { return c.session == s }); i >= 0 {
				d.children[i].receivedAt = time.Since(x.began)
				continue
			}
		}
		x.addChild(s, about, false)
	}
}

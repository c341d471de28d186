package relay

import (
	"slices"
	"sync/atomic"
	"time"
)

// A user who has blocked others, or is visible only to members of their rooms, is not shown
// to a watcher before the watcher's node has checked it with SignalsConfig.MaySee. A watcher
// that fails the check receives the same frames as the watchers of a hidden user.

const (
	// maxConcurrentChecks limits the users whose watchers are checked at once. Others wait.
	maxConcurrentChecks = 256
	// checkBatch limits the watchers in one call of SignalsConfig.MaySee.
	checkBatch = 256
	// recheckInterval is how long a result holds that depends on room membership.
	recheckInterval = 30 * time.Second
	// checkRetryDelay follows a check without a result.
	checkRetryDelay = 3 * time.Second
	// blankEdition, plus the profile version, is the edition of a view that shows no
	// presence. It does not depend on the actual presence, so no frame reveals a change.
	blankEdition = 1 << 63
)

// watcher is the access of one session to a user's presence.
type watcher struct {
	user string
	// result is twice the subject's policy at the last check, plus 1 if the check passed.
	result atomic.Uint64

	// Guarded by Signals.mu.
	expires time.Time
	failed  bool // the last check had no result
}

// checks queues the users whose watchers need a visibility check. Each is queued at most once.
type checks struct {
	queue []*subjectState
	busy  int
}

// newWatcher returns nil if the session needs no check: it subscribes to a room, is a
// backend, or watches its own user.
func newWatcher(about Subject, s *Session) *watcher {
	user := s.cfg.Peer.Reader()
	if about.User == "" || user == "" || user == about.User {
		return nil
	}
	return &watcher{user: user}
}

// access returns the result of the check under a policy, and whether there is one.
func (w *watcher) access(policy uint64) (allowed, checked bool) {
	result := w.result.Load()
	return result&1 == 1, result>>1 == policy
}

// due reports whether the watcher needs a check. Signals.mu must be held.
func (w *watcher) due(policy uint64, now time.Time) bool {
	_, checked := w.access(policy)
	return !checked || !now.Before(w.expires)
}

// restricted reports whether the subject is a user whom only some watchers may see.
func (g *subjectState) restricted() bool {
	return g.seen != nil && !g.seen.Hidden && (g.seen.RoomsOnly || g.seen.BlocksVersion != 0)
}

// scheduleChecks queues a user if one of their watchers needs a check. x.mu must be held.
func (x *Signals) scheduleChecks(g *subjectState, now time.Time) {
	if g.checking || !g.restricted() {
		return
	}
	for _, l := range g.audience {
		if w := l.watcher; w != nil {
			g.checking = g.checking || w.due(g.policy, now)
			g.lagging = g.lagging || w.failed
		}
	}
	if !g.checking {
		return
	}
	x.checks.queue = append(x.checks.queue, g)
	if x.checks.busy < maxConcurrentChecks {
		x.checks.busy++
		x.lookups.running.Go(x.runChecks)
	}
}

// runChecks works on the queue until it is empty.
func (x *Signals) runChecks() {
	x.mu.Lock()
	defer x.mu.Unlock()
	for len(x.checks.queue) > 0 {
		g := x.checks.queue[0]
		x.checks.queue[0], x.checks.queue = nil, x.checks.queue[1:]
		x.checkWatchers(g)
		g.checking = false
		x.wake(g, 0)
	}
	x.checks.busy--
}

// checkWatchers checks the watchers of a user that are due. x.mu must be held; it is
// released during each call of SignalsConfig.MaySee.
func (x *Signals) checkWatchers(g *subjectState) {
	if !g.restricted() {
		return
	}
	policy, seen, start := g.policy, g.seen, time.Now()
	var users []string
	sessions := map[string][]*watcher{}
	for _, l := range g.audience {
		if w := l.watcher; w != nil && w.due(policy, start) {
			if sessions[w.user] == nil {
				users = append(users, w.user)
			}
			sessions[w.user] = append(sessions[w.user], w)
		}
	}
	for batch := range slices.Chunk(users, checkBatch) {
		var results map[string]bool
		if x.cfg.MaySee != nil {
			x.mu.Unlock()
			results = x.cfg.MaySee(g.about, seen, batch)
			x.mu.Lock()
		}
		if g.policy != policy {
			return
		}
		for _, user := range batch {
			allowed, known := results[user]
			result, expires := policy<<1, never
			if allowed {
				result++
			}
			if !known {
				expires = time.Now().Add(checkRetryDelay)
			} else if seen.RoomsOnly {
				expires = start.Add(recheckInterval)
			}
			for _, w := range sessions[user] {
				w.expires, w.failed = expires, !known
				if w.result.Swap(result) != result {
					g.dirty = true
				}
			}
		}
		x.wake(g, 0)
	}
}

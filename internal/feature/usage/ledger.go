package usage

import (
	"maps"
	"math"
	"sync"
	"time"

	"github.com/starling-im/starling/internal/peerop"
)

const (
	// maxCountedUsers limits the users that a node counts. At the limit, the lightest of
	// evictionSample users is forgotten.
	maxCountedUsers, evictionSample = 100_000, 16
	// maxReportedUsers keeps a report within one frame.
	maxReportedUsers = 128
	// backendReportInterval is how often an active backend is reported, for nodes that have restarted.
	backendReportInterval = time.Minute
)

type userKey struct {
	app     string
	account uint64
}

type heldKey struct {
	userKey
	what string
}

// userCounts is what one user has used today.
type userCounts struct {
	used        [resources]int64 // on all nodes
	unreported  [resources]int64 // on this node
	weight      float64          // roughly, the largest fraction of a limit that is used
	backend     bool             // the ID is that of a backend's token
	announced   time.Time        // when this node last reported that
	sentToSites time.Time        // the same across uplinks
}

// ledger holds the counters of users for the current UTC day.
type ledger struct {
	today func() int64
	wake  chan struct{} // holds a token while a report is due

	mu    sync.Mutex
	day   int64
	users map[userKey]*userCounts
	due   map[userKey]bool // a subset of users
	held  map[heldKey]int
}

func newLedger(today func() int64) *ledger {
	return &ledger{today: today, day: -1, wake: make(chan struct{}, 1), held: map[heldKey]int{}}
}

// lock locks l, and discards the counters of another day.
func (l *ledger) lock() {
	l.mu.Lock()
	if today := l.today(); today != l.day {
		l.day, l.users, l.due = today, map[userKey]*userCounts{}, map[userKey]bool{}
	}
}

// counts returns a user's counters, which it creates if necessary. l is locked.
func (l *ledger) counts(k userKey) *userCounts {
	if l.users[k] == nil {
		if len(l.users) >= maxCountedUsers {
			l.evict()
		}
		l.users[k] = new(userCounts)
	}
	return l.users[k]
}

func (l *ledger) evict() {
	lightest, weight, seen := userKey{}, math.Inf(1), 0
	for k, c := range l.users {
		if c.weight < weight {
			lightest, weight = k, c.weight
		}
		if seen++; seen == evictionSample {
			break
		}
	}
	delete(l.users, lightest)
	delete(l.due, lightest)
}

func (l *ledger) get(k userKey) (used [resources]int64, backend bool) {
	l.lock()
	defer l.mu.Unlock()
	if c := l.users[k]; c != nil {
		return c.used, c.backend
	}
	return used, false
}

// add counts n. If enforce is set and n does not fit the limit, it returns false instead.
func (l *ledger) add(k userKey, r Resource, n int64, limit float64, enforce bool) bool {
	l.lock()
	defer l.mu.Unlock()
	c := l.counts(k)
	switch {
	case c.backend:
		return true
	case enforce && float64(c.used[r])+float64(n) > limit:
		return false
	}
	n = min(max(n, -c.used[r]), math.MaxInt64/2-c.used[r]) // a refund may come after midnight
	c.used[r] += n
	c.unreported[r] += n
	c.weight = max(c.weight, float64(c.used[r])/limit)
	if math.Abs(float64(c.unreported[r])) >= limit/reportShare || float64(c.used[r]) >= limit {
		l.markDue(k)
	}
	return true
}

// noteBackend exempts a backend's own user ID. Bots and functions cannot tell it from a stored event.
func (l *ledger) noteBackend(k userKey) {
	l.lock()
	defer l.mu.Unlock()
	if c := l.counts(k); time.Since(c.announced) >= backendReportInterval {
		c.backend, c.announced, c.weight = true, time.Now(), 1
		l.markDue(k)
	}
}

func (l *ledger) markDue(k userKey) {
	l.due[k] = true
	select {
	case l.wake <- struct{}{}:
	default:
	}
}

// takeReport returns counts that are due, and treats them as reported.
func (l *ledger) takeReport() peerop.ReportUserUseArgs {
	l.lock()
	defer l.mu.Unlock()
	report := peerop.ReportUserUseArgs{Day: l.day}
	for k := range l.due {
		if len(report.Users) == maxReportedUsers {
			l.markDue(k)
			break
		}
		c := l.users[k]
		used := c.unreported
		report.Users = append(report.Users, peerop.UserUse{App: k.app, Account: k.account, Used: used[:], Backend: c.backend})
		clear(c.unreported[:])
		delete(l.due, k)
	}
	return report
}

// isRepeat reports whether a report of a backend has crossed the uplinks within siteIdleInterval.
// Otherwise it records that this one does.
func (l *ledger) isRepeat(use peerop.UserUse) bool {
	l.lock()
	defer l.mu.Unlock()
	c := l.users[userKey{use.App, use.Account}]
	if c == nil || !use.Backend {
		return false
	}
	repeat := time.Since(c.sentToSites) < siteIdleInterval
	if !repeat {
		c.sentToSites = time.Now()
	}
	return repeat
}

// merge adds another node's counts.
func (l *ledger) merge(day int64, use peerop.UserUse) {
	l.lock()
	defer l.mu.Unlock()
	if day != l.day {
		return
	}
	c := l.counts(userKey{use.App, use.Account})
	for r := range min(len(use.Used), len(c.used)) {
		c.used[r] = max(0, c.used[r]+use.Used[r])
	}
	c.backend = c.backend || use.Backend
	c.weight += 1.0 / reportShare
}

// hold implements Users.Hold. It returns nil at the limit.
func (l *ledger) hold(k heldKey, limit int) (release func()) {
	l.lock()
	defer l.mu.Unlock()
	if c := l.users[k.userKey]; l.held[k] >= limit && (c == nil || !c.backend) {
		return nil
	}
	l.held[k]++
	return func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		if l.held[k]--; l.held[k] == 0 {
			delete(l.held, k)
		}
	}
}

// endApp forgets the users of a deleted app.
func (l *ledger) endApp(app string) {
	l.lock()
	defer l.mu.Unlock()
	maps.DeleteFunc(l.users, func(k userKey, _ *userCounts) bool { return k.app == app })
	maps.DeleteFunc(l.due, func(k userKey, _ bool) bool { return k.app == app })
}

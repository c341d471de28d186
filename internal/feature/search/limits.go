package search

import (
	"maps"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"github.com/starling-im/starling/wire"
)

// quota limits the pages that one node serves to a user or an app.
type quota struct {
	who              string
	perSecond, burst int
	concurrent       int
}

var (
	userQuota = quota{"user", 5, 30, 4}
	appQuota  = quota{"app", 100, 200, 32}
)

// busyDelay is the retry delay for a caller with too many searches in progress.
const busyDelay = 100 * time.Millisecond

// callerKey names a user, or with an empty user the app as a whole.
type callerKey struct{ app, user string }

type caller struct {
	tokens *rate.Limiter
	active int
}

type limits struct {
	unlimitedRate bool

	mu      sync.Mutex
	callers map[callerKey]*caller
}

// admit counts a page against the quotas of an app and, unless user is "", of that user.
// A refused page counts against neither.
func (l *limits) admit(app, user string) (release func(), err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := time.Now()
	whole, err := l.check(callerKey{app, ""}, appQuota, now)
	if err != nil {
		return nil, err
	}
	charged := []*caller{whole}
	if user != "" {
		one, err := l.check(callerKey{app, user}, userQuota, now)
		if err != nil {
			return nil, err
		}
		charged = append(charged, one)
	}
	for _, c := range charged {
		c.tokens.AllowN(now, 1)
		c.active++
	}
	return func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		for _, c := range charged {
			c.active--
		}
	}, nil
}

func (l *limits) check(key callerKey, q quota, now time.Time) (*caller, error) {
	c := l.callers[key]
	if c == nil {
		c = &caller{tokens: rate.NewLimiter(rate.Limit(q.perSecond), q.burst)}
		l.callers[key] = c
	}
	if c.active >= q.concurrent {
		return nil, wire.Errorf(wire.CodeRateLimited, "too many searches: the %s may have %d in progress", q.who, q.concurrent).After(busyDelay)
	}
	if missing := 1 - c.tokens.TokensAt(now); missing > 0 && !l.unlimitedRate {
		wait := time.Duration(missing / float64(q.perSecond) * float64(time.Second))
		return nil, wire.Errorf(wire.CodeRateLimited, "too many searches: the %s may request %d pages per second", q.who, q.perSecond).After(wait + time.Millisecond)
	}
	return c, nil
}

// sweep forgets the callers that are back at their full quota.
func (l *limits) sweep(now time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	maps.DeleteFunc(l.callers, func(_ callerKey, c *caller) bool {
		return c.active == 0 && c.tokens.TokensAt(now) >= float64(c.tokens.Burst())
	})
}

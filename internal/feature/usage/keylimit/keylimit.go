// Package keylimit limits the rate of requests by key, in bounded memory.
package keylimit

import (
	"hash/maphash"
	"sync"
	"time"

	"golang.org/x/time/rate"
)

const buckets = 1 << 14

// A Limiter hashes keys to a fixed number of rate limits, so a few keys share one.
type Limiter struct {
	interval time.Duration
	burst    int
	seed     maphash.Seed
	buckets  sync.Map // *rate.Limiter by number
}

// New returns a Limiter that allows each key a burst, and then one request per interval.
func New(interval time.Duration, burst int) *Limiter {
	return &Limiter{interval: interval, burst: burst, seed: maphash.MakeSeed()}
}

// Allow counts a request, and reports whether it is within the limit.
func (l *Limiter) Allow(key string) bool { return l.bucket(key).Allow() }

// Reserve counts a request that may start after the returned delay. It counts none if that exceeds maxDelay.
func (l *Limiter) Reserve(key string, maxDelay time.Duration) (delay time.Duration, ok bool) {
	reservation := l.bucket(key).Reserve()
	delay = reservation.Delay()
	if delay > maxDelay {
		reservation.Cancel()
		return 0, false
	}
	return delay, true
}

// IsOpen reports whether Allow would succeed.
func (l *Limiter) IsOpen(key string) bool { return l.bucket(key).Tokens() >= 1 }

func (l *Limiter) bucket(key string) *rate.Limiter {
	bucket, _ := l.buckets.LoadOrStore(maphash.String(l.seed, key)%buckets, rate.NewLimiter(rate.Every(l.interval), l.burst))
	return bucket.(*rate.Limiter)
}

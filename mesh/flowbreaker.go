package mesh

import (
	"sync"
	"time"
)

const (
	// A breaker trips once packets have queued for breakerQueue throughout breakerPatience. Transfers
	// keep their queue shorter than that, and a burst of chat is over sooner.
	breakerQueue, breakerPatience = 250 * time.Millisecond, 500 * time.Millisecond
	// A line that trips again within breakerTrial datagrams, five seconds of speech, is too thin for
	// voice. Each such trial delays chat, so the pause then grows fourfold, within these bounds.
	breakerTrial                     = 250
	minBreakerPause, maxBreakerPause = 2 * time.Second, time.Minute
)

// A breaker stops the datagrams of an uplink while they delay chat, like the circuit breakers of
// RFC 8083. A mediaRate never falls below one call, which is more than a thin line carries. Voice with
// half of its packets missing is useless, so a pause serves better than a lower rate.
type breaker struct {
	mu     sync.Mutex
	asked  time.Time     // the last call of allow outside a pause
	latest time.Duration // the round trip then
	base   time.Duration // the round trip of the empty line; 0 until the next sample
	queued time.Time     // since when all samples show a queue
	pause  time.Duration // the last one
	until  time.Time
	passed int // datagrams since then
}

// allow reports whether a datagram may be sent, and the length of a pause that starts now.
func (b *breaker) allow(latestRTT, minRTT time.Duration) (ok bool, pause time.Duration) {
	b.mu.Lock()
	defer b.mu.Unlock()
	now := time.Now()
	if now.Before(b.until) {
		return false, 0
	}
	if b.asked.IsZero() {
		b.base = minRTT
	}
	// QUIC measures only while it sends, so after a silence its round trip is out of date.
	if now.Sub(b.asked) >= minBreakerPause {
		b.latest, b.queued = latestRTT, time.Time{}
	}
	sampled := latestRTT != b.latest
	b.asked, b.latest, b.passed = now, latestRTT, b.passed+1
	if !sampled {
		return true, 0
	}
	if b.base == 0 || latestRTT < b.base {
		b.base = latestRTT
	}
	switch queue := latestRTT - b.base; {
	case queue <= breakerQueue:
		b.queued = time.Time{}
	case b.queued.IsZero():
		b.queued = now
	case now.Sub(b.queued) >= breakerPatience:
		return false, b.trip(now, queue)
	}
	return true, 0
}

// trip starts a pause that outlasts the queue. The base is measured again after it, because a longer
// route, such as a satellite link that replaces a mobile one, looks like a queue that never drains.
func (b *breaker) trip(now time.Time, queue time.Duration) time.Duration {
	if b.passed > breakerTrial {
		b.pause = 0
	}
	b.pause = min(max(minBreakerPause, 4*b.pause, 4*queue), maxBreakerPause)
	b.until, b.base, b.passed = now.Add(b.pause), 0, 0
	return b.pause
}

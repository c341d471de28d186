package edge

import (
	"maps"
	"net/netip"
	"sync"
	"time"

	"github.com/starling-im/starling/wire"
)

const (
	// burstWindow is the burst size, expressed as time at the full rate.
	burstWindow = time.Second
	// quietAddressBurst is how many clients of an otherwise quiet address are admitted even if
	// other addresses have used up the node's burst.
	quietAddressBurst = 8
	// maxTrackedAddresses limits the per-address pacers. Further addresses share one.
	maxTrackedAddresses = 4096
	// maxRetryDelay limits the retry delay given to a client.
	maxRetryDelay = 10 * time.Second
)

// A connLimiter limits the rate of new sessions, per address and in total, because each starts with
// a burst of requests. Rejected clients get increasing retry delays, so that they do not all return
// at once.
type connLimiter struct {
	perSecond, perSecondFrom int
	refused                  limitCounts

	mu   sync.Mutex
	all  pacer
	from map[netip.Prefix]*pacer // recently active addresses
	// prunedAt is when inactive addresses were last removed.
	prunedAt time.Time
}

// A pacer is a leaky bucket that also hands out staggered retry times.
type pacer struct {
	next    time.Time // when the next client would be due at the steady rate
	retryAt time.Time // the latest retry time handed out
}

// ahead returns how far admissions are ahead of the steady rate.
func (p *pacer) ahead(now time.Time) time.Duration { return max(0, p.next.Sub(now)) }

func (p *pacer) take(now time.Time, perSecond int) {
	p.next = now.Add(p.ahead(now) + time.Second/time.Duration(perSecond))
}

// retryDelay reserves the next retry time and returns the wait until then.
func (p *pacer) retryDelay(now time.Time, perSecond int) time.Duration {
	free := p.next.Add(-burstWindow)
	if p.retryAt.Before(free) {
		p.retryAt = free
	}
	if p.retryAt.Sub(now) < maxRetryDelay {
		p.retryAt = p.retryAt.Add(time.Second / time.Duration(perSecond))
	}
	return p.retryAt.Sub(now)
}

// allow admits a client, or returns an error with a retry delay.
func (e *connLimiter) allow(from netip.Prefix, now time.Time) error {
	e.mu.Lock()
	defer e.mu.Unlock()
	here := e.pacerFor(from, now)
	rare := here.ahead(now) < quietAddressBurst*time.Second/time.Duration(e.perSecondFrom)
	switch {
	case here.ahead(now) >= burstWindow:
		err := wire.Errorf(wire.CodeOverloaded, "too many new connections from your address: the limit is %d per second", e.perSecondFrom)
		return e.refused.count("connect_rate_per_address", err.After(here.retryDelay(now, e.perSecondFrom)))
	case e.all.ahead(now) >= burstWindow && !rare, e.all.ahead(now) >= 2*burstWindow:
		err := wire.Errorf(wire.CodeOverloaded, "too many new connections to this node: the limit is %d per second", e.perSecond)
		return e.refused.count("connect_rate", err.After(e.all.retryDelay(now, e.perSecond)))
	}
	here.take(now, e.perSecondFrom)
	e.all.take(now, e.perSecond)
	return nil
}

// pacerFor returns the pacer of an address, creating it if needed.
func (e *connLimiter) pacerFor(from netip.Prefix, now time.Time) *pacer {
	if len(e.from) >= maxTrackedAddresses && now.Sub(e.prunedAt) >= burstWindow/10 {
		e.prunedAt = now
		maps.DeleteFunc(e.from, func(_ netip.Prefix, p *pacer) bool { return p.next.Before(now) && p.retryAt.Before(now) })
	}
	if p := e.from[from]; p != nil {
		return p
	}
	if len(e.from) >= maxTrackedAddresses {
		from = netip.Prefix{}
	}
	if e.from[from] == nil {
		e.from[from] = new(pacer)
	}
	return e.from[from]
}

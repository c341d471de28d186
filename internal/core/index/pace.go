package index

import (
	"context"
	"time"

	"github.com/starling-im/starling/internal/backoff"
)

const (
	// Events that arrive faster than burstRate per second are a burst, which needs the CPU more than the
	// index does. It is measured over burstWindow.
	burstRate, burstWindow = 2000, 250 * time.Millisecond
	// From busyRate events per second, a pause is busyPause times as long as its step. That spreads the
	// work, which all replicas of a group would otherwise do in the same few seconds.
	busyRate, busyPause = 200, 7
	// maxDeferredEvents is the backlog from which indexing no longer waits for the end of a burst.
	maxDeferredEvents = 500_000
)

// burstMeter counts the events of all replicas. Index.mu guards it.
type burstMeter struct {
	windowStart time.Time
	events      uint64
	until       time.Time // the end of the burst, unless it continues
	busyUntil   time.Time // the same for busyRate
}

func (m *burstMeter) add(events uint64, now time.Time) {
	if now.Sub(m.windowStart) >= burstWindow {
		m.windowStart, m.events = now, 0
	}
	if m.events += events; float64(m.events) >= burstRate*burstWindow.Seconds() {
		m.until = now.Add(2 * burstWindow)
	}
	if float64(m.events) >= busyRate*burstWindow.Seconds() {
		m.busyUntil = now.Add(4 * burstWindow)
	}
}

// pause follows a step that took some time, in a round that began at roundStart.
func (x *Index) pause(ctx context.Context, took time.Duration, roundStart time.Time) {
	if keepsUp := time.Since(roundStart) < x.cfg.Delay/2; keepsUp && x.isBusy() {
		took *= busyPause
	}
	backoff.Sleep(ctx, min(took, time.Second))
	for ctx.Err() == nil && x.mustYield() && x.Backlog() < maxDeferredEvents {
		backoff.Sleep(ctx, burstWindow)
	}
}

func (x *Index) mustYield() bool { return x.inBurst() || x.cfg.ShortOfCPU != nil && x.cfg.ShortOfCPU() }

func (x *Index) isBusy() bool {
	x.mu.Lock()
	defer x.mu.Unlock()
	return time.Now().Before(x.burst.busyUntil)
}

func (x *Index) inBurst() bool {
	x.mu.Lock()
	defer x.mu.Unlock()
	return time.Now().Before(x.burst.until)
}

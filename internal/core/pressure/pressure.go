// Package pressure makes a node's background work yield to chat when the node is short of CPU.
//
// A [Monitor] measures how long a goroutine waits for a processor. While that is long and the node is
// busy, its level rises: intervals grow, so that more changes share an update, and tasks start at a
// limited rate. At the highest level it also limits the sends in flight to what the node completes within
// maxQueueTime, so that further ones are refused at once and the accepted ones stay fast.
package pressure

import (
	"context"
	"math"
	"runtime"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"

	"github.com/starling-im/starling/internal/backoff"
	"github.com/starling-im/starling/internal/metric"
)

const (
	// sampleInterval separates the samples of a busy node, and idleInterval the checks of another.
	sampleInterval, idleInterval = 50 * time.Millisecond, 500 * time.Millisecond
	// busyRate is the number of sends and applied events per second from which a node is busy. A node below
	// it is slowed by other programs, and would gain nothing by yielding.
	busyRate = 25
	// A sample is slow if its wait for a processor exceeds minDelay at level 0, and maxDelay at the highest.
	minDelay, maxDelay = 3 * time.Millisecond, 22 * time.Millisecond
	// The level goes from 0 to maxLevel. A slow sample adds rise, and a fast one takes away one.
	maxLevel, rise = 100, 4
	// maxStretch is the factor on intervals at the highest level, and batchStretch that on batches at highLevel.
	maxStretch, batchStretch, highLevel = 8, 5, 25
	// minTaskRate is how many tasks start per second and processor at the highest level.
	minTaskRate = 5
	// From sheddingLevel, the sends in flight are limited to minInFlight plus those of maxQueueTime.
	sheddingLevel, minInFlight, maxQueueTime = 90, 16, 400 * time.Millisecond
)

// Config connects a Monitor to the node's admission control.
type Config struct {
	// Sends returns the number of clients' sends that have completed.
	Sends func() uint64
	// LimitSends limits the sends in flight; 0 lifts the limit.
	LimitSends func(inFlight int)
	// Delay replaces the measurement of the wait for a processor. For tests.
	Delay func() time.Duration
}

// Monitor tracks a node's pressure. It is safe for concurrent use.
type Monitor struct {
	cfg    Config
	events atomic.Uint64
	level  atomic.Int32
	turn   chan struct{} // a lock with a fair queue, for tasks
	tasks  *rate.Limiter
}

// New returns a Monitor at level 0.
func New(cfg Config) *Monitor {
	return &Monitor{cfg: cfg, turn: make(chan struct{}, 1), tasks: rate.NewLimiter(rate.Inf, 1)}
}

// Applied counts an event of a local replica.
func (m *Monitor) Applied() { m.events.Add(1) }

// High reports whether work that can wait for minutes should.
func (m *Monitor) High() bool { return m.level.Load() >= highLevel }

// Stretch returns an interval of background work, which is longer under pressure.
func (m *Monitor) Stretch(d time.Duration) time.Duration {
	level := time.Duration(m.level.Load())
	return d + d*(maxStretch-1)*level/maxLevel*level/maxLevel
}

// BatchInterval is like [Monitor.Stretch] for a short interval in which frames are collected. It grows
// at once, because that delays little and saves much.
func (m *Monitor) BatchInterval(d time.Duration) time.Duration {
	return max(m.Stretch(d), d+d*(batchStretch-1)*time.Duration(min(m.level.Load(), highLevel))/highLevel)
}

// Wait returns when a small background task may start, or ctx has ended. Tasks start in order.
func (m *Monitor) Wait(ctx context.Context) {
	if m.level.Load() == 0 {
		return
	}
	select {
	case m.turn <- struct{}{}:
		_ = m.tasks.Wait(ctx) // the caller notices that ctx has ended
		<-m.turn
	case <-ctx.Done():
	}
}

// Run adjusts the level until ctx ends.
func (m *Monitor) Run(ctx context.Context) error {
	var sends, activity meter
	for interval := idleInterval; ctx.Err() == nil; {
		delay := m.measureDelay(ctx, interval)
		completed, now := m.cfg.Sends(), time.Now()
		sendRate, busy := sends.update(completed, now), activity.update(completed+m.events.Load(), now) >= busyRate
		level := m.level.Load()
		if busy && delay > minDelay+(maxDelay-minDelay)*time.Duration(level)/maxLevel {
			level = min(maxLevel, level+rise)
		} else {
			level = max(0, level-1)
		}
		m.setLevel(level, sendRate)
		if interval = idleInterval; busy || level > 0 {
			interval = sampleInterval
		}
	}
	return nil
}

// measureDelay sleeps, and returns how much longer it took until the goroutines that were ready had run.
func (m *Monitor) measureDelay(ctx context.Context, sleep time.Duration) time.Duration {
	due := time.Now().Add(sleep)
	backoff.Sleep(ctx, sleep)
	if m.cfg.Delay != nil {
		return m.cfg.Delay()
	}
	runtime.Gosched()
	return time.Since(due)
}

func (m *Monitor) setLevel(level int32, sendRate float64) {
	if m.level.Swap(level) == 0 && level == 0 {
		return
	}
	taskRate, burst, inFlight := rate.Inf, 1, 0
	if level > 0 {
		slack := float64(maxLevel) / float64(level)
		perSecond := minTaskRate * float64(runtime.GOMAXPROCS(0)) * slack * slack
		taskRate, burst = rate.Limit(perSecond), 1+int(perSecond*sampleInterval.Seconds()*2)
	}
	if level >= sheddingLevel {
		inFlight = minInFlight + int(sendRate*maxQueueTime.Seconds())
	}
	m.tasks.SetLimit(taskRate)
	m.tasks.SetBurst(burst)
	m.cfg.LimitSends(inFlight)
}

// meter averages the rate of a counter over about a second.
type meter struct {
	count uint64
	at    time.Time
	rate  float64
}

func (m *meter) update(count uint64, now time.Time) (perSecond float64) {
	if elapsed := now.Sub(m.at).Seconds(); !m.at.IsZero() && elapsed > 0 {
		kept := math.Exp(-elapsed)
		m.rate = kept*m.rate + (1-kept)*float64(count-m.count)/elapsed
	}
	m.count, m.at = count, now
	return m.rate
}

var levelMetric = metric.New("pressure_ratio", "How far background work yields to chat for lack of CPU, from 0 to 1. From 0.9, sends may be refused.")

// Collect reports the level.
func (m *Monitor) Collect(sink metric.Sink) {
	sink.Gauge(levelMetric, float64(m.level.Load())/maxLevel)
}

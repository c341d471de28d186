// Package pressure makes a node's background work yield to chat when the node is short of CPU.
//
// The commit window is zero while the node and its machine have CPU to spare, and grows with their use.
//
// A [Monitor] also measures how long a goroutine waits for a processor. While that is long and the node is
// busy, its level rises. The node first batches, which delays little: the commit window's limit grows, and then
// the intervals of updates. Only a lasting queue for the processors raises the level further. Background tasks
// then get a shrinking share of the node's work. At the highest level the monitor also limits the sends in
// flight to what the node completes within maxQueueTime, so that further ones are refused at once and the
// accepted ones stay fast.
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
	"github.com/starling-im/starling/internal/tasks/procs"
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
	// The limit of the commit window is highest from windowLevel, and batches are from batchLevel.
	windowLevel, batchLevel, highLevel = 8, 20, 25
	// Beyond batchLevel, only a run of lastingSamples slow samples raises the level. A host that stalls, or a
	// burst, delays single samples although the node has time to spare, and throttling would gain nothing.
	lastingSamples = 4
	// With fully used processors, the commit window is fullWindow at level 0, and grows to maxWindow.
	fullWindow, maxWindow = 25 * time.Millisecond, 40 * time.Millisecond
	// maxStretch is the factor on intervals at the highest level. At batchLevel, batchStretch is that on
	// batches, and updateStretch that on clients' updates.
	maxStretch, batchStretch, updateStretch = 8, 5, 3
	// At the highest level, tasks are minTaskShare of the node's work, and at least minTaskRate per second
	// and processor. A task costs about as much CPU as a send or an applied event.
	minTaskShare, minTaskRate = 0.1, 5
	// From sheddingLevel, the sends in flight are limited to minInFlight plus those of maxQueueTime.
	sheddingLevel, minInFlight, maxQueueTime = 90, 16, 400 * time.Millisecond
)

// Config connects a Monitor to the node's admission control.
type Config struct {
	// Sends returns the number of clients' sends that have completed.
	Sends func() uint64
	// LimitSends limits the sends in flight; 0 lifts the limit.
	LimitSends func(inFlight int)
	// CPUTime reads the CPU use; see ReadCPUTime. If it is nil, the processors count as fully used.
	CPUTime func() CPUTime
	// Delay replaces the measurement of the wait for a processor. For tests.
	Delay func() time.Duration
}

// Monitor tracks a node's pressure. It is safe for concurrent use.
type Monitor struct {
	cfg    Config
	events atomic.Uint64
	level  atomic.Int32
	// windowPermille is the share of its limit that the commit window has.
	windowPermille atomic.Int32
	turn           chan struct{} // a lock with a fair queue, for tasks
	tasks          *rate.Limiter
}

// New returns a Monitor at level 0.
func New(cfg Config) *Monitor {
	m := &Monitor{cfg: cfg, turn: make(chan struct{}, 1), tasks: rate.NewLimiter(rate.Inf, 1)}
	if cfg.CPUTime == nil {
		m.windowPermille.Store(1000)
	}
	return m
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
	return max(m.Stretch(d), m.ramp(d, d*batchStretch, 0, batchLevel))
}

// CommitWindow returns the least time between the Raft entries of a busy group. It follows the CPU use.
// A lasting queue for the processors raises it too, because the use misses some limits of a container.
func (m *Monitor) CommitWindow() time.Duration {
	byUse := m.ramp(fullWindow, maxWindow, 0, windowLevel) * time.Duration(m.windowPermille.Load()) / 1000
	byQueue := m.ramp(0, maxWindow, batchLevel, highLevel)
	return max(byUse, byQueue).Truncate(time.Millisecond) // a shorter timer would cost more than it saves
}

// UpdateInterval returns the interval of a client's updates. It grows after the commit window.
func (m *Monitor) UpdateInterval(d time.Duration) time.Duration {
	return m.ramp(d, d*updateStretch, windowLevel, batchLevel)
}

// ramp grows linearly from least to most between two levels.
func (m *Monitor) ramp(least, most time.Duration, from, to int32) time.Duration {
	level := min(max(m.level.Load(), from), to)
	return least + (most-least)*time.Duration(level-from)/time.Duration(to-from)
}

// Wait returns when a small background task may start, or ctx has ended. Tasks start in order.
func (m *Monitor) Wait(ctx context.Context) {
	if m.level.Load() <= batchLevel {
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
	var sends, work meter
	var use useMeter
	slowSamples := 0 // in a row
	for interval := idleInterval; ctx.Err() == nil; {
		delay := m.measureDelay(ctx, interval)
		completed, now := m.cfg.Sends(), time.Now()
		sendRate, workRate := sends.update(completed, now), work.update(completed+m.events.Load(), now)
		level, busy := m.level.Load(), workRate >= busyRate
		slowSamples++
		if !busy || delay <= minDelay+(maxDelay-minDelay)*time.Duration(level)/maxLevel {
			slowSamples = 0
		}
		level = nextLevel(level, slowSamples)
		m.setLevel(level, sendRate, workRate)
		m.adjustWindow(&use, busy, now)
		interval = idleInterval
		if level > 0 || busy && !procs.Reduced() { // a reduced node has CPU to spare
			interval = sampleInterval
		}
	}
	return nil
}

// adjustWindow reads the CPU use when that is due. A node that is not busy has too few entries to save any.
func (m *Monitor) adjustWindow(use *useMeter, busy bool, now time.Time) {
	switch {
	case m.cfg.CPUTime == nil:
		return
	case !busy:
		*use = useMeter{}
	case now.Sub(use.at) >= useInterval:
		use.update(m.cfg.CPUTime(), now)
	}
	m.windowPermille.Store(int32(1000 * use.windowShare()))
}

func nextLevel(level int32, slowSamples int) int32 {
	switch {
	case slowSamples == 0:
		return max(0, level-1)
	case slowSamples >= lastingSamples:
		return min(maxLevel, level+rise)
	}
	return max(level, min(batchLevel, level+rise))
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

func (m *Monitor) setLevel(level int32, sendRate, workRate float64) {
	if m.level.Swap(level) == 0 && level == 0 {
		return
	}
	taskRate, burst, inFlight := rate.Inf, 1, 0
	if level > batchLevel {
		// A share follows the machine's speed and the load, which a fixed rate would not.
		share := 1 - (1-minTaskShare)*float64(level-batchLevel)/(maxLevel-batchLevel)
		perSecond := max(workRate*share/(1-share), minTaskRate*float64(procs.Count()))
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

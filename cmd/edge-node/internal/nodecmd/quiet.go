package nodecmd

import (
	"context"
	"os"
	"runtime/metrics"
	"time"

	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/internal/backoff"
	"github.com/starling-im/starling/internal/tasks/procs"
)

// Most of a quiet node's CPU time goes into waking threads that find nothing to do. So it runs on one
// processor, and lets the kernel merge its timers.
const (
	// A node is quiet after it has used less than quietPercent of a core for quietInterval.
	quietInterval, quietPercent = 2 * time.Second, 12
	// Every loadInterval, a quiet node checks whether it has used loadBurst more than loadPercent of a core.
	loadInterval, loadBurst, loadPercent = 100 * time.Millisecond, 30 * time.Millisecond, 15
	// maxQuietScanBytes bounds the memory that a quiet node's garbage collection scans. The runtime adds no
	// processor during a collection, so it must be short.
	maxQuietScanBytes = 64 << 20
	// slackRetryDelay separates the attempts to end the timer slack.
	slackRetryDelay = 10 * time.Millisecond
)

// ownsProcess is set by OwnProcess.
var ownsProcess bool

// OwnProcess lets the command run tune the whole process for its node. Only a main function may call it.
func OwnProcess() { ownsProcess = true }

// A governor gives a quiet node one processor, and a busy one all.
type governor struct {
	// ready reports whether the node has started. Its store sizes caches by GOMAXPROCS when it opens.
	ready           func() bool
	cpuTime         func() time.Duration
	scanBytes       func() uint64
	reduce, restore func()
	// relaxTimers begins or ends the timer slack, which costs a busy node throughput. It reports false
	// if that must be tried again later.
	relaxTimers func(relax bool) bool
}

// governRuntime runs a governor until ctx ends. It leaves the processors alone if GOMAXPROCS is set.
func governRuntime(ctx context.Context, ready func() bool) {
	if _, known := cli.ProcessorTime(); !known {
		return
	}
	g := governor{
		ready: ready, scanBytes: scanBytes, reduce: procs.Reduce, restore: procs.Restore, relaxTimers: timerRelaxer(),
		cpuTime: func() time.Duration {
			used, _ := cli.ProcessorTime()
			return used
		},
	}
	if os.Getenv("GOMAXPROCS") != "" {
		g.reduce, g.restore = func() {}, func() {}
	}
	g.run(ctx)
}

func (g governor) run(ctx context.Context) {
	for ctx.Err() == nil {
		if !g.awaitQuiet(ctx) || !g.relaxTimers(true) {
			continue
		}
		g.reduce()
		g.awaitLoad(ctx)
		g.restore()
		for failures := 0; !g.relaxTimers(false) && ctx.Err() == nil; failures++ {
			backoff.Sleep(ctx, backoff.Exponential(slackRetryDelay, time.Second, failures))
		}
	}
}

// awaitQuiet waits for one interval, and reports whether the node was quiet.
func (g governor) awaitQuiet(ctx context.Context) bool {
	if g.excess(ctx, quietInterval, quietPercent) >= 0 || ctx.Err() != nil {
		return false
	}
	return g.scanBytes() <= maxQuietScanBytes && g.ready()
}

// awaitLoad returns when the node needs its processors, or ctx has ended.
func (g governor) awaitLoad(ctx context.Context) {
	var debt time.Duration
	for check := 1; debt <= loadBurst && ctx.Err() == nil; check++ {
		debt = max(0, debt+g.excess(ctx, loadInterval, loadPercent))
		if check%int(quietInterval/loadInterval) == 0 && g.scanBytes() > maxQuietScanBytes {
			return
		}
	}
}

// excess sleeps, and returns how much more than a share of one core the process has used meanwhile.
func (g governor) excess(ctx context.Context, sleep, percent time.Duration) time.Duration {
	before := g.cpuTime()
	backoff.Sleep(ctx, sleep)
	return g.cpuTime() - before - sleep*percent/100
}

// scanBytes returns how much memory a garbage collection scans.
func scanBytes() uint64 {
	s := []metrics.Sample{{Name: "/gc/scan/total:bytes"}}
	metrics.Read(s)
	return s[0].Value.Uint64()
}

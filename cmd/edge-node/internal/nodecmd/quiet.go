package nodecmd

import (
	"context"
	"os"
	"runtime/metrics"
	"time"

	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/internal/backoff"
	"github.com/starling-im/starling/internal/procs"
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
}

// governProcessors runs a governor until ctx ends, unless the operator has set GOMAXPROCS.
func governProcessors(ctx context.Context, ready func() bool) {
	if _, known := cli.ProcessorTime(); !known || os.Getenv("GOMAXPROCS") != "" {
		return
	}
	cpuTime := func() time.Duration {
		used, _ := cli.ProcessorTime()
		return used
	}
	governor{ready: ready, cpuTime: cpuTime, scanBytes: scanBytes, reduce: procs.Reduce, restore: procs.Restore}.run(ctx)
}

func (g governor) run(ctx context.Context) {
	for ctx.Err() == nil {
		if g.excess(ctx, quietInterval, quietPercent) < 0 && g.mayReduce() {
			g.reduce()
			g.awaitLoad(ctx)
			g.restore()
		}
	}
}

func (g governor) mayReduce() bool {
	return procs.Count() > 1 && g.scanBytes() <= maxQuietScanBytes && g.ready()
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

package nodecmd

import (
	"context"
	"os"
	"runtime/debug"
	"sync/atomic"
	"time"

	"github.com/KimMachineGun/automemlimit/memlimit"

	"github.com/starling-im/starling"
)

const (
	// paceInterval is how often the pacer looks at the node.
	paceInterval = time.Second
	// A node is busy for busyIntervals after an interval with at least busyDeliveries, or in which
	// it has allocated busyBytes, as a replica under load does.
	busyBytes      = 16 << 20
	busyDeliveries = 100
	busyIntervals  = 10
	// stormSessions is the growth of sessions in one interval that counts as a connection storm.
	// Rare collections would then scatter the new connections among the garbage of handshakes.
	stormSessions = 100
	// A busy node lets garbage grow to the machine's memory divided by machineShare, between minHeadroom
	// and maxHeadroom. It allows at most maxBusyGCPercent of the live heap, and the memory limit divided
	// by headroomShare.
	minHeadroom      = 128 << 20
	maxHeadroom      = 512 << 20
	machineShare     = 32
	maxBusyGCPercent = 200
	headroomShare    = 8
	// gcPercentStep rounds the percentage, because each change stops the world.
	gcPercentStep = 10
)

// gcPacer makes garbage collections rarer while a node is busy. Marking the state of
// 2,000 QUIC connections takes a quarter of a second on two cores, and delays deliveries meanwhile.
// At gcPercent, that happens often enough to set the p99.
type gcPacer struct {
	busy atomic.Bool

	last      starling.Stats
	allocated uint64 // bytes since the process started, at the time of last
	remaining int    // intervals for which the node still counts as busy
}

// run adjusts the collector until ctx ends. It leaves the percentage alone if GOGC is set.
func (p *gcPacer) run(ctx context.Context, stats func() starling.Stats) {
	tick := time.NewTicker(paceInterval)
	defer tick.Stop()
	machine, _ := memlimit.FromSystem() // 0 if it is unknown
	for current := gcPercent; ; {
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
		want := gcPercent
		if p.observe(stats(), readMemory().allocated) {
			want = busyGCPercent(liveBytes(), uint64(debug.SetMemoryLimit(-1)), machine)
		}
		if want != current && os.Getenv("GOGC") == "" {
			debug.SetGCPercent(want)
			current = want
		}
	}
}

// observe takes the state at the end of an interval, and reports whether the node is busy.
func (p *gcPacer) observe(now starling.Stats, allocated uint64) bool {
	switch {
	case now.Sessions-p.last.Sessions >= stormSessions:
		p.remaining = 0
	case now.Deliveries-p.last.Deliveries >= busyDeliveries, p.allocated > 0 && allocated-p.allocated >= busyBytes:
		p.remaining = busyIntervals
	case p.remaining > 0:
		p.remaining--
	}
	p.last, p.allocated = now, allocated
	p.busy.Store(p.remaining > 0)
	return p.remaining > 0
}

// busyGCPercent returns GOGC for a busy node with a live heap, a memory limit and the machine's memory, in bytes.
func busyGCPercent(live, limit, machine uint64) int {
	headroom := min(max(minHeadroom, machine/machineShare), maxHeadroom, limit/headroomShare)
	percent := headroom * 100 / max(live, 1)
	return int(min(max(percent-percent%gcPercentStep, gcPercent), maxBusyGCPercent))
}

package nodecmd

import (
	"context"
	"log/slog"
	"math"
	"os"
	"runtime/debug"
	"runtime/metrics"
	"time"

	"github.com/KimMachineGun/automemlimit/memlimit"

	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
)

const (
	// memoryInterval is how often a node checks whether it is idle. It is idle if it has allocated
	// at most quietLeast, or a quarter of the live heap, since the last check.
	memoryInterval = 10 * time.Second
	quietLeast     = 8 << 20
	// gcPercent is the default for GOGC. With Go's default of 100, an idle connection holds 6 KiB
	// more in fragmented heap, and acknowledged messages cost the same or slightly more.
	gcPercent = 50
	// minSlack is the fewest bytes worth returning to the system.
	minSlack = 8 << 20
)

// memory holds heap statistics in bytes.
type memory struct{ allocated, live, held uint64 }

// readMemory reads the total allocation, the live heap and the memory that the heap holds.
func readMemory() memory {
	s := []metrics.Sample{
		{Name: "/gc/heap/allocs:bytes"}, {Name: "/gc/heap/live:bytes"}, {Name: "/memory/classes/heap/free:bytes"},
		{Name: "/memory/classes/heap/objects:bytes"}, {Name: "/memory/classes/heap/unused:bytes"},
	}
	metrics.Read(s)
	return memory{s[0].Value.Uint64(), s[1].Value.Uint64(), s[2].Value.Uint64() + s[3].Value.Uint64() + s[4].Value.Uint64()}
}

// slack reports whether the process has been idle since before and holds much unused memory.
func (m memory) slack(before memory) bool {
	return m.allocated-before.allocated < max(quietLeast, m.live/4) && m.held > m.live+max(minSlack, m.live/4)
}

// setGCPercent applies gcPercent unless GOGC is set.
func setGCPercent() {
	if os.Getenv("GOGC") == "" {
		debug.SetGCPercent(gcPercent)
	}
}

const (
	// lowMemoryPercent is the share of the memory limit above which a node refuses new clients. The
	// live heap may grow by half before the next collection.
	lowMemoryPercent = 60
	// Above nearlyLowMemoryPercent, it refuses those of an app that holds most of the sessions.
	nearlyLowMemoryPercent = 55
)

// limitMemory passes the cgroup's limit or the machine's memory on to the runtime, unless GOMEMLIMIT
// is set. It returns the bytes that the node may use, or 0 if that is unknown.
func limitMemory(log *slog.Logger, cgroup, machine memlimit.Provider) uint64 {
	if os.Getenv("GOMEMLIMIT") == "" {
		debug.SetMemoryLimit(min(usable(cgroup), usable(machine)))
	}
	most := uint64(min(debug.SetMemoryLimit(-1), usable(machine)))
	if most > 1<<50 {
		most = 0
	}
	log.Debug("memory limit", "bytes", most)
	return most
}

// usable returns the part of some memory that the runtime may use, or math.MaxInt64 if it is unknown.
func usable(memory memlimit.Provider) int64 {
	bytes, err := memory()
	if err != nil || bytes == 0 || bytes >= math.MaxInt64 {
		return math.MaxInt64
	}
	return int64(bytes / 10 * 9) // leave the rest for the kernel's socket buffers
}

// heapAbove returns a function that reports whether the live heap exceeds a percentage of the
// available bytes, or nil if those are unknown.
func heapAbove(available, percent uint64) func() bool {
	if available == 0 {
		return nil
	}
	return func() bool { return liveBytes() > available/100*percent }
}

// liveBytes returns the live heap as of the last collection.
func liveBytes() uint64 {
	s := []metrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/memory/classes/heap/stacks:bytes"}}
	metrics.Read(s)
	return s[0].Value.Uint64() + s[1].Value.Uint64()
}

// processUsage returns the CPU time of this process, and the memory that the Go runtime holds.
func processUsage() (cpu time.Duration, held uint64) {
	s := []metrics.Sample{{Name: "/memory/classes/total:bytes"}, {Name: "/memory/classes/heap/released:bytes"}}
	metrics.Read(s)
	cpu, _ = cli.ProcessorTime()
	return cpu, s[0].Value.Uint64() - s[1].Value.Uint64()
}

// releaseIdleMemory returns memory to the system whenever the node becomes idle, such as after a
// reconnect storm. The runtime alone keeps twice the live heap for minutes. It forces a collection,
// so it waits while the node is busy with deliveries.
func releaseIdleMemory(ctx context.Context, busy func() bool) {
	tick := time.NewTicker(memoryInterval)
	defer tick.Stop()
	var left uint64 // memory held after the last release; some cannot be released
	for before := readMemory(); ; {
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
		now := readMemory()
		if !busy() && now.slack(before) && now.held > left+minSlack/2 {
			debug.FreeOSMemory()
			now = readMemory()
			left = now.held
		}
		before = now
	}
}

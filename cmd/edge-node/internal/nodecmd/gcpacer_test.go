package nodecmd

import (
	"context"
	"math"
	"runtime/debug"
	"runtime/metrics"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling"
)

func TestBusyGCPercent(t *testing.T) {
	const mib, unlimited = 1 << 20, math.MaxInt64
	for _, c := range []struct {
		live, limit uint64
		want        int
	}{
		{0, unlimited, maxBusyGCPercent},
		{20 * mib, unlimited, maxBusyGCPercent},
		{100 * mib, unlimited, 120},
		{1000 * mib, unlimited, gcPercent},
		{50 * mib, 400 * mib, 100},
		{200 * mib, 400 * mib, gcPercent},
	} {
		if got := busyGCPercent(c.live, c.limit, 1024*mib); got != c.want {
			t.Errorf("%d bytes live, limit %d: %d%%, want %d%%", c.live, c.limit, got, c.want)
		}
	}
	for machine, want := range map[uint64]int{0: gcPercent, 8192 * mib: 80, 65536 * mib: 170} {
		if got := busyGCPercent(300*mib, unlimited, machine); got != want {
			t.Errorf("on a machine with %d bytes: %d%%, want %d%%", machine, got, want)
		}
	}
}

func TestGCPacerTellsTrafficFromStorms(t *testing.T) {
	var p gcPacer
	var stats starling.Stats
	allocated := uint64(10 * busyBytes) // by the start
	step := func(what string, sessions int, deliveries uint64, want bool) {
		t.Helper()
		stats.Sessions += sessions
		stats.Deliveries += deliveries
		if got := p.observe(stats, allocated); got != want || p.busy.Load() != want {
			t.Fatalf("%s: busy is %v", what, got)
		}
	}
	step("few deliveries", 0, busyDeliveries-1, false)
	step("traffic", stormSessions-1, busyDeliveries, true)
	step("a storm", stormSessions, 10*busyDeliveries, false)
	step("traffic while clients leave", -stormSessions, busyDeliveries, true)
	for range busyIntervals - 1 {
		step("a pause", 0, 0, true)
	}
	step("silence", 0, 0, false)
	allocated += busyBytes
	step("replication", 0, 0, true)
}

func TestGCPacerSetsAndRestoresThePercentage(t *testing.T) {
	percent := func() uint64 {
		s := []metrics.Sample{{Name: "/gc/gogc:percent"}}
		metrics.Read(s)
		return s[0].Value.Uint64()
	}
	defer debug.SetGCPercent(debug.SetGCPercent(gcPercent))
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(math.MaxInt64))
	for _, gogc := range []string{"", "50"} {
		t.Setenv("GOGC", gogc)
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			var deliveries atomic.Uint64
			go new(gcPacer).run(ctx, func() starling.Stats { return starling.Stats{Deliveries: deliveries.Load()} })
			deliveries.Store(busyDeliveries)
			<-time.After(paceInterval)
			synctest.Wait()
			if got := percent(); (got > gcPercent) != (gogc == "") {
				t.Errorf("GOGC=%q, busy: %d%%", gogc, got)
			}
			<-time.After(busyIntervals * paceInterval)
			synctest.Wait()
			if got := percent(); got != gcPercent {
				t.Errorf("GOGC=%q, idle again: %d%%", gogc, got)
			}
		})
	}
}

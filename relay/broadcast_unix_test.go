//go:build unix

package relay

import (
	"fmt"
	"syscall"
	"testing"
	"time"

	"github.com/starling-im/starling/wire"
)

// BenchmarkBroadcast measures the CPU cost of a typing broadcast, and how long it blocks a link's
// reader that delivers an update for another room.
func BenchmarkBroadcast(b *testing.B) {
	for _, size := range []int{1000, 10_000} {
		b.Run(fmt.Sprint(size), func(b *testing.B) { benchmarkBroadcast(b, size, false) })
		b.Run(fmt.Sprint(size, "-received"), func(b *testing.B) { benchmarkBroadcast(b, size, true) })
	}
}

func benchmarkBroadcast(b *testing.B, size int, received bool) {
	x := NewSignals(SignalsConfig{Self: "fra", Parent: func(Subject) string { return "" }})
	go x.Run(b.Context())
	about := Subject{App: "demo", Room: "r"}
	frames := addListeners(x, about, size)
	await := func(n int64) {
		time.Sleep(wire.AggregateEvery)
		for frames.Load() < n {
			time.Sleep(2 * time.Millisecond)
		}
	}
	await(int64(size))
	var limit time.Duration
	stop, stopped := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(stopped)
		for received {
			select {
			case <-stop:
				return
			case <-time.After(200 * time.Microsecond):
			}
			began := time.Now()
			x.HearParent("iad", &wire.Aggregate{App: "demo", Room: "other"})
			limit = max(limit, time.Since(began))
		}
	}()
	before := cpuTime()
	for k := 0; b.Loop(); k++ {
		delivered := frames.Load()
		x.typing(about, "bob", k%2 == 0)
		await(delivered + int64(size))
	}
	used := cpuTime() - before
	close(stop)
	<-stopped
	if received {
		b.ReportMetric(float64(limit.Microseconds()), "µs-waited-at-most")
	} else {
		b.ReportMetric(float64(used.Nanoseconds())/float64(b.N)/float64(size), "ns-of-processor/listener")
	}
}

// cpuTime returns the CPU time that the process has used.
func cpuTime() time.Duration {
	var u syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &u)
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

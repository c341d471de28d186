package mesh_test

import (
	"cmp"
	"runtime"
	"time"

	"github.com/starling-im/starling/internal/testkit/oracle"
)

// poolsEmptyWithin exceeds the time for which nodes keep idle streams for file transfers.
const poolsEmptyWithin = 2 * time.Minute

// countGoroutines records the goroutines of an idle world, so that the oracle can find leaks.
// A pass of file repair leaves pooled streams with four goroutines each, so it waits for those to close.
func (l *life) countGoroutines() {
	slack := 20 * len(l.Peers) // about ten per node are transient
	count := runtime.NumGoroutine()
	l.baseline = cmp.Or(l.baseline, count)
	for deadline := time.Now().Add(poolsEmptyWithin); count > l.baseline+slack && time.Now().Before(deadline); {
		time.Sleep(time.Second)
		count = runtime.NumGoroutine()
	}
	l.Rec.Add(oracle.Measure{Who: "world", What: "goroutines", Value: float64(count), Limit: float64(slack), At: time.Now().UnixNano(), Idle: true})
}

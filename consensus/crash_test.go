package consensus

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
)

func quickSnapshots(cfg *Config) {
	cfg.SnapshotEvery, cfg.TrailingLogs, cfg.SnapshotInterval = 20, 10, 50*time.Millisecond
}

// quickFlushes is quickSnapshots with buffers so small that some flushes are tables.
func quickFlushes(cfg *Config) {
	quickSnapshots(cfg)
	cfg.BufferBytes = 64 << 10
}

// All disks lose their unsynced writes 50 times, or 500 with STARLING_LONG, at each failpoint in turn.
// The group recovers each time without an operator.
func TestCrashes(t *testing.T) {
	seeds := uint64(1)
	if os.Getenv("STARLING_LONG") != "" {
		seeds = 10
	}
	for seed := range seeds {
		if lost := crashes(t, seed, 50, allCrashPoints, quickFlushes, func(*cluster) {}); len(lost) > 0 {
			t.Errorf("seed %d: %s", seed, summarize(lost))
		}
	}
}

// TestCrashesNoSync is the control: without syncs the same test must fail.
func TestCrashesNoSync(t *testing.T) {
	lost := crashes(t, 0, 50, commonCrashPoints, func(cfg *Config) { quickSnapshots(cfg); cfg.NoSync = true }, func(*cluster) {})
	if len(lost) == 0 {
		t.Error("nothing is lost without syncs: the test proves nothing")
	}
	t.Logf("without syncs: %s", summarize(lost))
}

// crashes repeatedly crashes all nodes under load, and returns the lost or diverging commands. It
// calls before ahead of each crash, and fails the test if a crash misses its point.
func crashes(t *testing.T, seed uint64, rounds int, points []crashPoint, config func(*Config), before func(*cluster)) (lost []string) {
	synctest.Test(t, func(t *testing.T) {
		rng := rand.New(rand.NewPCG(1, 2+seed))
		var trap trap
		config := trap.install(config)
		c := newCluster(t, config, "a", "b", "c")
		acked := map[string]uint64{}
		for crash := range rounds {
			c.startAll(threeVoters)
			l := c.leader(1)
			if lost = missing(t, c, l, acked); len(lost) > 0 {
				break // the logs have diverged
			}
			stop := load(c, l, crash, acked)
			before(c)
			time.Sleep(time.Duration(rng.IntN(100)) * time.Millisecond)
			next, point := newCluster(t, config, "a", "b", "c"), points[crash%len(points)]
			wait := trap.arm(t, point, func(node string, p failpoint) bool {
				return p == point.at && (node == l) == point.leader && (!point.inFlight || stop.inFlight.Load() > 0)
			}, func() {
				// Disconnect first, so that writes after a disk was cloned are never acknowledged.
				for _, name := range c.names {
					c.isolate(name, true)
				}
				acked = stop.acked()
				for _, name := range c.names {
					cfg := vfs.CrashCloneCfg{UnsyncedDataPercent: rng.IntN(2) * rng.IntN(100), RNG: rng}
					next.nodes[name].fs = c.nodes[name].fs.(*vfs.MemFS).CrashClone(cfg)
				}
			})
			wait()
			c.stopAll()
			stop.end()
			c = next
		}
		c.stopAll()
	})
	return lost
}

// missing lists the acknowledged commands that are not at their acknowledged position, and the
// differences between replicas.
func missing(t *testing.T, c *cluster, l string, acked map[string]uint64) (lost []string) {
	eventually(t, "barrier", func() bool { return c.host(l).Barrier(context.Background(), 1) == nil })
	all := history(t, c.host(l), 1)
	for _, name := range c.names {
		eventually(t, name+" catches up", func() bool { return historyLen(t, c.host(name), 1) >= len(all) })
		got := history(t, c.host(name), 1)
		if len(got) < len(all) {
			t.Fatalf("%s stores %d commands, want at least %d", name, len(got), len(all))
		}
		for i, cmd := range got[:len(all)] {
			if cmd != all[i] {
				lost = append(lost, fmt.Sprintf("%s has %s as number %d, %s has %s", name, cmd, i+1, l, all[i]))
			}
		}
	}
	first := make(map[string]int, len(all))
	for i, cmd := range slices.Backward(all) {
		first[cmd] = i + 1
	}
	for cmd, seq := range acked {
		if at := first[cmd]; uint64(at) != seq {
			lost = append(lost, fmt.Sprintf("%s was acked as number %d and is number %d of %d", cmd, seq, at, len(all)))
		}
	}
	return lost
}

// summarize formats the number of losses and the first five.
func summarize(lost []string) string {
	return fmt.Sprintf("%d are lost or differ: %s", len(lost), strings.Join(lost[:min(len(lost), 5)], "; "))
}

// loader proposes commands until end is called.
type loader struct {
	mu   sync.Mutex
	got  map[string]uint64
	quit atomic.Bool
	wg   sync.WaitGroup

	inFlight atomic.Int32 // proposals without a result
}

func load(c *cluster, l string, round int, acked map[string]uint64) *loader {
	o := &loader{got: acked}
	for w := range 4 {
		o.wg.Go(func() {
			for i := 0; !o.quit.Load(); i++ {
				h := c.host(l)
				if h == nil {
					return
				}
				cmd := fmt.Sprintf("%d/%d/%d", round, w, i)
				done := make(chan struct{})
				o.inFlight.Add(1)
				h.Propose(1, []byte(cmd), func(r any, err error) {
					o.inFlight.Add(-1)
					if err == nil {
						o.mu.Lock()
						o.got[cmd] = r.(uint64)
						o.mu.Unlock()
					}
					close(done)
				})
				<-done
				time.Sleep(8 * time.Millisecond)
			}
		})
	}
	return o
}

func (o *loader) acked() map[string]uint64 {
	o.mu.Lock()
	defer o.mu.Unlock()
	m := map[string]uint64{}
	for k, v := range o.got {
		m[k] = v
	}
	return m
}

func (o *loader) end() {
	o.quit.Store(true)
	o.wg.Wait()
}

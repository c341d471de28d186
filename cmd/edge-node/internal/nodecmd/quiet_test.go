package nodecmd

import (
	"context"
	"runtime"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/internal/tasks/procs"
)

// governedNode is a process whose load the test sets.
type governedNode struct {
	mu      sync.Mutex
	percent time.Duration // of a core
	used    time.Duration // until since
	since   time.Time
	scanned uint64
	ready   bool
	reduced bool
	relaxed bool
	onDisk  bool // the next call of relaxTimers fails
}

func (n *governedNode) relaxTimers(relax bool) (done bool) {
	n.change(func() {
		done, n.onDisk = !n.onDisk, false
		if done {
			n.relaxed = relax
		}
	})
	return done
}

func locked[T any](n *governedNode, read func() T) func() T {
	return func() T {
		n.mu.Lock()
		defer n.mu.Unlock()
		return read()
	}
}

func (n *governedNode) cpuTime() time.Duration { return n.used + time.Since(n.since)*n.percent/100 }

func (n *governedNode) change(fn func()) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.used, n.since = n.cpuTime(), time.Now()
	fn()
}

func TestGovernor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := &governedNode{since: time.Now()}
		go governor{
			ready: locked(n, func() bool { return n.ready }), cpuTime: locked(n, n.cpuTime),
			scanBytes:   locked(n, func() uint64 { return n.scanned }),
			reduce:      func() { n.change(func() { n.reduced = true }) },
			restore:     func() { n.change(func() { n.reduced = false }) },
			relaxTimers: n.relaxTimers,
		}.run(t.Context())
		for _, step := range []struct {
			name    string
			change  func()
			lasts   time.Duration
			reduced bool
		}{
			{"starting", func() {}, time.Minute, false},
			{"quiet", func() { n.ready, n.percent = true, 5 }, 5 * time.Second, true},
			{"a short burst", func() { n.percent = 100 }, 20 * time.Millisecond, true},
			{"between the thresholds", func() { n.percent = 14 }, time.Minute, true},
			{"full load", func() { n.percent = 100 }, 150 * time.Millisecond, false},
			{"between the thresholds again", func() { n.percent = 14 }, time.Minute, false},
			{"quiet again", func() { n.percent = 5 }, 5 * time.Second, true},
			{"light load while the disk is busy", func() { n.percent, n.onDisk = 20, true }, time.Second, false},
			{"idle", func() { n.percent = 0 }, 5 * time.Second, true},
			{"a large heap", func() { n.scanned = 1 << 30 }, 3 * time.Second, false},
			{"a large heap for long", func() {}, time.Minute + time.Second, false},
		} {
			n.change(step.change)
			time.Sleep(step.lasts)
			synctest.Wait()
			n.change(func() {
				if n.reduced != step.reduced || n.relaxed != step.reduced {
					t.Errorf("%s: reduced is %t, and relaxed %t", step.name, n.reduced, n.relaxed)
				}
			})
		}
	})
}

func TestOperatorsProcessorsWin(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(2))
	for setting, want := range map[string]bool{"2": false, "": runtime.GOOS != "windows"} {
		t.Setenv("GOMAXPROCS", setting)
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithCancel(t.Context())
			go governRuntime(ctx, func() bool { return true })
			time.Sleep(time.Minute)
			if procs.Reduced() != want {
				t.Errorf("GOMAXPROCS=%q: reduced is %t", setting, !want)
			}
			cancel()
			synctest.Wait()
			if procs.Reduced() {
				t.Errorf("GOMAXPROCS=%q: the process stays reduced after the node has stopped", setting)
			}
		})
		runtime.GOMAXPROCS(2)
	}
}

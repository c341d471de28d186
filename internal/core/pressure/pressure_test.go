package pressure

import (
	"context"
	"math"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/time/rate"
)

func TestLevelFollowsTheDelayOfABusyNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var delay, perSecond, limit atomic.Int64
		var sends uint64
		last := time.Now()
		m := New(Config{
			Delay:      func() time.Duration { return time.Duration(delay.Load()) },
			LimitSends: func(inFlight int) { limit.Store(int64(inFlight)) },
			Sends: func() uint64 {
				sends, last = sends+uint64(time.Since(last).Seconds()*float64(perSecond.Load())), time.Now()
				return sends
			},
		})
		ctx, stop := context.WithCancel(t.Context())
		defer stop()
		go func() { _ = m.Run(ctx) }()
		for _, step := range []struct {
			what      string
			delay     time.Duration
			perSecond int64
			yields    bool
		}{
			{"an idle node on a slow machine", time.Second, 4, false},
			{"a busy node with enough CPU", minDelay, 1000, false},
			{"an overloaded node", 2 * maxDelay, 1000, true},
			{"afterwards", 0, 1000, false},
		} {
			delay.Store(int64(step.delay))
			perSecond.Store(step.perSecond)
			time.Sleep(10 * time.Second)
			start := time.Now()
			for range 1000 {
				m.Wait(ctx)
			}
			waited, stretched := time.Since(start) > 0, m.Stretch(time.Second) > time.Second
			if waited != step.yields || stretched != step.yields || m.High() != step.yields {
				t.Errorf("%s: tasks wait: %v, intervals grow: %v, high: %v", step.what, waited, stretched, m.High())
			}
			if got := limit.Load(); step.yields && (got < 400 || got > 420) || !step.yields && got != 0 {
				t.Errorf("%s: the limit is %d sends in flight", step.what, got)
			}
		}
	})
}

// startMonitor runs a monitor on a node with 1,000 sends a second.
func startMonitor(t *testing.T, delay func() time.Duration) *Monitor {
	start := time.Now()
	m := New(Config{
		Delay: delay, LimitSends: func(int) {},
		Sends: func() uint64 { return uint64(time.Since(start).Milliseconds()) },
	})
	go func() { _ = m.Run(t.Context()) }()
	return m
}

func TestStallingHostOnlyBatches(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		random := rand.New(rand.NewPCG(1, 2))
		m := startMonitor(t, func() time.Duration {
			if random.Float64() < 0.4 {
				return 60 * time.Millisecond
			}
			return 0
		})
		time.Sleep(5 * time.Second)
		var waited time.Duration
		for range 600 {
			time.Sleep(100 * time.Millisecond)
			start := time.Now()
			for range 250 {
				m.Wait(t.Context())
			}
			waited += time.Since(start)
		}
		if waited > time.Second || m.CommitWindow() != maxWindow {
			t.Errorf("tasks waited for %v in a minute, and the commit window is %v", waited, m.CommitWindow())
		}
	})
}

func TestBatchingComesBeforeThrottling(t *testing.T) {
	m := New(Config{LimitSends: func(int) {}})
	first := map[string]int32{}
	for level := int32(maxLevel); level >= 0; level-- {
		m.setLevel(level, 1000, 1000)
		for what, active := range map[string]bool{
			"window":  m.CommitWindow() > fullWindow,
			"updates": m.UpdateInterval(time.Second) > time.Second,
			"tasks":   m.tasks.Limit() != rate.Inf,
		} {
			if active {
				first[what] = level
			}
		}
	}
	if !slices.IsSorted([]int32{1, first["window"], first["updates"] - 1, first["tasks"] - 2}) {
		t.Errorf("the measures begin at the levels %v", first)
	}
}

func TestTasksKeepAShareOfAnOverloadedNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := startMonitor(t, func() time.Duration { return time.Second })
		time.Sleep(10 * time.Second)
		start := time.Now()
		const tasks = 1000
		for range tasks {
			m.Wait(t.Context())
		}
		sends := float64(time.Since(start).Milliseconds())
		if share := tasks / (tasks + sends); math.Abs(share-minTaskShare) > 0.01 {
			t.Errorf("tasks are %.3f of the work", share)
		}
	})
}

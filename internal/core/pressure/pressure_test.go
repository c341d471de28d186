package pressure

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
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

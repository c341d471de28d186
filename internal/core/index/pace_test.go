package index

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/room"
)

func TestBusyNodeSpreadsIndexingUnlessItFallsBehind(t *testing.T) {
	const step = 10 * time.Millisecond
	for _, c := range []struct {
		events         uint64
		roundAge, want time.Duration
	}{{1, 0, step}, {busyRate, 0, busyPause * step}, {busyRate, defaultDelay, step}} {
		synctest.Test(t, func(t *testing.T) {
			x, start := New(Config{}), time.Now()
			x.burst.add(c.events, start)
			x.pause(t.Context(), step, start.Add(-c.roundAge))
			if got := time.Since(start); got != c.want {
				t.Errorf("%+v: the pause is %v", c, got)
			}
		})
	}
}

func TestIndexingWaitsForTheEndOfABurst(t *testing.T) {
	const seconds = 10
	for rate, want := range map[uint64]time.Duration{
		burstRate / 4:         time.Second,
		burstRate * 2:         seconds * time.Second,
		maxDeferredEvents / 5: 5 * time.Second,
	} {
		synctest.Test(t, func(t *testing.T) {
			x, start := New(Config{}), time.Now()
			x.backlogOf(1)
			paused := make(chan time.Duration, 1)
			go func() {
				x.pause(t.Context(), time.Second, start)
				paused <- time.Since(start)
			}()
			for i := range uint64(seconds * 100) {
				x.noteChange(1, room.ID{App: "a", Room: "r"}, (i+1)*rate/100)
				<-time.After(time.Second / 100)
			}
			if got := <-paused; got < want || got > want+time.Second {
				t.Errorf("at %d events per second, the pause is %v, want about %v", rate, got, want)
			}
		})
	}
}

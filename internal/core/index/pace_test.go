package index

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/room"
)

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
				x.pause(t.Context(), time.Second)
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

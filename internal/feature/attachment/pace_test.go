package attachment

import (
	"runtime"
	"testing"
	"testing/synctest"
	"time"
)

func TestPacerLimitsOnlyABusyNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for gap, want := range map[time.Duration]time.Duration{100 * time.Millisecond: 0, 10 * time.Millisecond: time.Second} {
			var p pacer
			for range 2 * busyEvents {
				time.Sleep(gap)
				p.noteEvent()
			}
			if got := p.pause(busyRatePerCore * runtime.GOMAXPROCS(0)).Round(10 * time.Millisecond); got != want {
				t.Errorf("an event every %v: got a pause of %v, want %v", gap, got, want)
			}
			if time.Sleep(busyTime); p.pause(busyRatePerCore) != 0 {
				t.Error("the limit outlasts the events")
			}
		}
	})
}

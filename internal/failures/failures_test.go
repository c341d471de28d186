package failures

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"
)

func TestTracker(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var tracker Tracker
		fail := func(name string, times int) {
			for range times {
				tracker.Record(Webhook, "shop", name, "status 500")
			}
		}
		expect := func(when string, want int) {
			t.Helper()
			if got := len(tracker.Failing()); got != want {
				t.Fatalf("%s: %d are failing, want %d", when, got, want)
			}
		}
		fail("crm", minStreak-1)
		expect("after a short streak", 0)
		fail("crm", 1)
		expect("after a streak", 1)
		tracker.Record(Webhook, "shop", "crm", "")
		expect("after a success", 0)

		for i := range MaxTracked + 10 {
			fail(fmt.Sprint(i), minStreak)
		}
		expect("at the limit", MaxTracked)
		<-time.After(forgetAfter + time.Second)
		expect("without new attempts", 0)
	})
}

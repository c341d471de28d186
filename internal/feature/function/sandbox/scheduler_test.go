package sandbox

import (
	"context"
	"testing"
	"testing/synctest"
)

func TestSchedulerReservesSlotsAndTakesTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newScheduler(3, 2, 3)
		ctx, cancel := context.WithCancel(t.Context())
		granted := make(chan rune, 10)
		want := func(apps string) {
			t.Helper()
			synctest.Wait()
			got := ""
			for len(granted) > 0 {
				got += string(<-granted)
			}
			if got != apps {
				t.Fatalf("slots went to %q, want %q", got, apps)
			}
		}
		ask := func(apps string) {
			for _, app := range apps {
				go func() {
					if s.acquire(ctx, string(app)) == nil {
						granted <- app
					}
				}()
				synctest.Wait()
			}
		}
		ask("aaaaa")
		want("aa") // the third slot stays free
		if err := s.acquire(ctx, "a"); err != errQueueFull {
			t.Fatalf("got %v", err)
		}
		ask("bcd")
		want("b")
		s.release("a")
		want("c") // a has waited longer, but holds a slot
		go func() { _ = s.yield(ctx, "b") }()
		want("d")
		cancel()
		synctest.Wait()
		for _, app := range "acd" {
			s.release(string(app))
		}
		if s.free != 3 || len(s.apps) != 0 || len(s.queue) != 0 {
			t.Errorf("%d slots are free, and apps %v remain", s.free, s.apps)
		}
	})
}

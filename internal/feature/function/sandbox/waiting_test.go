package sandbox

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

// hangFor makes a call whose host call lasts until the deadline.
func hangFor(t *testing.T, p *Pool, timeout time.Duration) error {
	ctx, cancel := context.WithTimeout(t.Context(), timeout)
	defer cancel()
	c := callOf(waiter(1))
	c.Host = func(ctx context.Context, _ string, _ []byte) ([]byte, error) { <-ctx.Done(); return nil, nil }
	_, err := p.Call(ctx, c)
	return err
}

// occupy takes all of app a's slots, and frees them after a while.
func occupy(t *testing.T, s *scheduler, d time.Duration) {
	for range s.perApp {
		if err := s.acquire(t.Context(), "a"); err != nil {
			t.Fatal(err)
		}
		time.AfterFunc(d, func() { s.release("a") })
	}
}

func TestWaitingIsNotTheGuestsTimeout(t *testing.T) {
	const ms = time.Millisecond
	for name, c := range map[string]struct {
		callSlot, cpuSlot time.Duration // when one becomes free
		want              ErrorKind
	}{
		"call slot":  {1900 * ms, 0, Busy},
		"cpu slot":   {0, 1900 * ms, Busy},
		"both":       {600 * ms, 1200 * ms, Busy},
		"short wait": {400 * ms, 800 * ms, Timeout},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				p := localPool(t)
				mustCall(t, p, callOf(waiter(1)), "")
				occupy(t, p.calls, c.callSlot)
				occupy(t, p.current().local.cpu, c.cpuSlot)
				wantError(t, hangFor(t, p, 2*time.Second), c.want, "time")
			})
		})
	}
}

func TestWaitingBeforeAnUnavailableWorkerIsBusy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := New(Config{}) // it does not run, so its worker never starts
		wantError(t, hangFor(t, p, 2*time.Second), Unavailable, "starting")
		occupy(t, p.calls, 1900*time.Millisecond)
		wantError(t, hangFor(t, p, 2*time.Second), Busy, "waited")
	})
}

func TestHangingHandlersDoNotBlockBeforeSend(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := localPool(t)
		parked(t, p, "a", waiter(1), maxAppCalls+1)
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
		defer cancel()
		if _, err := p.Call(ctx, Call{App: "a", Module: waiter(1), Export: "beforeSend"}); err != nil {
			t.Error(err)
		}
	})
}

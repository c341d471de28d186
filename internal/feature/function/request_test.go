package function

import (
	"context"
	"net/netip"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/wire"
)

func TestOneAddressLeavesRequestsToOthers(t *testing.T) {
	var forwarded forwardedRequests
	var releases []func()
	fill := func(address string) (admitted int) {
		for range 100 {
			if release, err := forwarded.admit("demo", netip.MustParsePrefix(address), 1); err == nil {
				releases = append(releases, release)
				admitted++
			}
		}
		return admitted
	}
	if first, second := fill("192.0.2.1/32"), fill("192.0.2.2/32"); first != 24 || second != 8 {
		t.Errorf("two addresses got %d and %d requests, want 24 and 8", first, second)
	}
	for _, release := range releases {
		release()
	}
	if len(forwarded.byApp.apps)+len(forwarded.bySender.apps) > 0 {
		t.Errorf("counts remain: %v and %v", forwarded.byApp.apps, forwarded.bySender.apps)
	}
}

func TestRequestsWaitThroughABurst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var forwarded forwardedRequests
		var requests sync.WaitGroup
		var served atomic.Int32
		finish := make(chan struct{})
		for range 300 {
			requests.Go(func() {
				if forwarded.deliver(t.Context(), "demo", netip.Prefix{}, 1, func() error { <-finish; return nil }) == nil {
					served.Add(1)
				}
			})
			synctest.Wait()
		}
		close(finish)
		if requests.Wait(); served.Load() != 24+maxSenderWaitingRequests {
			t.Errorf("%d requests were served, want 24 and all that may wait", served.Load())
		}
	})
}

func TestRequestsWaitOnlyForWhatPasses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for failure, repeats := range map[*wire.Error]bool{
			wire.Errorf(wire.CodeUnavailable, "a dead leader"):                  true,
			wire.Errorf(wire.CodeRejected, "an exception"):                      false,
			wire.Errorf(wire.CodeRateLimited, "a daily quota").After(time.Hour): false,
			{Code: wire.CodeUnavailable, Retryable: true, OfflineSite: "plant"}: false,
		} {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			attempts := 0
			err := new(forwardedRequests).deliver(ctx, "demo", netip.Prefix{}, 1, func() error { attempts++; return failure })
			if cancel(); wire.Code(err) != failure.Code || attempts > 1 != repeats {
				t.Errorf("%v: %v after %d attempts", failure, err, attempts)
			}
		}
	})
}

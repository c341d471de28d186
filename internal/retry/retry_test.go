package retry

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/wire"
)

func TestDo(t *testing.T) {
	const s = time.Second
	busy, denied := wire.Errorf(wire.CodeUnavailable, "busy").After(3*s), wire.Errorf(wire.CodeForbidden, "denied")
	ifDenied := func(e *wire.Error) bool { return e.Code == wire.CodeForbidden }
	for _, c := range []struct {
		name          string
		policy        Policy
		failure, want error  // the first four attempts fail
		times         string // of the attempts, and then of the return
	}{
		{"constant", Policy{Delay: s}, busy, nil, "[0s 1s 2s 3s 4s] 4s"},
		{"exponential", Policy{Delay: s, MaxDelay: 5 * s}, busy, nil, "[0s 1s 3s 7s 12s] 12s"},
		{"retry after", Policy{Delay: s, MaxDelay: 5 * s, UseRetryAfter: true}, busy, nil, "[0s 3s 6s 10s 15s] 15s"},
		{"permanent error", Policy{Delay: s}, denied, denied, "[0s] 0s"},
		{"selected error", Policy{Delay: s, If: ifDenied}, denied, nil, "[0s 1s 2s 3s 4s] 4s"},
		{"other error", Policy{Delay: s, If: ifDenied}, busy, busy, "[0s] 0s"},
		{"timeout", Policy{Delay: 2 * s, Timeout: 3 * s}, busy, busy, "[0s 2s 4s] 4s"},
		{"context ends", Policy{Delay: 20 * s}, busy, busy, "[0s 20s] 30s"},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), 30*s)
			defer cancel()
			var attempts []time.Duration
			start := time.Now()
			err := c.policy.Do(ctx, func() error {
				if attempts = append(attempts, time.Since(start)); len(attempts) > 4 {
					return nil
				}
				return c.failure
			})
			if times := fmt.Sprint(attempts, time.Since(start)); times != c.times || err != c.want {
				t.Errorf("%s: got %s, %v; want %s, %v", c.name, times, err, c.times, c.want)
			}
		})
	}
}

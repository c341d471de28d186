package migration

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestThrottle(t *testing.T) {
	const ms = time.Millisecond
	for name, c := range map[string]struct {
		move        *move
		batch, rest time.Duration
		bytes       int
	}{
		"long history":   {&move{throttled: 9000}, 100 * ms, 300 * ms, throttledBatchBytes},
		"slow batch":     {&move{throttled: 9000}, 5000 * ms, maxRest, throttledBatchBytes},
		"short history":  {&move{throttled: 200}, 100 * ms, 0, batchBytes},
		"new events":     {&move{throttled: 9000, copied: 9000, head: 20000}, 100 * ms, 0, batchBytes},
		"senders wait":   {&move{throttled: 9000, departed: true}, 100 * ms, 0, batchBytes},
		"requested move": {&move{head: 9000}, 100 * ms, 0, batchBytes},
	} {
		synctest.Test(t, func(t *testing.T) {
			start, bytes := time.Now(), 0
			c.move.throttle(t.Context(), func(maxBytes int) {
				bytes = maxBytes
				<-time.After(c.batch)
			})
			if rest := time.Since(start) - c.batch; rest != c.rest || bytes != c.bytes {
				t.Errorf("%s: %d bytes and a pause of %v, want %d and %v", name, bytes, rest, c.bytes, c.rest)
			}
		})
	}
}

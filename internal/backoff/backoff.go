// Package backoff provides the pauses of retry and polling loops.
package backoff

import (
	"context"
	"math/rand/v2"
	"time"
)

// Sleep pauses for d, or until ctx ends.
func Sleep(ctx context.Context, d time.Duration) {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
	case <-ctx.Done():
	}
}

// Exponential returns base doubled attempt times, but at most limit.
func Exponential(base, limit time.Duration, attempt int) time.Duration {
	for ; attempt > 0 && base > 0 && base < limit; attempt-- {
		base *= 2
	}
	return min(base, limit)
}

// Jitter returns a random duration between d/2 and 3d/2. d must be positive.
func Jitter(d time.Duration) time.Duration { return d/2 + rand.N(d) }

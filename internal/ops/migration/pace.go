package migration

import (
	"context"
	"time"

	"golang.org/x/time/rate"

	"github.com/starling-im/starling/internal/backoff"
)

const (
	// automaticCopyRate limits the bytes per second that a node's automatic moves copy to one region.
	automaticCopyRate = 1 << 20
	// smallBatchBytes is the size up to which a batch does not wait, so that large rooms delay no new one.
	smallBatchBytes = 16 << 10
	// restFactor is how many times longer than a throttled batch the pause after it lasts.
	restFactor = 3
	// maxRest limits that pause, because a batch may have waited for an election.
	maxRest = 2 * time.Second
)

// throttle copies one batch. While the move yields to senders, the batch is small and a pause follows.
// A busy group takes longer for a batch, and so gets longer pauses.
func (mv *move) throttle(ctx context.Context, copyBatch func(maxBytes int)) {
	if mv.departed || mv.copied+maxLagAtDeparture >= mv.throttled {
		copyBatch(batchBytes)
		return
	}
	start := time.Now()
	if copyBatch(throttledBatchBytes); !mv.departed {
		backoff.Sleep(ctx, min(restFactor*time.Since(start), maxRest))
	}
}

// pace charges the last batch of an automatic move to its link, and waits for the link's rate. A departed room
// does not wait, because its senders do.
func (m *migrator) pace(ctx context.Context, mv *move) {
	bytes := mv.unpaced
	mv.unpaced = 0
	if !mv.automatic || bytes == 0 {
		return
	}
	target, _ := m.cfg.Cluster.Group(mv.to)
	pacer, ok := m.pacers.Load(target.Region)
	if !ok {
		pacer, _ = m.pacers.LoadOrStore(target.Region, rate.NewLimiter(automaticCopyRate, batchBytes))
	}
	delay := pacer.(*rate.Limiter).ReserveN(time.Now(), min(bytes, batchBytes)).Delay()
	if !mv.departed && bytes > smallBatchBytes {
		backoff.Sleep(ctx, delay)
		mv.progressed = mv.progressed.Add(delay)
	}
}

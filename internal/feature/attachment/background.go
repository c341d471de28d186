package attachment

import (
	"context"
	"fmt"
	"time"

	"github.com/starling-im/starling/files"
	"github.com/starling-im/starling/internal/backoff"
)

const (
	// watchInterval is how often a node looks for changes that call for a repair.
	watchInterval = 5 * time.Second
	// Without a change, a pass follows the previous one after idleFactor times its duration, within
	// these bounds.
	minPassInterval, maxPassInterval = time.Minute, 30 * time.Minute
	idleFactor                       = 50

	// A node reads all its files verifyDelay after its start and then verifyInterval after each
	// round, at verifyRate bytes a second. A file counts as at least minVerifyBytes.
	verifyDelay    = time.Minute
	verifyInterval = 24 * time.Hour
	verifyRate     = 8 << 20
	minVerifyBytes = 64 << 10
)

// A trigger starts the next pass of a background job early.
type trigger chan struct{}

func (t trigger) wake() {
	select {
	case t <- struct{}{}:
	default:
	}
}

// repeat calls pass until ctx ends. After a pass that leaves work, the next one comes sooner.
func (t trigger) repeat(ctx context.Context, least func() time.Duration, pass func() (done bool)) {
	for pause, retries := minPassInterval, 0; ; {
		select {
		case <-ctx.Done():
			return
		case <-t:
			retries = 0
		case <-time.After(pause):
		}
		start := time.Now()
		done := pass()
		took := time.Since(start)
		if pause = min(max(minPassInterval, idleFactor*took), maxPassInterval); done {
			pause, retries = max(pause, least()), 0
		} else {
			pause, retries = backoff.Exponential(watchInterval, pause, retries), retries+1
		}
		backoff.Sleep(ctx, min(took, minPassInterval)) // bounds the cost of frequent changes
	}
}

// leastIdlePause returns the shortest pause after a complete pass. A pass names every file to the
// other replicas, which is expensive on the uplink of a site.
func (s *Service) leastIdlePause() time.Duration {
	for _, g := range s.cfg.Cluster.State().Groups() {
		if s.spansUplink(g) && s.cfg.Cluster.Listed(g.ID) {
			return maxPassInterval
		}
	}
	return minPassInterval
}

// watchChanges starts a repair and an audit when nodes, replicas or the bucket's state change.
func (s *Service) watchChanges(ctx context.Context) {
	var placement, leadership string
	for backoff.Sleep(ctx, watchInterval); ctx.Err() == nil; backoff.Sleep(ctx, watchInterval) {
		down, _ := s.bucketState.last()
		down = down && !s.pingBucket()
		if now := fmt.Sprint(s.cfg.Cluster.State().Version(), s.cfg.Cluster.Alive(), down, s.cfg.Cluster.WorstDiskLevel()); now != placement {
			placement = now
			s.repairs.wake()
			s.audits.wake()
		}
		if now := fmt.Sprint(s.cfg.Replicas.Led()); now != leadership {
			leadership = now
			s.audits.wake()
		}
	}
}

// keepRepairing runs repair passes until ctx ends.
func (s *Service) keepRepairing(ctx context.Context) {
	healthy := time.Now()
	s.repairs.repeat(ctx, s.leastIdlePause, func() bool {
		start := time.Now()
		err := s.repairAll(ctx)
		s.repairTime.Store(int64(time.Since(start)))
		if err == nil {
			healthy = time.Now()
		} else if time.Since(healthy) > maxPassInterval && ctx.Err() == nil { // short failures are routine
			healthy = time.Now()
			s.cfg.Log.Warn("the repair of attachments keeps failing", "err", err)
		} else {
			s.cfg.Log.Debug("the repair of attachments is incomplete", "err", err)
		}
		return err == nil
	})
}

// keepVerifying reads the files in this node's folder until ctx ends, to find damage before the other
// copies fail too.
func (s *Service) keepVerifying(ctx context.Context) {
	pace := func(bytes int) { backoff.Sleep(ctx, time.Duration(max(bytes, minVerifyBytes))*time.Second/verifyRate) }
	for backoff.Sleep(ctx, verifyDelay); ctx.Err() == nil; backoff.Sleep(ctx, verifyInterval) {
		_ = s.local.files.Walk(ctx, s.appNames(), func(batch []files.Record) { // Tidy reports unreadable records
			for i := 0; i < len(batch) && ctx.Err() == nil; i++ {
				s.verify(ctx, batch[i], pace)
			}
		})
	}
}

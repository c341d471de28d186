package attachment

import (
	"context"
	"fmt"
	"math/rand/v2"
	"time"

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

// wait returns after a call of wake, after d, or when ctx ends.
func (t trigger) wait(ctx context.Context, d time.Duration) {
	select {
	case <-ctx.Done():
	case <-t:
	case <-time.After(d):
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

// leastIdlePause returns the shortest pause after a complete pass. It is long where a pass uses the
// uplink of a site.
func (s *Service) leastIdlePause() time.Duration {
	for _, g := range s.cfg.Cluster.State().Groups() {
		if s.spansUplink(g) && s.cfg.Cluster.Listed(g.ID) {
			return maxPassInterval
		}
	}
	return minPassInterval
}

// watchChanges starts a comparison and an audit when nodes, replicas or the bucket's state change.
func (s *Service) watchChanges(ctx context.Context) {
	var placement, leadership string
	defer s.saveRemoved(context.WithoutCancel(ctx))
	var tidied, rechecked time.Time
	for backoff.Sleep(ctx, watchInterval); ctx.Err() == nil; backoff.Sleep(ctx, watchInterval) {
		if time.Since(tidied) >= minPassInterval {
			tidied = time.Now()
			s.cache.Tidy()
			s.parts.tidy()
			s.saveRemoved(ctx)
			s.outages.beginPass(s.cfg.Cluster.Now())
		}
		if time.Since(rechecked) >= maxPassInterval {
			rechecked = time.Now()
			s.waiting.Clear()
		}
		s.spotCheck(ctx)
		if down, _ := s.bucketState.last(); down {
			s.pingBucket()
		}
		if now := s.placement(); now != placement {
			placement = now
			for _, st := range s.stores {
				st.reviews.retryNow()
				st.repairs.retryNow()
			}
			s.comparisons.wake()
			s.audits.wake()
		}
		if now := fmt.Sprint(s.cfg.Replicas.Led()); now != leadership {
			leadership = now
			s.audits.wake()
		}
	}
}

// keepVerifying reads the files in this node's folder until ctx ends, to find damage before the other
// copies fail too.
func (s *Service) keepVerifying(ctx context.Context) {
	pace := func(bytes int) { backoff.Sleep(ctx, time.Duration(max(bytes, minVerifyBytes))*time.Second/verifyRate) }
	for backoff.Sleep(ctx, verifyDelay); ctx.Err() == nil; backoff.Sleep(ctx, verifyInterval) {
		for _, listed := s.inventory.digest(0); listed == 0 && ctx.Err() == nil; _, listed = s.inventory.digest(0) {
			backoff.Sleep(ctx, verifyDelay)
		}
		for _, part := range rand.Perm(256) { // so that interrupted rounds still cover all files
			for _, ref := range s.inventory.list(func(_ uint32, file contentID) bool { return int(file[0]) == part }) {
				if ctx.Err() != nil {
					return
				}
				if r, err := s.files.Record(ctx, s.local.node, ref.id(), ref.File); err == nil { // a sweep reports unreadable records
					s.verify(ctx, r, pace)
				}
			}
		}
	}
}

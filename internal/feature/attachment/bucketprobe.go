package attachment

import (
	"context"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/starling-im/starling/internal/backoff"
)

const (
	bucketProbeInterval   = time.Hour
	bucketProbeRetryDelay = time.Minute
	bucketProbeTimeout    = time.Minute
)

// bucketProber is implemented by the stores of blob.NewBucket.
type bucketProber interface {
	Probe(ctx context.Context, name string) map[string]error
}

// bucketProbe holds the operations that failed in the latest probe.
type bucketProbe struct{ result atomic.Value }

func (p *bucketProbe) failures() []string {
	operations, _ := p.result.Load().([]string)
	return operations
}

// keepProbingBucket tests the bucket until ctx ends. Each node does, since each has its own credentials.
func (s *Service) keepProbingBucket(ctx context.Context) {
	if s.bucket == nil {
		return
	}
	bucket, ok := s.bucket.objects.(bucketProber)
	for retries := 0; ok && ctx.Err() == nil; {
		limited, cancel := context.WithTimeout(ctx, bucketProbeTimeout)
		failed := bucket.Probe(limited, "probe/"+s.cfg.Cluster.Node)
		cancel()
		delay := backoff.Exponential(bucketProbeRetryDelay, bucketProbeInterval, retries)
		if retries++; len(failed) == 0 {
			delay, retries = bucketProbeInterval, 0
		}
		for operation, err := range failed {
			if ctx.Err() == nil && !slices.Contains(s.bucketProbe.failures(), operation) {
				s.cfg.Log.Warn("the bucket for attachments failed a probe", "operation", operation, "err", err)
			}
		}
		s.bucketProbe.result.Store(slices.Sorted(maps.Keys(failed)))
		backoff.Sleep(ctx, delay)
	}
}

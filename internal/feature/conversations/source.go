package conversations

import (
	"context"
	"crypto/rand"
	"time"

	"github.com/starling-im/starling/internal/backoff"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/peerop"
)

// source is this node's session of watches at another node. liveLists.mu guards it.
type source struct {
	session string
	entries int // that rely on it
	used    time.Time
	ended   bool
}

// sourceAt returns the session at a node, and starts one if there is none.
func (s *Service) sourceAt(node string) *source {
	l := &s.live
	l.mu.Lock()
	defer l.mu.Unlock()
	from := l.sources[node]
	if from == nil {
		from = &source{session: rand.Text()}
		l.sources[node] = from
		s.cfg.Tasks.Go(func() { s.poll(s.cfg.Tasks.Context(), node, from) })
	}
	from.used = time.Now()
	return from
}

// poll receives a source's changes until it fails or is unused. Its entries are then derived again.
func (s *Service) poll(ctx context.Context, node string, from *source) {
	l := &s.live
	for ended := false; !ended; {
		start := time.Now()
		request, cancel := context.WithTimeout(ctx, s.pollTimeoutFor(node)+cluster.RequestTimeout)
		changed, err := query.Call(request, s.cfg.Registry, node, peerop.AwaitChanges, peerop.AwaitChangesArgs{Session: from.session})
		cancel()
		for _, id := range changed {
			l.changed(id)
		}
		if len(changed) < maxChangedRooms {
			backoff.Sleep(ctx, batchInterval-time.Since(start))
		}
		l.mu.Lock()
		if ended = err != nil || from.entries == 0 && time.Since(from.used) > pollTimeout; ended {
			from.ended = true
			delete(l.sources, node)
		}
		l.mu.Unlock()
	}
	l.invalidate(func(e *entry) bool { return e.source == from })
}

// pollTimeoutFor returns how long a poll between this node and another waits.
func (s *Service) pollTimeoutFor(node string) time.Duration {
	if s.cfg.Cluster.BeyondUplink(node) {
		return cluster.LongPollTimeout
	}
	return pollTimeout
}

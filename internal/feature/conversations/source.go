package conversations

import (
	"context"
	"crypto/rand"
	"time"

	"github.com/starling-im/starling/internal/backoff"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/room"
)

// source is this node's session of watches at another node. liveLists.mu guards it.
type source struct {
	node    string
	session string
	entries int       // that rely on it
	needed  time.Time // without entries, it ends after this
	ended   bool
	// badges has the groups of the inboxes whose badges have relied on it during the current poll.
	badges map[room.ID]uint32
}

// sourceAt returns the session at a node, and starts one if there is none.
func (s *Service) sourceAt(node string) *source {
	l := &s.live
	l.mu.Lock()
	defer l.mu.Unlock()
	from := l.sources[node]
	if from == nil {
		from = &source{node: node, session: rand.Text(), badges: map[room.ID]uint32{}}
		l.sources[node] = from
		s.cfg.Tasks.Go(func() { s.poll(s.cfg.Tasks.Context(), node, from) })
	}
	from.keepFor(pollTimeout)
	return from
}

func (from *source) keepFor(d time.Duration) {
	if until := time.Now().Add(d); until.After(from.needed) {
		from.needed = until
	}
}

func (s *Service) keepForBadges(from *source) {
	s.live.mu.Lock()
	defer s.live.mu.Unlock()
	from.keepFor(badgeLifetime)
}

// delivers reports whether a source still reports changes.
func (s *Service) delivers(from *source) bool {
	reachable := s.cfg.Cluster.Reachable(from.node)
	s.live.mu.Lock()
	defer s.live.mu.Unlock()
	return reachable && !from.ended
}

// poll receives a source's changes until it fails or is unused. Its entries are then derived again.
func (s *Service) poll(ctx context.Context, node string, from *source) {
	l := &s.live
	for ended := false; !ended; {
		start := time.Now()
		request, cancel := context.WithTimeout(ctx, s.pollTimeoutFor(node)+cluster.RequestTimeout)
		changed, err := query.Call(request, s.cfg.Registry, node, peerop.AwaitChanges, peerop.AwaitChangesArgs{Session: from.session})
		cancel()
		for _, c := range changed {
			s.receiveChange(from, c)
		}
		if len(changed) < maxChangedRooms {
			backoff.Sleep(ctx, s.cfg.Pressure.BatchInterval(batchInterval)-min(time.Since(start), batchInterval))
		}
		l.mu.Lock()
		if ended = err != nil || from.entries == 0 && time.Now().After(from.needed); ended {
			from.ended = true
			delete(l.sources, node)
		}
		if err == nil {
			clear(from.badges)
		}
		l.mu.Unlock()
	}
	s.mirrors.dropIf(func(_ room.ID, m *mirror) bool { return m.source == from })
	l.invalidate(func(e *entry) bool { return e.source == from })
	for inbox, group := range from.badges { // an ended source gets no more
		s.badgeChanged(group, inbox)
	}
}

// pollTimeoutFor returns how long a poll between this node and another waits.
func (s *Service) pollTimeoutFor(node string) time.Duration {
	if s.cfg.Cluster.BeyondUplink(node) {
		return cluster.LongPollTimeout
	}
	return pollTimeout
}

package router

import (
	"context"
	"sync"
	"time"

	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
)

// spreadTimeout bounds one check that a second region has a group's entries. A
// caller that arrives during a check waits for that check and the next.
const spreadTimeout = 5 * time.Second

// spreads batches the callers of Spread: one check per group runs at a time,
// and callers that arrive meanwhile share the next.
type spreads struct {
	mu      sync.Mutex
	waiting map[uint32][]func(spread bool) // a group has a key while its check runs
}

// Spread reports to done whether a second region has everything that has been
// committed in a room's group so far.
func (rt *Router) Spread(id room.ID, done func(spread bool)) {
	group, err := rt.lastKnownGroup(id)
	if err != nil {
		done(false)
		return
	}
	s := &rt.spreads
	s.mu.Lock()
	defer s.mu.Unlock()
	waiting, running := s.waiting[group]
	s.waiting[group] = append(waiting, done)
	if !running {
		rt.cfg.Tasks.Go(func() { rt.runSpreadChecks(group) })
	}
}

// runSpreadChecks checks a group until no caller waits.
func (rt *Router) runSpreadChecks(group uint32) {
	s := &rt.spreads
	for {
		s.mu.Lock()
		batch := s.waiting[group]
		if len(batch) == 0 {
			delete(s.waiting, group)
			s.mu.Unlock()
			return
		}
		s.waiting[group] = nil
		s.mu.Unlock()
		err := rt.awaitSpread(group)
		for _, done := range batch {
			done(err == nil)
		}
	}
}

// awaitSpread returns once a second region has what the group's leader has now.
func (rt *Router) awaitSpread(group uint32) error {
	leader, err := rt.Leader(group)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(rt.cfg.Tasks.Context(), spreadTimeout)
	defer cancel()
	_, err = query.Call(ctx, rt.cfg.Registry, leader, peerop.Spread, peerop.SpreadArgs{Group: group})
	return err
}

func (rt *Router) serveSpread(ctx context.Context, _ relay.Peer, a peerop.SpreadArgs) (bool, error) {
	err := rt.cfg.Replicas.Host().Copied(ctx, a.Group, func(node string) bool {
		m, ok := rt.cfg.Cluster.View().Member(node)
		return ok && m.Region != rt.cfg.Cluster.Region
	})
	return err == nil, err
}

package timesync

import (
	"context"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/starling-im/starling/internal/core/clock"
	"github.com/starling-im/starling/mesh"
)

const (
	// maxWitnesses limits the ordinary nodes that one poll asks, and also those of the node's own site.
	maxWitnesses = 4
	// askTimeout limits the wait for one node. The next is asked after askStagger at the latest.
	askTimeout, askStagger = 10 * time.Second, time.Second
)

// witnesses returns the nodes to ask, in order. The clocks of a site count only at that site.
func (s *Service) witnesses() []mesh.Member {
	c := s.cfg.Cluster
	var linked, unlinked, local []mesh.Member
	members := c.View().Members
	for _, i := range rand.Perm(len(members)) {
		m := members[i]
		switch m.Site = m.Site || c.State().IsSite(m.Region); {
		case m.ID == c.Node || c.State().IsRevoked(m.ID):
		case m.Site && m.Region == c.Region:
			local = append(local, m)
		case m.Site || m.Outbound && m.Region != c.Region:
		case m.Linked:
			linked = append(linked, m)
		default:
			unlinked = append(unlinked, m)
		}
	}
	ordinary := append(linked, unlinked...)
	return slices.Concat(ordinary[:min(len(ordinary), maxWitnesses)], local[:min(len(local), maxWitnesses)])
}

// poll asks nodes for their clocks until an ordinary one agrees with another, or with this node.
func (s *Service) poll(ctx context.Context, status clock.Status) (votes []clock.Vote) {
	var asking sync.WaitGroup
	defer asking.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	waiting := s.witnesses()
	answers := make(chan *clock.Vote, len(waiting))
	for open := len(waiting); open > 0 && ctx.Err() == nil; {
		if len(waiting) > 0 {
			m := waiting[0]
			waiting = waiting[1:]
			asking.Go(func() { answers <- s.ask(ctx, m, status) })
		}
		select {
		case <-time.After(askStagger):
		case v := <-answers:
			if open--; v == nil {
				continue
			}
			agreed := slices.ContainsFunc(votes, v.Agrees) || !status.Overridden() && v.Agrees(clock.Vote{})
			if votes = append(votes, *v); agreed && v.Uplink == s.cfg.Cluster.AtSite() {
				return votes
			}
		}
	}
	return votes
}

// ask returns a node's vote, or nil.
func (s *Service) ask(ctx context.Context, m mesh.Member, status clock.Status) *clock.Vote {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	earliest := status.Time
	if status.System.Before(earliest) && status.System.After(s.cfg.Founded()) { // the stored time may be the wrong one
		earliest = status.System
	}
	system, doubt, err := s.cfg.Mesh().AskClock(ctx, m.ID, earliest)
	if err != nil {
		s.cfg.Log.Debug("cannot read the clock of a node", "peer", m.ID, "err", err)
		return nil
	}
	return &clock.Vote{Ahead: system.Sub(s.clock.Now()), Doubt: clock.Doubt(doubt), Uplink: s.cfg.Cluster.AtSite() && !m.Site}
}

package placement

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/backoff"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/wire"
)

// replacement is a request of an operator or the Balancer to move a voter to another node.
type replacement struct {
	from, to string
	// stranded means that the group's policy has no node for a voter, as after the loss of its home
	// region. geo.Place then wants all current voters, however many there are.
	stranded bool
}

// replacements holds the unfinished replacement of each group, in memory only.
// The zero value is ready to use.
type replacements struct {
	mu      sync.Mutex
	byGroup map[uint32]replacement
}

func (s *replacements) put(group uint32, x replacement) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.byGroup == nil {
		s.byGroup = map[uint32]replacement{}
	}
	s.byGroup[group] = x
}

func (s *replacements) get(group uint32) (replacement, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	x, ok := s.byGroup[group]
	return x, ok
}

// cancel deletes a group's replacement and reports whether there was one. Steps already
// taken are then undone or completed, as the group's policy requires.
func (s *replacements) cancel(group uint32) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	_, ok := s.byGroup[group]
	delete(s.byGroup, group)
	return ok
}

// retain deletes the replacements for which keep returns false.
func (s *replacements) retain(keep func(group uint32, x replacement) bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.DeleteFunc(s.byGroup, func(group uint32, x replacement) bool { return !keep(group, x) })
}

// maxTargetAbsence is how long a replacement waits for its new node.
const maxTargetAbsence = time.Minute

// mayFinish is false if the new node of a replacement is leaving, or has been down for too long.
func (x replacement) mayFinish(nodes []geo.NodeState) bool {
	return slices.ContainsFunc(nodes, func(n geo.NodeState) bool {
		mayReturn := n.State == geo.Draining || n.State == geo.Failed && n.FailedFor < maxTargetAbsence
		return n.Node == x.to && (n.State == geo.Alive || mayReturn)
	})
}

// apply adjusts want for a group's replacement. Until that is finished, it also returns
// the old and the new node.
func (s *replacements) apply(group uint32, now geo.Config, want geo.Placement) (_ geo.Placement, replacing []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	x, ok := s.byGroup[group]
	if !ok {
		return want, nil
	}
	if !slices.Contains(now.Voters, x.from) {
		delete(s.byGroup, group) // finished
		return want, nil
	}
	replacing = []string{x.from, x.to}
	i := slices.Index(want.Voters, x.from)
	if i < 0 {
		return want, replacing
	}
	substitute := x.to
	if slices.Contains(want.Voters, x.to) { // it already votes, and geo would remove another voter instead
		surplus := without(now.Voters, want.Voters...)
		if len(surplus) == 0 {
			if x.stranded {
				want.Voters = without(want.Voters, x.from)
			}
			return want, replacing
		}
		substitute = surplus[0]
	}
	want.Voters = slices.Clone(want.Voters)
	want.Voters[i] = substitute
	return want, replacing
}

// startReplacement records a replacement, unless the group's policy would undo it.
func (r *Reconciler) startReplacement(p plan, from, to string) error {
	c := r.cfg.Cluster
	nodes := c.Nodes()
	g, _ := c.Group(p.Group)
	policy := c.Policy(g)
	stranded := len(geo.Place(policy, nodes, geo.Config{}, c.Distances()).Voters) == 0
	// A new leader takes over a replacement when the group may already have one voter too many.
	hasSurplus := len(p.Voters) > len(p.WantVoters) || stranded && len(p.Voters)%2 == 0
	fromVotes, toVotes := slices.Contains(p.Voters, from), slices.Contains(p.Voters, to)
	switch {
	case !fromVotes && !slices.ContainsFunc(nodes, func(x geo.NodeState) bool { return x.Node == from }):
		return wire.Errorf(wire.CodeNotFound, "node %q not found", from)
	case !fromVotes && toVotes:
		return nil // already finished
	case !fromVotes:
		return wire.Errorf(wire.CodeBadRequest, "%q is not a voter of group %d; the voters are %v", from, p.Group, p.Voters)
	case toVotes && !hasSurplus:
		return wire.Errorf(wire.CodeBadRequest, "%q is already a voter of group %d; the voters are %v", to, p.Group, p.Voters)
	case !slices.ContainsFunc(nodes, func(x geo.NodeState) bool { return x.Node == to && x.State == geo.Alive }):
		return wire.Errorf(wire.CodeNotFound, "node %q is unknown or not alive", to)
	case slices.ContainsFunc(nodes, func(x geo.NodeState) bool { return x.Node == to && !policy.Allows(x.Region) }):
		return wire.Errorf(wire.CodeBadRequest, "the group's residency policy does not allow a replica on %q", to)
	}
	after := geo.Config{Voters: append(without(p.Voters, from), to), Leader: p.Leader}
	if want := r.place(g, nodes, after); !slices.Contains(want.Voters, to) || slices.Contains(want.Voters, from) {
		return wire.Errorf(wire.CodeBadRequest, "the group's policy (survive %s) does not allow a replica on %q; it requires the voters %v", p.Survive, to, want.Voters)
	}
	r.replacements.put(p.Group, replacement{from, to, stranded})
	return nil
}

// handOverReplacement sends a group's replacement to its new leader, which would otherwise
// transfer the leadership back to the node being replaced.
func (r *Reconciler) handOverReplacement(ctx context.Context, group uint32, leader string) {
	x, ok := r.replacements.get(group)
	if !ok {
		return
	}
	args := admin.ReplaceReplicaArgs{Group: group, Old: x.from, New: x.to}
	for ctx.Err() == nil {
		_, err := query.Call(ctx, r.cfg.Registry, leader, admin.ReplaceReplica, args)
		if err == nil {
			return
		}
		if !wire.AsError(err).Retryable {
			r.cfg.Log.Warn("the new leader refused a requested replacement", "group", group, "old", x.from, "new", x.to, "leader", leader, "err", err)
			return
		}
		backoff.Sleep(ctx, cluster.RetryDelay) // the node does not know yet that it leads
		if r.cfg.Replicas.Host().Leader(group) == r.cfg.Cluster.Node {
			return // it has transferred the leadership back
		}
	}
}

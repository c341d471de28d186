package placement

import (
	"context"
	"crypto/rand"
	"maps"
	"slices"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/backoff"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/query"
)

const (
	// balanceInterval is the pause after a pass that has moved nothing.
	balanceInterval = 10 * time.Second
	// minBalanceUptime is how long all nodes of a region must be up before it is balanced.
	minBalanceUptime = time.Minute
	// maxMoveWait is how long a move of a voter holds up the others.
	maxMoveWait = time.Hour
)

// Balancer evens out the replicas, and then the leaders, on the nodes of each ordinary region. It acts
// while this node leads group 0, moves one voter at a time, and stores nothing.
type Balancer struct {
	cfg        Config
	reconciler *Reconciler
}

// NewBalancer returns a Balancer that follows a Reconciler's policies.
func NewBalancer(r *Reconciler) *Balancer { return &Balancer{r.cfg, r} }

// Run balances the regions until ctx ends.
func (b *Balancer) Run(ctx context.Context) error {
	for pause := balanceInterval; ctx.Err() == nil; {
		backoff.Sleep(ctx, pause)
		pause = balanceInterval
		for _, region := range slices.Sorted(maps.Keys(b.steadyRegions())) {
			if b.balance(ctx, region) {
				pause = reconcileInterval
			}
		}
	}
	return nil
}

func (b *Balancer) mayAct(ctx context.Context) bool {
	c := b.cfg.Cluster
	leads := b.cfg.Replicas.Host().Leader(0) == c.Node
	enabled := !c.State().Paused() && c.Supports(directory.LevelRelease06)
	return ctx.Err() == nil && leads && enabled
}

// steadyRegions returns the nodes of the ordinary regions in which none is coming or going.
func (b *Balancer) steadyRegions() map[string][]geo.NodeState {
	c := b.cfg.Cluster
	regions, unsteady := map[string][]geo.NodeState{}, map[string]bool{}
	for _, n := range c.Nodes() {
		isGone := n.Load == 0 && !n.State.Answers()
		if isGone || c.State().IsSite(n.Region) {
			continue
		}
		regions[n.Region] = append(regions[n.Region], n)
		if n.State != geo.Alive || c.AliveFor(n.Node) < minBalanceUptime {
			unsteady[n.Region] = true
		}
	}
	maps.DeleteFunc(regions, func(region string, _ []geo.NodeState) bool { return unsteady[region] })
	return regions
}

// balance makes at most one change in a region, and reports whether it has.
func (b *Balancer) balance(ctx context.Context, region string) bool {
	if !b.mayAct(ctx) {
		return false
	}
	nodes, groups := b.steadyRegions()[region], b.cfg.Cluster.OrdinaryGroups()
	busy := map[uint32]bool{}
	for s := range replicaShifts(groups, nodes) {
		if busy[s.group.ID] || !b.policyKeeps(s) {
			continue
		}
		if _, busy[s.group.ID] = b.planUnlessBusy(ctx, s.group.ID); !busy[s.group.ID] {
			return b.moveVoter(ctx, s)
		}
	}
	return b.balanceLeaders(ctx, slices.Clone(groups), nodes)
}

// balanceLeaders moves one leader. It treats a group whose leader cannot move now as placed by hand.
func (b *Balancer) balanceLeaders(ctx context.Context, groups []directory.Group, nodes []geo.NodeState) bool {
	for b.mayAct(ctx) {
		s, uneven := leaderShift(groups, nodes)
		if !uneven || b.moveLeadership(ctx, s) {
			return uneven
		}
		groups[slices.IndexFunc(groups, func(g directory.Group) bool { return g.ID == s.group.ID })].Chosen = s.from
	}
	return false
}

// policyKeeps reports whether a group's policy, with its zones, would leave a moved voter in its new place.
func (b *Balancer) policyKeeps(s shift) bool {
	now := s.group.Replicas()
	after := geo.Config{Voters: append(without(now.Voters, s.from), s.to), Learners: now.Learners}
	return sameNodes(b.reconciler.place(s.group, b.cfg.Cluster.Nodes(), after).Voters, after.Voters)
}

// planUnlessBusy returns a group's plan. busy is set unless all its replicas are in place and caught up.
func (b *Balancer) planUnlessBusy(ctx context.Context, group uint32) (_ admin.GroupPlan, busy bool) {
	p, err := b.remotePlan(ctx, group)
	isChanging := p.Next != "" || len(p.Replace) > 0 || !sameNodes(p.Voters, p.WantVoters)
	return p, err != nil || isChanging || len(p.Behind) > 0
}

func (b *Balancer) remotePlan(ctx context.Context, group uint32) (admin.GroupPlan, error) {
	ctx, cancel := context.WithTimeout(ctx, query.GatherTimeout)
	defer cancel()
	return query.CallLeader(ctx, b.cfg.Registry, group, admin.ExplainGroup, admin.GroupPlanArgs{Group: group})
}

// moveVoter asks a group's leader for a replacement, and waits until that has ended.
func (b *Balancer) moveVoter(ctx context.Context, s shift) bool {
	request, cancel := context.WithTimeout(ctx, cluster.RequestTimeout)
	defer cancel()
	args := admin.ReplaceReplicaArgs{Group: s.group.ID, Old: s.from, New: s.to}
	if _, err := query.CallLeader(request, b.cfg.Registry, s.group.ID, admin.ReplaceReplica, args); err != nil {
		b.cfg.Log.Debug("cannot move a voter to a less loaded node", "group", s.group.ID, "err", err)
		return false
	}
	b.cfg.Log.Info("moving a voter to a less loaded node", "group", s.group.ID, "from", s.from, "to", s.to)
	deadline := time.Now().Add(maxMoveWait)
	for replacing := true; replacing && b.mayAct(ctx) && time.Now().Before(deadline); {
		backoff.Sleep(ctx, reconcileInterval)
		p, _ := b.remotePlan(ctx, s.group.ID) // an error ends the wait, because the group may have no leader for long
		replacing = len(p.Replace) > 0
	}
	return !slices.Contains(b.cfg.Cluster.Replicas(s.group.ID).Voters, s.from)
}

// moveLeadership changes a group's preferred leader. The present one then hands over when that suits it.
func (b *Balancer) moveLeadership(ctx context.Context, s shift) bool {
	p, busy := b.planUnlessBusy(ctx, s.group.ID)
	if busy || p.Leader != s.from || !slices.Contains(p.Voters, s.to) {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, cluster.RequestTimeout)
	defer cancel()
	b.cfg.Log.Info("moving a leader to a less loaded node", "group", s.group.ID, "from", s.from, "to", s.to)
	return b.reconciler.putReplicas(ctx, rand.Text(), plan{GroupPlan: p}, []string{s.to}) == nil // or the next pass retries
}

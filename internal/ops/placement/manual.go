package placement

import (
	"context"
	"crypto/rand"
	"slices"
	"strings"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/wire"
)

// atLeader calls local with a group's current plan if this node leads the group. Otherwise it forwards
// an operator's request to the leader. A request from another node is not forwarded again.
func atLeader[A any](ctx context.Context, r *Reconciler, from relay.Peer, group uint32, op admin.Op[A, admin.GroupPlan], args A, local func(plan) (plan, error)) (admin.GroupPlan, error) {
	if _, ok := r.cfg.Cluster.Group(group); !ok {
		return admin.GroupPlan{}, wire.Errorf(wire.CodeNotFound, "group %d not found", group)
	}
	leader, err := r.cfg.Router.Leader(group)
	switch {
	case err != nil:
		return admin.GroupPlan{}, err
	case leader == r.cfg.Cluster.Node:
		p, err := r.currentPlan(group)
		if err == nil {
			p, err = local(p)
		}
		return p.GroupPlan, err
	case from.Node != "":
		return admin.GroupPlan{}, r.cfg.Replicas.NotLeader(group)
	}
	result, err := query.Call(ctx, r.cfg.Registry, leader, op, args)
	if err != nil {
		r.cfg.Replicas.NoteLeaderError(group, err)
		return result, wire.AsError(err)
	}
	return result, nil
}

// Explain returns the plan of any group, as an operator sees it.
func (r *Reconciler) Explain(ctx context.Context, group uint32) (admin.GroupPlan, error) {
	return r.explainGroup(ctx, relay.Peer{}, admin.GroupPlanArgs{Group: group})
}

func (r *Reconciler) explainGroup(ctx context.Context, from relay.Peer, a admin.GroupPlanArgs) (admin.GroupPlan, error) {
	if _, ok := r.cfg.Cluster.Group(a.Group); ok && from.Node == "" {
		if _, err := r.cfg.Router.Leader(a.Group); err != nil {
			return r.leaderlessPlan(a.Group), nil
		}
	}
	return atLeader(ctx, r, from, a.Group, admin.ExplainGroup, a, func(p plan) (plan, error) { return p, nil })
}

func (r *Reconciler) moveLeader(ctx context.Context, from relay.Peer, a admin.MoveLeaderArgs) (admin.GroupPlan, error) {
	result, err := atLeader(ctx, r, from, a.Group, admin.MoveLeader, a, func(p plan) (plan, error) {
		if err := r.transferLeadership(ctx, p, a.Node); err != nil {
			return p, err
		}
		p.Leader, p.Next, p.Why = a.Node, "", a.Node+" is now the leader"
		g, _ := r.cfg.Cluster.Group(p.Group)
		want := r.Wanted(g, r.cfg.Cluster.Nodes(), geo.Config{Voters: p.Voters, Learners: p.Learners, Leader: p.Leader})
		if best := want.Voters[0]; best != p.Leader {
			p.Why += "; the leadership will soon return to " + best + ", which is nearer to the home region, unless moves are paused"
		}
		return p, nil
	})
	if err == nil {
		r.recordChoice(ctx, from, a.Group, a.Node)
	}
	return result, err
}

// recordChoice keeps the Balancer from undoing an operator's request. The request must not fail for lack
// of the directory's quorum, because it may be part of a recovery.
func (r *Reconciler) recordChoice(ctx context.Context, by relay.Peer, group uint32, node string) {
	c := r.cfg.Cluster
	g, _ := c.Group(group)
	isBalanced := group != 0 && !c.State().IsSite(g.Region) && c.Supports(directory.LevelRelease06)
	if by.Node != "" || !isBalanced || g.Chosen == node {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, query.GatherTimeout)
	defer cancel()
	change := directory.Change{ChooseNode: directory.GroupChoice{ID: group, Node: node}}
	if err := r.cfg.Directory.Change(ctx, rand.Text(), by.User, change); err != nil {
		r.cfg.Log.Warn("cannot record an operator's choice, so balancing may undo it", "group", group, "chosen", node, "err", err)
	}
}

// transferLeadership makes node the leader, and the preferred leader in the directory.
func (r *Reconciler) transferLeadership(ctx context.Context, p plan, node string) error {
	if !slices.Contains(p.Voters, node) {
		return wire.Errorf(wire.CodeBadRequest, "%q is not a voter of group %d; only voters can lead: %v", node, p.Group, p.Voters)
	}
	if slices.Contains(p.unresponsive, node) { // not retryable: the caller would retry in vain
		return wire.Errorf(wire.CodeConflict, "%s is not responding, so it cannot lead group %d; choose a responding voter (%s), or wait until edge-node nodes list shows it alive",
			node, p.Group, strings.Join(without(p.Voters, p.unresponsive...), ", "))
	}
	if _, err := r.cfg.Replicas.Host().Transfer(ctx, p.Group, node); err != nil {
		return err
	}
	return r.putReplicas(ctx, rand.Text(), p, []string{node})
}

func (r *Reconciler) replaceReplica(ctx context.Context, from relay.Peer, a admin.ReplaceReplicaArgs) (admin.GroupPlan, error) {
	result, err := atLeader(ctx, r, from, a.Group, admin.ReplaceReplica, a, func(p plan) (plan, error) {
		if err := r.startReplacement(p, a.Old, a.New); err != nil {
			return p, err
		}
		return r.currentPlan(a.Group)
	})
	if err == nil {
		r.recordChoice(ctx, from, a.Group, a.New)
	}
	return result, err
}

func (r *Reconciler) cancelReplacement(ctx context.Context, from relay.Peer, a admin.GroupPlanArgs) (admin.GroupPlan, error) {
	return atLeader(ctx, r, from, a.Group, admin.CancelReplacement, a, func(p plan) (plan, error) {
		if !r.replacements.cancel(a.Group) {
			return p, wire.Errorf(wire.CodeNotFound, "group %d has no manual replacement in progress", a.Group)
		}
		return r.currentPlan(a.Group)
	})
}

func (r *Reconciler) pauseOrResume(ctx context.Context, from relay.Peer, a admin.ReconcileArgs) (struct{}, error) {
	return struct{}{}, r.cfg.Directory.Change(ctx, a.ID, from.User, directory.Change{Reconcile: a.Action})
}

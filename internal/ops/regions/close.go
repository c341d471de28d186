package regions

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/core/space/budget"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/internal/shellcmd"
	"github.com/starling-im/starling/mesh"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/wire"
)

func (s *Service) closeRegion(ctx context.Context, by relay.Peer, a admin.CloseRegionArgs) (plan admin.RegionPlan, err error) {
	if err := s.prepare(ctx, "closing a region"); err != nil {
		return plan, err
	}
	p, err := s.planClosure(a)
	if err != nil {
		return plan, err
	}
	state, replicas := s.cfg.Cluster.State(), s.survey(ctx)
	record, closed := state.Closure(a.Region)
	plan = admin.RegionPlan{
		Region: a.Region, Successor: p.Successors[0], Applied: closed && !record.Lost, Moves: replicas.describe(state, p.moves),
		Notes: s.closureNotes(ctx, p), Blockers: placementBlockers(p), Leave: s.leaveOrder(a.Region),
	}
	restricted, err := s.residencyBlockers(ctx, p)
	if plan.Blockers = append(plan.Blockers, restricted...); err != nil {
		return plan, err
	}
	if !plan.Applied {
		if a.DryRun || len(plan.Blockers) > 0 {
			return plan, nil
		}
		if err := s.fenceAndPurge(ctx, p.Empty); err != nil {
			return plan, err
		}
		if err := s.apply(ctx, by.User, directory.Change{CloseRegion: p.Closure}); err != nil {
			return plan, err
		}
	}
	plan.Waiting = s.whatIsLeft(ctx, p, replicas)
	plan.Applied, plan.Done = true, plan.Waiting == ""
	return plan, nil
}

func (s *Service) planClosure(a admin.CloseRegionArgs) (closure, error) {
	c := s.cfg.Cluster
	change := directory.Closure{Region: a.Region, Successors: successors(c, a.Region)}
	switch current := c.State().Successor(a.Region); {
	case c.State().IsSite(a.Region):
		return closure{}, wire.Errorf(wire.CodeBadRequest, "%q is a site: use edge-node sites remove", a.Region)
	case current != a.Region && cmp.Or(a.To, current) != current:
		return closure{}, wire.Errorf(wire.CodeConflict, "region %q is already closed, with the successor %s", a.Region, current)
	case current != a.Region:
		a.To = current
	case a.To == "":
		return bestClosure(c, change)
	case !isUp(c, a.To):
		return closure{}, wire.Errorf(wire.CodeConflict, "invalid successor %.140q: must be a region with a running node", a.To)
	}
	change.Successors = withFirst(a.To, change.Successors)
	return previewClosure(c, change)
}

// placementBlockers returns what keeps the replicas from moving safely.
func placementBlockers(p closure) (blockers []admin.RegionNote) {
	state := p.after.State()
	if state.Paused() && len(p.moves) > 0 {
		blockers = append(blockers, notef("replica moves are paused").with("edge-node groups resume"))
	}
	if full := shortOfSpace(p.after, p.moves, budget.Full); len(full) > 0 {
		blockers = append(blockers, notef("there is no disk space for new replicas on %s: free some, or add nodes", list(full)).plain())
	}
	for _, m := range p.moves {
		if !slices.Contains(p.Empty, m.ID) && slices.Contains(regionsOf(state, m.want.Voters), p.Region) {
			home := p.after.Policy(m.Group).Home
			blockers = append(blockers, notef("no node in %s can take group %d: start one, or close that region first", home, m.ID).
				with(shellcmd.Format("edge-node regions close %s", home)))
		}
	}
	blockers = append(blockers, lenderBlockers(p)...)
	if weak := weakened(p.moves); len(weak) > 0 && spreadingKeepsVoters(p) {
		blockers = append(blockers, notef("groups %s keep three voters only if further regions may store them", list(weak)).
			with("edge-node regions spread"))
	}
	return blockers
}

func spreadingKeepsVoters(p closure) bool {
	spread, err := p.after.After(directory.Change{Spread: true})
	return err == nil && len(weakened(placements(spread))) < len(weakened(placements(p.after)))
}

// leaveOrder puts a region's signers last, because its other nodes need them, and before those the node
// through which the operator works.
func (s *Service) leaveOrder(region string) (nodes []string) {
	var others, nonSigners []string
	for _, n := range nodesIn(s.cfg.Cluster.State(), region) {
		if nodes = append(nodes, n.ID); n.ID != s.cfg.Cluster.Node {
			others = append(others, n.ID)
		}
		if !n.Signer {
			nonSigners = append(nonSigners, n.ID)
		}
	}
	return preferring(nonSigners, preferring(others, nodes))
}

// whatIsLeft describes the data that a closed region still has, or returns "".
func (s *Service) whatIsLeft(ctx context.Context, p closure, replicas survey) string {
	if len(p.moves) > 0 {
		ctx, cancel := context.WithTimeout(ctx, query.GatherTimeout)
		defer cancel()
		first, _ := s.cfg.ExplainGroup(ctx, p.moves[0].ID)
		return fmt.Sprintf("groups left to move: %d; group %d: %s", len(p.moves), p.moves[0].ID, cmp.Or(first.Failed, first.Why, "its leader does not answer"))
	}
	if replicas.hasReplicaIn(p.Region) || s.isPurging(ctx, p.Region) {
		return "the region's nodes are deleting their replicas"
	}
	if len(nodesIn(s.cfg.Cluster.State(), p.Region)) == 0 {
		return ""
	}
	return s.filesLeft(ctx, p.Region)
}

// isPurging reports whether a running node of a region has yet to purge a former replica from its disk.
func (s *Service) isPurging(ctx context.Context, region string) bool {
	inRegion := func(m mesh.Member) bool { return m.Region == region }
	nodes, _ := query.GatherAmong(ctx, s.cfg.Registry, peerop.PurgeProgress, peerop.PurgeProgressArgs{}, inRegion)
	return slices.ContainsFunc(nodes, func(n peerop.NodePurges) bool {
		node, _ := s.cfg.Cluster.State().Node(n.Node)
		return node.Region == region && len(n.Unpurged) > 0
	})
}

// filesLeft returns "" once each group has a voter with all its attachments.
func (s *Service) filesLeft(ctx context.Context, region string) string {
	const counting = "counting the copies of attachments; see edge-node files status"
	c, vacated := s.cfg.Cluster, s.vacatedAt(region)
	status, err := query.Call(ctx, s.cfg.Registry, c.Node, admin.FileStatus, admin.NoArgs{})
	if err != nil || status.AgeMs > time.Since(vacated).Milliseconds() { // an older count includes the region's copies
		return counting
	}
	if status.Unreachable > 0 && slices.Contains(regionsOf(c.State(), status.Offline), region) {
		return "a node of the region is down, and may have the only copy of attachments; see edge-node files status"
	}
	lacking := 0
	for _, g := range c.OrdinaryGroups() {
		if slices.Contains(status.Unchecked, g.ID) {
			return counting
		}
		best := slices.MinFunc(g.Replicas().Voters, func(a, b string) int { return status.LackedBy[a] - status.LackedBy[b] })
		lacking = max(lacking, status.LackedBy[best])
	}
	if lacking > 0 {
		return fmt.Sprintf("attachments left to copy: %d", lacking)
	}
	return ""
}

func (s *Service) vacatedAt(region string) time.Time {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.vacated[region].IsZero() {
		s.vacated[region] = time.Now()
	}
	return s.vacated[region]
}

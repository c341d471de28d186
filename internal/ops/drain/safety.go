package drain

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/internal/shellcmd"
	"github.com/starling-im/starling/wire"
)

// dependentGroups returns the groups in which this node votes and that have no quorum
// without it. It consults both the directory and the local replicas, because a voter
// learns of its promotion before the directory does.
func (d *Drainer) dependentGroups() (ids []uint32) {
	localVoters := map[uint32][]string{}
	for _, s := range d.cfg.Replicas.Host().Status() {
		localVoters[s.ID] = s.Voters
	}
	c := d.cluster
	needed := func(voters []string) bool { return neededForQuorum(c.Node, voters, d.isAvailable) }
	for _, g := range c.AllGroups() {
		if needed(g.Replicas().Voters) || needed(localVoters[g.ID]) {
			ids = append(ids, g.ID)
		}
	}
	return ids
}

func (d *Drainer) isAvailable(node string) bool {
	c := d.cluster
	return c.Reachable(node) && !c.Draining(node) && !c.State().IsRevoked(node)
}

func (d *Drainer) votersByGroup() map[uint32][]string {
	voters := map[uint32][]string{}
	for _, g := range d.cluster.AllGroups() {
		voters[g.ID] = g.Replicas().Voters
	}
	return voters
}

// checkDrain returns an error if a group would lose its quorum without this node's vote or links.
func (d *Drainer) checkDrain(ctx context.Context) error {
	c := d.cluster
	// The votes come last, because another node may start to drain while the links are gathered.
	if len(d.dependentGroups()) == 0 {
		if err := d.checkLinks(ctx, c.Node, d.votersByGroup()); err != nil {
			return err
		}
	}
	groups := d.dependentGroups()
	switch {
	case len(groups) == 0:
		return nil
	case time.Since(c.Started) < startupGrace:
		return wire.Errorf(wire.CodeStale, "%s has just started and does not yet know which other voters of groups %v "+
			"are reachable", c.Node, groups).After(startupRetryDelay)
	}
	return wire.Errorf(wire.CodeConflict, "the rooms of groups %v would be unavailable without %s: the other reachable "+
		"voters are not a quorum; wait for the missing voters, add a node to the region, or force the drain",
		groups, c.Node)
}

// neededForQuorum reports whether node is a voter and the other available voters are no quorum.
func neededForQuorum(node string, voters []string, available func(string) bool) bool {
	others := 0
	for _, v := range voters {
		if v != node && available(v) {
			others++
		}
	}
	return slices.Contains(voters, node) && others <= len(voters)/2
}

// checkLeave returns the reasons why a node cannot leave safely, or nil if it can.
func (d *Drainer) checkLeave(ctx context.Context, node directory.Node) error {
	var reasons []string
	if d.cluster.State().Paused() {
		reasons = append(reasons, "replica moves are paused (edge-node groups resume)")
	}
	if node.Signer {
		if regions := UnsignedRegions(ctx, d.cluster, d.cfg.Registry, func(n directory.Node) bool { return n.ID == node.ID }); len(regions) > 0 {
			reasons = append(reasons, fmt.Sprintf("no other node signs certificates for %s: first make another node a signer (edge-node cluster region REGION --again), or let one join (edge-node join-token create --signer)", strings.Join(regions, " and ")))
		}
	}
	ofGroups, voters := d.whyGroupsNeed(node)
	if reasons = append(reasons, ofGroups...); len(ofGroups) > 0 && d.canClose(node.Region) {
		reasons = append(reasons, "add a node first or, to give up the region, run "+
			shellcmd.Format("edge-node regions close %s", node.Region))
	}
	switch {
	case len(reasons) > 0:
		return wire.Errorf(wire.CodeConflict, "%s cannot leave: %s", node.ID, strings.Join(reasons, "; "))
	case d.cluster.BeyondUplink(node.ID): // it checks its links before it drains
		return nil
	}
	return d.checkLinks(ctx, node.ID, voters)
}

// whyGroupsNeed describes the groups that would keep their replica on a leaving node. It also returns the
// voters that each group would have afterwards.
func (d *Drainer) whyGroupsNeed(node directory.Node) (reasons []string, voters map[uint32][]string) {
	nodes := d.cluster.Nodes()
	for i := range nodes {
		if nodes[i].Node == node.ID {
			nodes[i].State = geo.Leaving
		}
	}
	voters = map[uint32][]string{}
	for _, g := range d.cluster.AllGroups() {
		var reason string
		if voters[g.ID], reason = d.simulateLeave(node.ID, g, nodes); reason != "" {
			reasons = append(reasons, fmt.Sprintf("group %d: %s", g.ID, reason))
		}
	}
	return reasons, voters
}

// canClose reports whether a region is open, and another could take over.
func (d *Drainer) canClose(region string) bool {
	c := d.cluster
	if _, closed := c.State().Closure(region); closed || c.State().IsSite(region) {
		return false
	}
	return c.Supports(directory.LevelRelease06) && slices.ContainsFunc(c.StoringRegions(), func(other string) bool { return other != region })
}

// simulateLeave simulates the placement of a group. It returns the final voters, and why the group's
// replica would remain on node, or "" if it would move.
func (d *Drainer) simulateLeave(node string, g directory.Group, nodes []geo.NodeState) (voters []string, why string) {
	r := g.Replicas()
	if !hasReplica(node, r.Voters, r.Learners) {
		return r.Voters, ""
	}
	now := geo.Config{Voters: r.Voters, Learners: r.Learners}
	for _, n := range nodes {
		if n.State.Answers() {
			now.Alive = append(now.Alive, n.Node)
		}
	}
	if i := slices.IndexFunc(r.Voters, func(v string) bool { return slices.Contains(now.Alive, v) }); i >= 0 {
		now.Leader = r.Voters[i]
	}
	final, reason := geo.Outcome(now, func(c geo.Config) geo.Placement { return d.cfg.Wanted(g, nodes, c) })
	if hasReplica(node, final.Voters, final.Learners) {
		return final.Voters, reason
	}
	return final.Voters, ""
}

// UnsignedRegions returns the regions whose certificates nobody would renew without the departing nodes.
func UnsignedRegions(ctx context.Context, c *cluster.Cluster, registry *query.Registry, departs func(directory.Node) bool) []string {
	remaining := remainingNodes(c.State(), departs)
	return unsignedElsewhere(ctx, c, registry, remaining, regionsWithSigners(remaining, 0))
}

// SelfSignedRegions returns the ordinary regions whose only signer would be one of their own nodes, without
// the departing ones. If that machine dies, no other can join the region without the root key.
func SelfSignedRegions(
	ctx context.Context, c *cluster.Cluster, registry *query.Registry, departs func(directory.Node) bool,
) []string {
	remaining := remainingNodes(c.State(), departs)
	regions := slices.DeleteFunc(regionsWithSigners(remaining, 1), c.State().IsSite)
	return unsignedElsewhere(ctx, c, registry, remaining, regions)
}

func remainingNodes(state *directory.State, departs func(directory.Node) bool) []directory.Node {
	goes := func(n directory.Node) bool { return departs(n) || n.Leaving || state.IsRevoked(n.ID) }
	return slices.DeleteFunc(state.Nodes(), goes)
}

// unsignedElsewhere returns those of the regions for which no remaining node of another region signs.
func unsignedElsewhere(
	ctx context.Context, c *cluster.Cluster, registry *query.Registry, remaining []directory.Node, regions []string,
) []string {
	signers := slices.DeleteFunc(remaining, func(n directory.Node) bool { return !n.Signer || c.InSite(n.ID) || !c.Reachable(n.ID) })
	ctx, cancel := context.WithTimeout(ctx, query.GatherTimeout)
	defer cancel()
	var signed sync.Map
	var calls sync.WaitGroup
	for _, region := range regions {
		for _, signer := range signers {
			if signer.Region == region {
				continue
			}
			calls.Go(func() {
				if signs, _ := query.Call(ctx, registry, signer.ID, peerop.Signs, peerop.SignsArgs{Region: region}); signs {
					signed.Store(region, true)
				}
			})
		}
	}
	calls.Wait()
	return slices.DeleteFunc(regions, func(region string) bool { _, ok := signed.Load(region); return ok })
}

func hasReplica(node string, voters, learners []string) bool {
	return slices.Contains(voters, node) || slices.Contains(learners, node)
}

// regionsWithSigners returns the regions that have some of the nodes, and exactly count signers among them.
func regionsWithSigners(nodes []directory.Node, count int) (regions []string) {
	signers := map[string]int{}
	for _, n := range nodes {
		if n.Signer {
			signers[n.Region]++
		}
	}
	for _, n := range nodes {
		if signers[n.Region] == count && !slices.Contains(regions, n.Region) {
			regions = append(regions, n.Region)
		}
	}
	return regions
}

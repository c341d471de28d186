package regions

import (
	"context"
	"slices"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/core/space/budget"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/mesh"
)

// tolerantVoters is the smallest group that tolerates a failure.
const tolerantVoters = 3

// A move is a group with its present replicas and those that it should have.
type move struct {
	directory.Group
	now  directory.Replicas
	want geo.Placement
}

// placements returns a move for each group of a view, even if nothing changes. It leaves out the
// directory's learners: every region has one.
func placements(c *cluster.Cluster) (moves []move) {
	nodes := c.Nodes()
	for _, g := range c.AllGroups() {
		m := move{Group: g, now: g.Replicas()}
		m.want = geo.Place(c.Policy(g), nodes, geo.Config{Voters: m.now.Voters, Learners: m.now.Learners}, c.Distances())
		if g.ID == 0 {
			m.now.Learners, m.want.Learners = nil, nil
		}
		moves = append(moves, m)
	}
	return moves
}

func (m move) holders() []string { return slices.Concat(m.now.Voters, m.now.Learners) }

// weakens reports whether a group would no longer tolerate a failure.
func (m move) weakens() bool {
	return len(m.now.Voters) >= tolerantVoters && len(m.want.Voters) < tolerantVoters
}

// weakened returns the groups that would no longer tolerate a failure.
func weakened(moves []move) (groups []uint32) {
	for _, m := range moves {
		if m.weakens() {
			groups = append(groups, m.ID)
		}
	}
	return groups
}

// shortOfSpace returns the nodes at or above a disk level that would get a new replica as voters.
func shortOfSpace(c *cluster.Cluster, moves []move, level budget.Level) (nodes []string) {
	for _, m := range moves {
		for _, node := range m.want.Voters {
			if !slices.Contains(m.holders(), node) && c.DiskLevel(node) >= level {
				nodes = append(nodes, node)
			}
		}
	}
	return distinct(nodes)
}

func distinct(names []string) []string { return slices.Compact(slices.Sorted(slices.Values(names))) }

// regionsOf returns the region of each node.
func regionsOf(state *directory.State, nodes []string) (regions []string) {
	for _, id := range nodes {
		n, _ := state.Node(id)
		regions = append(regions, n.Region)
	}
	return regions
}

// nodesIn returns the unrevoked nodes of a region.
func nodesIn(state *directory.State, region string) []directory.Node {
	return slices.DeleteFunc(state.Nodes(), func(n directory.Node) bool { return n.Region != region || state.IsRevoked(n.ID) })
}

// groupsIn returns the groups whose home is a region.
func groupsIn(state *directory.State, region string) []directory.Group {
	return slices.DeleteFunc(state.Groups(), func(g directory.Group) bool { return g.Region != region })
}

// A survey has the reports of all reachable replicas outside sites.
type survey []admin.GroupInfo

func (s *Service) survey(ctx context.Context) survey {
	reports, _ := query.GatherAmong(ctx, s.cfg.Registry, peerop.Groups, peerop.GroupsArgs{Brief: true}, func(m mesh.Member) bool { return !m.Site })
	return slices.DeleteFunc(reports, func(g admin.GroupInfo) bool { return g.ID == 0 })
}

func (v survey) rooms(group uint32) (n int) {
	for _, report := range v {
		if report.ID == group {
			n = max(n, report.Rooms)
		}
	}
	return n
}

func (v survey) hasReplicaIn(region string) bool {
	return slices.ContainsFunc(v, func(g admin.GroupInfo) bool { return len(g.Replicas) > 0 && g.Replicas[0].Region == region })
}

func (v survey) describe(state *directory.State, moves []move) []admin.GroupMove {
	described := []admin.GroupMove{}
	for _, m := range moves {
		described = append(described, admin.GroupMove{
			Group: m.ID, Rooms: v.rooms(m.ID), Region: m.Region,
			From: regionsOf(state, m.now.Voters), To: regionsOf(state, m.want.Voters), Learners: regionsOf(state, m.want.Learners),
		})
	}
	return described
}

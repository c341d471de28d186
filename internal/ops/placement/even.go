package placement

import (
	"cmp"
	"iter"
	"slices"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/geo"
)

// minImbalance is the least difference between two nodes that one move reduces.
const minImbalance = 2

// A shift moves a voter or the leadership of a group between two nodes of a region.
type shift struct {
	group    directory.Group
	from, to string
}

// isManual reports whether an operator has placed a group. Balancing leaves such a group alone.
func isManual(g directory.Group) bool { return slices.Contains(g.Replicas().Voters, g.Chosen) }

func preferredLeader(g directory.Group) string { return g.Replicas().Voters[0] }

// replicaShifts returns the moves of voters that would even out the replicas on a region's nodes, the best first.
func replicaShifts(groups []directory.Group, region []geo.NodeState) iter.Seq[shift] {
	nodes := slices.Clone(region)
	slices.SortStableFunc(nodes, func(a, b geo.NodeState) int { return cmp.Compare(a.Load, b.Load) })
	return func(yield func(shift) bool) {
		for _, from := range slices.Backward(nodes) {
			movable := movableVoters(groups, from.Node)
			for _, to := range nodes {
				if from.Load-to.Load < minImbalance || to.Shortage != geo.NoShortage {
					continue
				}
				for _, g := range movable {
					hasReplica := slices.Contains(slices.Concat(g.Replicas().Voters, g.Replicas().Learners), to.Node)
					if !hasReplica && !yield(shift{g, from.Node, to.Node}) {
						return
					}
				}
			}
		}
	}
}

// movableVoters returns the groups in which a node votes. Those that it leads come last, because their
// move pauses sends.
func movableVoters(groups []directory.Group, node string) []directory.Group {
	var following, leading []directory.Group
	for _, g := range groups {
		switch {
		case isManual(g):
		case preferredLeader(g) == node:
			leading = append(leading, g)
		case slices.Contains(g.Replicas().Voters, node):
			following = append(following, g)
		}
	}
	return append(following, leading...)
}

// leaderShift returns a move that brings the leaders on a region's nodes nearer to even, or false.
func leaderShift(groups []directory.Group, region []geo.NodeState) (shift, bool) {
	led := map[string][]directory.Group{}
	for _, g := range groups {
		led[preferredLeader(g)] = append(led[preferredLeader(g)], g)
	}
	nodes := slices.Clone(region)
	slices.SortStableFunc(nodes, func(a, b geo.NodeState) int { return cmp.Compare(len(led[b.Node]), len(led[a.Node])) })
	for _, busiest := range nodes {
		if s, ok := lastShiftFrom(busiest.Node, led, nodes); ok {
			return s, true
		}
	}
	return shift{}, false
}

// lastShiftFrom searches for the shortest chain of leadership moves from a node to a clearly less busy one,
// because the two may share no group. It returns the chain's last move, which makes the chain shorter.
func lastShiftFrom(start string, led map[string][]directory.Group, nodes []geo.NodeState) (shift, bool) {
	reached := []string{start}
	for i := 0; i < len(reached); i++ {
		for _, g := range led[reached[i]] {
			for _, to := range slices.Backward(nodes) {
				mayLead := !isManual(g) && to.Shortage != geo.NoSpace && slices.Contains(g.Replicas().Voters, to.Node)
				if !mayLead || slices.Contains(reached, to.Node) {
					continue
				}
				if len(led[start])-len(led[to.Node]) >= minImbalance {
					return shift{g, reached[i], to.Node}, true
				}
				reached = append(reached, to.Node)
			}
		}
	}
	return shift{}, false
}

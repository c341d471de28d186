package placement

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/geo"
)

func regionOf(groups []directory.Group, size int) (nodes []geo.NodeState) {
	for i := range size {
		n := geo.NodeState{Site: geo.Site{Node: fmt.Sprint("n", i)}}
		for _, g := range groups {
			if slices.Contains(g.Voters, n.Node) {
				n.Load++
			}
		}
		nodes = append(nodes, n)
	}
	return nodes
}

func firstReplicaShift(groups []directory.Group, nodes []geo.NodeState) (shift, bool) {
	for s := range replicaShifts(groups, nodes) {
		return s, true
	}
	return shift{}, false
}

func TestShiftsEndInAnEvenRegion(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	for range 300 {
		size := 3 + random.IntN(10)
		used := 3 + random.IntN(size-2)
		groups := make([]directory.Group, 1+random.IntN(24))
		for i := range groups {
			groups[i].ID = uint32(i)
			for _, node := range random.Perm(used)[:3] {
				groups[i].Voters = append(groups[i].Voters, fmt.Sprint("n", node))
			}
		}
		for steps := 0; ; steps++ {
			if s, ok := firstReplicaShift(groups, regionOf(groups, size)); ok {
				s.group.Voters[slices.Index(s.group.Voters, s.from)] = s.to
			} else if s, ok := leaderShift(groups, regionOf(groups, size)); ok {
				groups[s.group.ID].Voters = orderBy(s.group.Voters, []string{s.to})
			} else {
				break
			}
			if steps > 6*len(groups) {
				t.Fatalf("the moves do not end: %v", groups)
			}
		}
		var replicas, leaders []int
		for _, n := range regionOf(groups, size) {
			others := slices.DeleteFunc(slices.Clone(groups), func(g directory.Group) bool { return g.Voters[0] == n.Node })
			replicas, leaders = append(replicas, n.Load), append(leaders, len(groups)-len(others))
		}
		if fair := (len(groups) + size - 1) / size; slices.Max(replicas)-slices.Min(replicas) > 1 || slices.Max(leaders) > fair+1 {
			t.Fatalf("the nodes have %v replicas and %v leaders: %v", replicas, leaders, groups)
		}
	}
}

func TestLeadersMoveAlongAChain(t *testing.T) {
	groups := []directory.Group{{ID: 1, Voters: []string{"n0", "n1"}}, {ID: 2, Voters: []string{"n0", "n1"}}, {ID: 3, Voters: []string{"n1", "n2"}}}
	if s, _ := leaderShift(groups, regionOf(groups, 3)); s.group.ID != 3 || s.to != "n2" {
		t.Errorf("got %+v, want group 3 to n2", s)
	}
}

func TestShiftsSpareChoicesAndFullDisks(t *testing.T) {
	groups := []directory.Group{{ID: 1, Voters: []string{"n0"}, Chosen: "n0"}, {ID: 2, Voters: []string{"n0"}}}
	nodes := regionOf(groups, 3)
	nodes[1].Shortage = geo.LowSpace
	if all := slices.Collect(replicaShifts(groups, nodes)); len(all) != 1 || all[0].group.ID != 2 || all[0].to != "n2" {
		t.Errorf("got %+v, want only group 2 to n2", all)
	}
}

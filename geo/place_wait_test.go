package geo

import (
	"slices"
	"testing"
	"time"
)

// A voter in a closed region stays while its only replacement is expected back.
func TestPlaceWaitsForReplacement(t *testing.T) {
	now := Config{Voters: []string{"fra", "iad", "sin"}, Leader: "fra"}
	for _, c := range []struct {
		survive Survive
		spare   State
		down    time.Duration
		want    []string
	}{
		{SurviveNode, Alive, 0, []string{"fra", "gru", "iad"}},
		{SurviveNode, Failed, time.Minute, now.Voters},
		{SurviveNode, Draining, 0, now.Voters},
		{SurviveRegion, Failed, time.Minute, now.Voters},
		{SurviveNode, Failed, FailedGrace, []string{"fra"}},
		{SurviveNode, Leaving, 0, []string{"fra"}},
	} {
		nodes := []NodeState{{Site: Site{Node: "gru", Region: "gru"}, State: c.spare, FailedFor: c.down}}
		for _, name := range now.Voters {
			nodes = append(nodes, NodeState{Site: Site{Node: name, Region: name}, State: Alive})
		}
		policy := Policy{Home: "fra", Survive: c.survive, Forbid: []string{"sin"}, Lenders: []string{"fra", "gru", "iad"}}
		if got := Place(policy, nodes, now, Pops()); !slices.Equal(slices.Sorted(slices.Values(got.Voters)), c.want) {
			t.Errorf("%+v: got %+v", c, got)
		}
	}
}

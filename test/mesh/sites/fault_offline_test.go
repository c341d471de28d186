package sites_test

import (
	"testing"
	"time"

	"github.com/starling-im/starling/internal/testkit/simcluster"
)

// Sends that may be accepted as pending are mixed with others while nodes are cut off, killed and
// lose power. Each is committed once, and each device's sends stay in order.
func TestFault09Pending(t *testing.T) {
	t.Parallel()
	for name, during := range map[string][]simcluster.Act{
		"a follower is cut off":     {simcluster.Cut(simcluster.Follower), simcluster.Chat(9 * time.Second)},
		"the leader is cut off":     {simcluster.Cut(simcluster.Leader), simcluster.Chat(9 * time.Second)},
		"the leader comes and goes": {simcluster.Flap(simcluster.Leader), simcluster.Chat(9 * time.Second)},
		"everybody": {func(s *simcluster.Story) {
			simcluster.Cut(simcluster.Follower)(s)
			simcluster.Cut(simcluster.Leader)(s)
		}, simcluster.Chat(9 * time.Second)},
		"cut off, killed and restarted": {simcluster.Mark("one", simcluster.Follower), simcluster.Cut(simcluster.Marked("one")), simcluster.Chat(4 * time.Second), simcluster.Kill(simcluster.Marked("one"), 50), simcluster.Chat(2 * time.Second), simcluster.Restart, simcluster.Chat(4 * time.Second)},
		"the room moves meanwhile":      {simcluster.Cut(simcluster.Nodes("sin-1")), simcluster.Chat(2 * time.Second), simcluster.Move("lobby", simcluster.Nodes("iad-1")), simcluster.Chat(2 * time.Second), simcluster.Move("lobby", simcluster.Nodes("fra-1")), simcluster.Chat(2 * time.Second)},
		"the leader is killed":          {simcluster.Kill(simcluster.Leader, 50), simcluster.Chat(5 * time.Second), simcluster.Restart},
		"all without power":             {simcluster.Cut(simcluster.Follower), simcluster.Chat(5 * time.Second), simcluster.Kill(simcluster.All, 0), simcluster.Chat(time.Second), simcluster.Restart},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			for seed := range simcluster.Rounds(1, 20) {
				simcluster.Holds(t, simcluster.Scenario{Seed: seed, Offline: true, Acts: append(append([]simcluster.Act{simcluster.UntilAcked, simcluster.Sometime(2 * time.Second)}, during...), simcluster.Heal(), simcluster.Chat(3*time.Second))})
			}
		})
	}
}

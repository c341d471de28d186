package faults_test

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/wire"
)

// A voter restarts in another voter's zone, like a rescheduled pod. The group replaces it with a
// node in the third zone and stays available when the whole first zone loses power.
func TestZoneIsLost(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewRegion(t, 5)
		w.Zones = map[string]string{"fra-1": "a", "fra-2": "b", "fra-3": "b", "fra-4": "c", "fra-5": "c"}
		for _, p := range w.Peers {
			w.Start(p.ID)
		}
		apart := func(p starling.GroupPlan) bool {
			zones := map[string]bool{}
			for _, v := range p.Voters {
				zones[w.Zones[v]] = true
			}
			return len(zones) == 3 && len(p.Voters) == 3 && p.Next == "" && p.Leader == p.WantVoters[0]
		}
		p := w.Until("a voter in each zone", time.Minute, apart)
		moved, spare := "fra-2", "fra-3"
		if !slices.Contains(p.Voters, moved) {
			moved, spare = spare, moved
		}
		if _, err := w.Nodes[p.Leader].Node.Operate(t.Context(), "groups.replace", "1", "fra-1", spare); wire.Code(err) != wire.CodeBadRequest {
			t.Errorf("an order for two voters in one zone: %v", err)
		}

		stop := w.Chatter(3, 4)
		w.Stop(moved)
		w.Zones[moved] = "a"
		w.Start(moved)
		w.Until("a voter in each zone again", time.Minute, apart)
		stop()

		w.Kill("fra-1", 0)
		w.Kill(moved, 0)
		c := w.Dial("alice", 3)
		defer c.Close()
		_, err := c.Publish(t.Context(), client.Message{Room: "lobby", Content: "without zone a"})
		ok(t, err)
		w.StopAll()
	})
}

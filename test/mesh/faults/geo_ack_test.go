package faults_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/testkit/simcluster"
)

// A message is acknowledged at level geo once a second region has it on disk, and as committed
// while that region is cut off.
func TestSecondRegionHasIt(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewWorld(t, "fra", "fra", "fra", "iad")
		w.Survive = geo.SurviveNode
		for _, p := range w.Peers {
			w.Start(p.ID)
		}
		w.Until("a copy elsewhere", 30*time.Second, func(p starling.GroupPlan) bool { return len(p.Learners) == 1 && p.Next == "" })
		for i, from := range []int{0, 1, 2, 3} { // one of them is the leader
			c := w.Dial("alice", from)
			defer c.Close()
			said := func(want client.Level) {
				t.Helper()
				began := time.Now()
				ack, err := c.Publish(t.Context(), client.Message{Room: simcluster.Lobby, Content: "hello", Level: client.LevelGeo})
				ok(t, err)
				if ack.Level != want || ack.Seq == 0 {
					t.Errorf("from %s: %+v, want %v", w.Peers[from].ID, ack, want)
				}
				t.Logf("from %s: %v after %v", w.Peers[from].ID, ack.Level, time.Since(began))
			}
			said(client.LevelGeo)
			if i == 1 {
				w.Net.Cut([]string{w.Host("iad-1")}, []string{w.Host("fra-1"), w.Host("fra-2"), w.Host("fra-3")})
				said(client.LevelCommitted)
				w.Net.Heal()
				time.Sleep(10 * time.Second)
			}
		}
		w.StopAll()
	})
}

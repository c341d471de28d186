package mesh_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/geo"
)

// A message is acknowledged at level geo once a second region has it on disk, and as committed
// while that region is cut off.
func TestSecondRegionHasIt(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, "fra", "fra", "fra", "iad")
		w.survive = geo.SurviveNode
		for _, p := range w.peers {
			w.start(p.ID)
		}
		w.until("a copy elsewhere", 30*time.Second, func(p starling.GroupPlan) bool { return len(p.Learners) == 1 && p.Next == "" })
		for i, from := range []int{0, 1, 2, 3} { // one of them is the leader
			c := w.dial("alice", from)
			defer c.Close()
			said := func(want client.Level) {
				t.Helper()
				began := time.Now()
				ack, err := c.Publish(t.Context(), client.Message{Room: lobby, Content: "hello", Level: client.LevelGeo})
				ok(t, err)
				if ack.Level != want || ack.Seq == 0 {
					t.Errorf("from %s: %+v, want %v", w.peers[from].ID, ack, want)
				}
				t.Logf("from %s: %v after %v", w.peers[from].ID, ack.Level, time.Since(began))
			}
			said(client.LevelGeo)
			if i == 1 {
				w.net.Cut([]string{w.host("iad-1")}, []string{w.host("fra-1"), w.host("fra-2"), w.host("fra-3")})
				said(client.LevelCommitted)
				w.net.Heal()
				time.Sleep(10 * time.Second)
			}
		}
		w.stopAll()
	})
}

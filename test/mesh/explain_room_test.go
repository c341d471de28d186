package mesh_test

import (
	"testing"
	"testing/synctest"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
)

// A room can be explained as soon as its creation is acknowledged, even on a node whose replica
// has not applied the creation yet.
func TestExplainNewRoomOnLaggingReplica(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, "fra", "iad", "sin")
		w.startAll()
		defer w.stopAll()
		const room = "~fra/news"
		alice := w.dial("alice", 0)
		defer alice.Close()
		_, err := alice.Create(t.Context(), room, client.AccessOpen)
		ok(t, err)
		if len(w.nodes["sin-1"].node.Holds("demo", room)) > 0 {
			t.Fatal("the replica in sin does not lag")
		}
		var plan admin.RoomPlan
		ok(t, w.ask("sin-1", admin.ExplainRoom.Name, &plan, "demo", room))
		if plan.Seq != 1 {
			t.Errorf("seq is %d, want 1", plan.Seq)
		}
	})
}

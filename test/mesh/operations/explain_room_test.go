package operations_test

import (
	"testing"
	"testing/synctest"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/internal/testkit/simcluster"
)

// A room can be explained as soon as its creation is acknowledged, even on a node whose replica
// has not applied the creation yet.
func TestExplainNewRoomOnLaggingReplica(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewWorld(t, "fra", "iad", "sin")
		w.StartAll()
		defer w.StopAll()
		const room = "~fra/news"
		alice := w.Dial("alice", 0)
		defer alice.Close()
		_, err := alice.Create(t.Context(), room, client.AccessOpen)
		ok(t, err)
		if len(w.Nodes["sin-1"].Node.Holds("demo", room)) > 0 {
			t.Fatal("the replica in sin does not lag")
		}
		var plan admin.RoomPlan
		ok(t, w.Ask("sin-1", admin.ExplainRoom.Name, &plan, "demo", room))
		if plan.Seq != 1 {
			t.Errorf("seq is %d, want 1", plan.Seq)
		}
	})
}

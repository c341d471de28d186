package mesh_test

import (
	"testing"
	"time"

	"github.com/starling-im/starling"
	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/wire"
)

// A group is recovered from before a room left it. The room goes on in its new group, and no further
// move replaces it with the old copy.
func TestRecoveryLosesAMove(t *testing.T) {
	withCopies(t, "fra fra fra iad iad iad", func(t *testing.T, w *world) {
		w.survive = geo.SurviveNode
		w.startAll()
		w.until("three voters", time.Minute, func(p starling.GroupPlan) bool { return len(p.Voters) == 3 && p.Next == "" })
		w.mustChange(directory.Change{Reconcile: directory.Pause})
		g, _ := w.first().Directory().Group(1)
		learner, at := g.Replicas().Learners[0], "iad-1"
		if learner == at {
			at = "iad-2"
		}
		move := func(region, code string) {
			t.Helper()
			if is, err := operateOn(w, at, admin.MoveRoom, admin.MoveRoomArgs{App: "demo", Room: lobby, Region: region}); wire.Code(err) != code || is.Moved != (code == "") {
				t.Fatalf("the move to %s returned %+v, %v; want %q", region, is, err, code)
			}
		}
		ann := w.dial("ann", w.peerIndex(at))
		defer ann.Close()
		w.expectNextSeq(ann, lobby, 1)
		time.Sleep(time.Second)
		w.stop("fra-3")
		w.stop(learner)
		time.Sleep(5 * time.Second)
		move("iad", "")
		time.Sleep(5 * time.Second)
		w.expectNextSeq(ann, lobby, 2)
		w.kill("fra-1", 100)
		w.kill("fra-2", 100)
		w.start("fra-3")
		time.Sleep(20 * time.Second)
		if info, err := w.recover("fra-3", "0"); err == nil && len(info.Here) < info.Needed {
			w.recovers("fra-3", "0")
		}
		w.recovers("fra-3", "1")
		time.Sleep(10 * time.Second)
		move("iad", "")
		time.Sleep(5 * time.Second)
		move("fra", wire.CodeExists)
		bob := w.dial("bob", w.peerIndex("fra-3")) // it has no replica of the new group, one of whose voters is down
		defer bob.Close()
		w.expectNextSeq(bob, lobby, 3)
	})
}

package faults_test

import (
	"testing"
	"time"

	"github.com/starling-im/starling"
	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/testkit/simcluster"
)

// A group is recovered from before a room left it. The room goes on in its new group, and a move
// back replaces the old copy.
func TestRecoveryLosesAMove(t *testing.T) {
	simcluster.WithCopies(t, "fra fra fra iad iad iad", func(t *testing.T, w *simcluster.World) {
		w.Survive = geo.SurviveNode
		w.StartAll()
		w.Until("three voters", time.Minute, func(p starling.GroupPlan) bool { return len(p.Voters) == 3 && p.Next == "" })
		w.MustChange(directory.Change{Reconcile: directory.Pause})
		g, _ := w.First().Directory().Group(1)
		learner, at := g.Replicas().Learners[0], "iad-1"
		if learner == at {
			at = "iad-2"
		}
		move := func(region string) {
			t.Helper()
			if is, err := simcluster.OperateOn(w, at, admin.MoveRoom, admin.MoveRoomArgs{App: "demo", Room: simcluster.Lobby, Region: region}); err != nil || !is.Moved {
				t.Fatalf("the move to %s returned %+v, %v", region, is, err)
			}
		}
		ann := w.Dial("ann", w.PeerIndex(at))
		defer ann.Close()
		w.ExpectNextSeq(ann, simcluster.Lobby, 1)
		time.Sleep(time.Second)
		w.Stop("fra-3")
		w.Stop(learner)
		time.Sleep(5 * time.Second)
		move("iad")
		time.Sleep(5 * time.Second)
		w.ExpectNextSeq(ann, simcluster.Lobby, 2)
		w.Kill("fra-1", 100)
		w.Kill("fra-2", 100)
		w.Start("fra-3")
		time.Sleep(20 * time.Second)
		if info, err := w.Recover("fra-3", "0"); err == nil && len(info.Here) < info.Needed {
			w.Recovers("fra-3", "0")
		}
		w.Recovers("fra-3", "1")
		time.Sleep(10 * time.Second)
		move("iad")
		time.Sleep(5 * time.Second)
		move("fra")
		bob := w.Dial("bob", w.PeerIndex("fra-3"))
		defer bob.Close()
		w.ExpectNextSeq(bob, simcluster.Lobby, 3)
	})
}

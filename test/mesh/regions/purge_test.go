package regions_test

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/feature/retention/erase"
	"github.com/starling-im/starling/internal/testkit/simcluster"
)

func (w *world) expectNothingOn(node string) {
	w.T.Helper()
	if files := w.Holds(node, simcluster.Confided); len(files) > 0 {
		w.T.Errorf("%s still has the text in %q", node, files)
	}
}

// eraseBob returns the disks that are not purged after a minute.
func (w *world) eraseBob() []erase.Replica {
	w.T.Helper()
	ctx, cancel := context.WithTimeout(w.T.Context(), time.Minute)
	defer cancel()
	report, err := erase.User(ctx, simcluster.Operating{World: w.World}, "demo", "bob")
	ok(w.T, err)
	return report.Waiting
}

func TestClosedRegionIsPurged(t *testing.T) {
	inWorld(t, "fra iad", func(t *testing.T, w *world) {
		w.StartAll()
		bob := w.connect("bob", "iad-1")
		w.Say(bob, "~iad/ward", simcluster.Confided, 1)
		w.SendLabeled(bob, "~iad/ward", "chart")
		w.closeRegion("iad")
		w.expectNothingOn("iad-1")
		w.await("the move of the file", func() (any, bool) {
			holders := w.HoldersOf("chart")
			return holders, slices.Equal(holders, []string{"fra-1"})
		})

		// The node goes on serving clients, and stores the sends that it accepts.
		w.Stop("fra-1")
		simcluster.Say(t, bob, client.Message{Room: "~iad/ward", Content: simcluster.Confided, Level: client.LevelAccepted})
		w.Start("fra-1")
		time.Sleep(30 * time.Second)
		if waiting := w.eraseBob(); len(waiting) > 0 {
			t.Errorf("the erasure waits for %v", waiting)
		}
		w.expectNothingOn("iad-1")
	})
}

func TestLeavingNodeIsPurged(t *testing.T) {
	inWorld(t, "fra iad", func(t *testing.T, w *world) {
		w.StartAll()
		w.Say(w.connect("bob", "fra-1"), "~iad/ward", simcluster.Confided, 1)
		call(w, admin.CloseRegion, admin.CloseRegionArgs{Region: "iad"})
		w.leave("iad-1")
		w.expectNothingOn("iad-1")
	})
}

// A node is down while its replica is rebuilt elsewhere, so no group lists it any more.
func TestErasureWaitsForFormerReplica(t *testing.T) {
	inWorld(t, "fra fra fra fra", func(t *testing.T, w *world) {
		w.ReplaceAfter = 20 * time.Second
		w.StartAll()
		w.Say(w.connect("bob", "fra-1"), "lobby", simcluster.Confided, 1)
		time.Sleep(time.Second)
		former := "fra-2"
		if len(w.Holds(former, simcluster.Confided)) == 0 {
			former = "fra-3"
		}
		w.Stop(former)
		w.await("the replacement", func() (any, bool) {
			groups := w.groups()
			return groups, !slices.ContainsFunc(groups, func(g directory.Group) bool {
				return g.ID != 0 && slices.Contains(slices.Concat(g.Replicas().Voters, g.Replicas().Learners), former)
			})
		})
		if waiting := w.eraseBob(); !slices.Equal(waiting, []erase.Replica{{Node: former}}) {
			t.Errorf("while %s is down, the erasure waits for %v", former, waiting)
		}
		w.Start(former)
		if waiting := w.eraseBob(); len(waiting) > 0 {
			t.Errorf("the erasure waits for %v", waiting)
		}
		w.expectNothingOn(former)
	})
}

func TestMovedRoomIsPurgedFromItsOldGroup(t *testing.T) {
	inWorld(t, "fra iad", func(t *testing.T, w *world) {
		w.Survive = geo.SurviveNone
		w.StartAll()
		w.Say(w.connect("bob", "fra-1"), "~iad/ward", simcluster.Confided, 1)
		w.await("the move", func() (any, bool) {
			move := call(w, admin.MoveRoom, admin.MoveRoomArgs{App: "demo", Room: "~iad/ward", Region: "fra"})
			return move, move.Moved
		})
		time.Sleep(time.Minute)
		w.SkipTime(time.Hour)
		time.Sleep(time.Minute)
		w.expectNothingOn("iad-1")
	})
}

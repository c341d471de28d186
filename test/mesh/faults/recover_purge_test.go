package faults_test

import (
	"path"
	"testing"
	"time"

	"github.com/starling-im/starling"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/testkit/simcluster"
)

// A lost voter returns to a recovered group. Its disk keeps the old replica only until the group has
// three other voters, and the messages that the group lost stay in a file.
func TestLostReplicaIsPurged(t *testing.T) {
	simcluster.WithCopies(t, "fra fra fra fra fra", func(t *testing.T, w *simcluster.World) {
		const shared, unique = "Zq8xKv3WmB7pLr2T", "Hy5nCd9GsJ4fXa6U"
		w.Survive, w.ReplaceAfter = geo.SurviveNode, 20*time.Second
		w.StartAll()
		complete := func(p starling.GroupPlan) bool { return len(p.Voters) == 3 && p.Next == "" }
		voters := w.Until("three voters", time.Minute, complete).Voters
		survivor, returning := voters[0], voters[1]
		w.MustChange(directory.Change{Reconcile: directory.Pause})
		ann := w.Dial("ann", w.PeerIndex(returning))
		w.Say(ann, simcluster.Lobby, shared, 1)
		time.Sleep(time.Second)
		w.Stop(survivor)
		w.Say(ann, simcluster.Lobby, unique, 1)
		simcluster.CloseAll(ann)
		w.Kill(returning, 100)
		w.Kill(voters[2], 100)
		w.Start(survivor)
		w.Recovers(survivor, "1")
		w.Start(returning)
		time.Sleep(30 * time.Second)
		if len(w.Holds(returning, shared)) == 0 {
			t.Fatal("the replica is gone while its group has one voter")
		}

		w.Kill(returning, 100)
		time.Sleep(30 * time.Second)
		if info, err := w.Recover(survivor, "0"); err == nil && len(info.Here) < info.Needed {
			w.Recovers(survivor, "0")
		}
		w.MustChange(directory.Change{Reconcile: directory.Resume})
		w.Until("three other voters", 2*time.Minute, complete)
		w.Start(returning)
		time.Sleep(30 * time.Second)
		if files := w.Holds(returning, shared); len(files) > 0 {
			t.Errorf("the old replica is still in %q", files)
		}
		if files := w.Holds(returning, unique); len(files) != 1 || path.Dir(files[0]) != "recovered" {
			t.Errorf("the lost message is in %q", files)
		}
	})
}

package mesh_test

import (
	"path"
	"testing"
	"time"

	"github.com/starling-im/starling"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/geo"
)

// A lost voter returns to a recovered group. Its disk keeps the old replica only until the group has
// three other voters, and the messages that the group lost stay in a file.
func TestLostReplicaIsPurged(t *testing.T) {
	withCopies(t, "fra fra fra fra fra", func(t *testing.T, w *world) {
		const shared, unique = "Zq8xKv3WmB7pLr2T", "Hy5nCd9GsJ4fXa6U"
		w.survive, w.replaceAfter = geo.SurviveNode, 20*time.Second
		w.startAll()
		complete := func(p starling.GroupPlan) bool { return len(p.Voters) == 3 && p.Next == "" }
		voters := w.until("three voters", time.Minute, complete).Voters
		survivor, returning := voters[0], voters[1]
		w.mustChange(directory.Change{Reconcile: directory.Pause})
		ann := w.dial("ann", w.peerIndex(returning))
		w.say(ann, lobby, shared, 1)
		time.Sleep(time.Second)
		w.stop(survivor)
		w.say(ann, lobby, unique, 1)
		closeAll(ann)
		w.kill(returning, 100)
		w.kill(voters[2], 100)
		w.start(survivor)
		w.recovers(survivor, "1")
		w.start(returning)
		time.Sleep(30 * time.Second)
		if len(w.holds(returning, shared)) == 0 {
			t.Fatal("the replica is gone while its group has one voter")
		}

		w.kill(returning, 100)
		time.Sleep(30 * time.Second)
		if info, err := w.recover(survivor, "0"); err == nil && len(info.Here) < info.Needed {
			w.recovers(survivor, "0")
		}
		w.mustChange(directory.Change{Reconcile: directory.Resume})
		w.until("three other voters", 2*time.Minute, complete)
		w.start(returning)
		time.Sleep(30 * time.Second)
		if files := w.holds(returning, shared); len(files) > 0 {
			t.Errorf("the old replica is still in %q", files)
		}
		if files := w.holds(returning, unique); len(files) != 1 || path.Dir(files[0]) != "recovered" {
			t.Errorf("the lost message is in %q", files)
		}
	})
}

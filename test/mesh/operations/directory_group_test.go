package operations_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/internal/testkit/simdisk"
)

// The directory group has voters in three regions and a replica in every other region. When one of
// its nodes is lost permanently, another replaces it. When the lost node returns with an empty
// disk, it tracks the directory like any other node.
func TestDirectoryMovesToo(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewFourRegions(t)
		p := w.PlanAt("fra-2", 0, func(p starling.GroupPlan) bool { return len(p.Voters) == 3 && len(p.Learners) == 1 })
		if !slices.Contains(p.Voters, p.Leader) || p.UnderReplicated != "" {
			t.Errorf("at first: %+v", p)
		}
		lost := p.Voters[slices.IndexFunc(p.Voters, func(v string) bool { return v != p.Leader && v[:3] != "fra" })]
		w.Kill(lost, 0)
		w.Disks[lost] = simdisk.New(0)
		gone := func(p starling.GroupPlan) bool { return len(p.Voters) == 3 && !slices.Contains(p.Voters, lost) }
		if q := w.PlanAt("fra-2", 0, gone); !slices.Contains(q.Voters, p.Learners[0]) {
			t.Errorf("another node than the learner took the place: %+v", q)
		}
		var done struct{}
		ok(t, w.Ask("fra-3", "groups.reconcile", &done, "p1", "pause"))
		ok(t, w.Ask("fra-3", "groups.reconcile", &done, "p2", "resume"))
		w.Start(lost)
		w.PlanAt("fra-2", 0, func(p starling.GroupPlan) bool { return gone(p) && slices.Equal(p.Learners, []string{lost}) })
		time.Sleep(5 * time.Second)
		for _, q := range w.Peers {
			dir := w.Nodes[q.ID].Node.Directory()
			if r := dir.Root(); slices.Contains(r.Voters, lost) || !slices.Equal(r.Learners, []string{lost}) {
				t.Errorf("%s looks for the directory at %+v", q.ID, r)
			}
			if first := w.Nodes["fra-1"].Node.Directory(); dir.Version() != first.Version() {
				t.Errorf("%s knows version %d, fra-1 %d", q.ID, dir.Version(), first.Version())
			}
		}
		w.StopAll()
	})
}

// The directory group has moved off all its initial voters. They restart at once, one with an empty
// disk, and learn the directory from its current replicas. No node bootstraps the directory again.
func TestDirectoryThatMovedIsNotFoundedAgain(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewWorld(t, "fra", "fra", "fra", "fra", "iad", "sin")
		w.Sync, w.Survive = true, geo.SurviveNode
		for _, p := range w.Peers {
			w.Start(p.ID)
		}
		p := w.PlanAt("iad-1", 0, func(p starling.GroupPlan) bool {
			return slices.Contains(p.Voters, "iad-1") && slices.Contains(p.Voters, "sin-1")
		})
		first := w.Nodes["iad-1"].Node.FirstRoot()
		old := p.Voters[slices.IndexFunc(p.Voters, func(v string) bool { return slices.Contains(first, v) })]
		fourth := w.Peers[slices.IndexFunc(w.Peers, func(q starling.Peer) bool { return q.Region == "fra" && !slices.Contains(first, q.ID) })].ID
		ok(t, w.Ask("iad-1", "groups.replace", &p, "0", old, fourth))
		w.PlanAt("iad-1", 0, func(p starling.GroupPlan) bool {
			return slices.Contains(p.Voters, fourth) && !slices.Contains(p.Voters, old)
		})
		nobodyHasRoot(w, first)
		again := func() {
			t.Helper()
			for _, id := range first {
				w.Start(id)
			}
			time.Sleep(time.Second)
			var done struct{}
			id := fmt.Sprint(time.Now().UnixNano())
			ok(t, w.Ask("iad-1", "groups.reconcile", &done, id+"-pause", "pause"))
			ok(t, w.Ask("iad-1", "groups.reconcile", &done, id+"-resume", "resume"))
			nobodyHasRoot(w, first)
			now := w.Nodes["iad-1"].Node.Directory().Version()
			for _, id := range first {
				if v := w.Nodes[id].Node.Directory().Version(); v != now {
					t.Errorf("%s has version %d of the directory, iad-1 %d", id, v, now)
				}
			}
			for _, id := range first {
				w.Stop(id)
			}
		}
		for _, id := range first {
			w.Stop(id)
		}
		again()
		w.Disks[first[0]] = simdisk.New(0)
		ok(t, os.Remove(filepath.Join(w.Path(first[0]), "directory.json")))
		again()
		w.StopAll()
	})
}

// nobodyHasRoot waits until none of the given nodes has a directory replica.
func nobodyHasRoot(w *simcluster.World, nodes []string) {
	w.T.Helper()
	var groups []starling.GroupInfo
	for range 30 {
		ok(w.T, w.Ask("iad-1", "groups", &groups))
		if !slices.ContainsFunc(groups[0].Replicas, func(r starling.ReplicaInfo) bool { return slices.Contains(nodes, r.Node) }) {
			return
		}
		time.Sleep(time.Second)
	}
	w.T.Errorf("the directory is at %+v", groups[0].Replicas)
}

package operations_test

import (
	"encoding/json"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/internal/testkit/simcluster"
)

// A node restarts from a stale disk while too few peers are up to tell what it lacks. Other nodes
// report its possible data loss, and later that it is resolved.
func TestNodeWithAnOldDiskIsShown(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewWorld(t, "fra", "iad", "sin")
		for _, p := range w.Peers {
			w.Start(p.ID)
		}
		c := w.Dial("alice", 0)
		say := func(n int) {
			for range n {
				_, err := c.Publish(t.Context(), client.Message{Room: "lobby", Content: "hello"})
				ok(t, err)
			}
		}
		say(3)
		if h := here(w, "fra-1", "iad-1"); h == nil || len(h.Doubts) > 0 || h.Out.Stage != starling.StageServing || time.UnixMilli(h.CertificateUntil).Before(time.Now()) {
			t.Errorf("a node that is well: %+v", h)
		}
		old := w.Disks["iad-1"].Copy()
		w.Kill("iad-1", 0)
		w.Start("iad-1") // a new incarnation, which the peers observe
		say(10)
		time.Sleep(5 * time.Second)
		_ = c.Close()
		w.Kill("iad-1", 0)
		w.Stop("sin-1")
		if h := here(w, "fra-1", "iad-1"); h != nil {
			t.Errorf("a node that is not there says %+v", h)
		}
		w.Disks["iad-1"] = old
		w.Start("iad-1")
		doubted := func(want bool) {
			t.Helper()
			var h *starling.NodeHere
			for late := time.Now().Add(30 * time.Second); time.Now().Before(late); time.Sleep(100 * time.Millisecond) {
				if h = here(w, "fra-1", "iad-1"); h != nil && len(h.Doubts) > 0 == want {
					return
				}
			}
			t.Errorf("in doubt is to be %v: %+v", want, h)
		}
		doubted(true)
		time.Sleep(20 * time.Second)
		doubted(true)
		w.Start("sin-1")
		doubted(false)
		w.StopAll()
	})
}

// here returns a node's own status, queried through another node.
func here(w *simcluster.World, at, node string) *starling.NodeHere {
	w.T.Helper()
	b, err := w.Nodes[at].Node.Operate(w.T.Context(), "node.show", node)
	ok(w.T, err)
	var info starling.NodeInfo
	ok(w.T, json.Unmarshal(b, &info))
	return info.Here
}

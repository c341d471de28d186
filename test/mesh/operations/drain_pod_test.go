package operations_test

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/ops/drain"
	"github.com/starling-im/starling/internal/testkit/simcluster"
)

// stopPod does what "edge-node pod stop" does for a restart, and reports whether the node stops within 9 s.
func stopPod(w *simcluster.World, node string) (stopped bool) {
	w.T.Helper()
	ok(w.T, os.WriteFile(filepath.Join(w.Path(node), drain.StayFile), nil, 0o600))
	_, err := w.Asked(node, admin.Drain.Name, node, "force")
	ok(w.T, err)
	ok(w.T, w.Died(node, 9*time.Second))
	return w.Nodes[node] == nil
}

func TestStoppingPodWaitsForLinks(t *testing.T) {
	inThreePoPs(t, func(w *simcluster.World) {
		w.Between("fra", "syd").Break()
		relay := awaitRelay(w, "fra-1", "syd-1")
		if stopPod(w, relay) {
			w.T.Fatal("the only relay has stopped at once")
		}
		expectDrained(w, relay) // the wait has a limit
	})
}

func TestStoppingPodsDoNotWaitForVotes(t *testing.T) {
	inThreePoPs(t, func(w *simcluster.World) {
		for _, node := range []string{"iad-1", "syd-1", "fra-1"} {
			if !stopPod(w, node) {
				w.T.Fatalf("%s waits, although no link is missing", node)
			}
		}
	})
}

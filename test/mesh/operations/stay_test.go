package operations_test

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling"
	"github.com/starling-im/starling/internal/ops/drain"
)

// A pod that is stopped by a sudden scale-down hands over its replicas, or runs out of time. Either
// way its node remains a member, and serves again after a restart.
func TestVacatedNodeRemainsMember(t *testing.T) {
	t.Parallel()
	for _, interrupted := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			w, p := fourNodes(t)
			defer w.StopAll()
			node, other := p.Leader, w.Free(p)
			stay := filepath.Join(w.Path(node), drain.StayFile)
			ok(t, os.WriteFile(stay, nil, 0o600))
			_, err := w.Asked(node, "node.leave", "l1", node)
			ok(t, err)
			if interrupted {
				_, err = w.Asked(node, "node.drain", node, "force")
				ok(t, err)
			}
			if err := w.Died(node, time.Minute); err != nil || w.Nodes[node] != nil {
				t.Fatalf("the node did not stop cleanly: %v", err)
			}
			if !interrupted {
				w.Until("three other voters", 10*time.Second, func(now starling.GroupPlan) bool {
					return len(now.Voters) == 3 && !slices.Contains(now.Voters, node)
				})
			}
			if _, err := os.Stat(filepath.Join(w.Path(node), drain.LeftFile)); err == nil {
				t.Fatal("the data folder is marked for deletion")
			}
			w.Start(node)
			w.Until("the leave is cancelled", 30*time.Second, func(starling.GroupPlan) bool {
				_, gone := os.Stat(stay)
				info, err := w.Asked(other, "node.progress", node)
				return gone != nil && err == nil && !info.Leaving && info.Stage == starling.StageServing
			})
		})
	}
}

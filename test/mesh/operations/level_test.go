package operations_test

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/testkit/simcluster"
)

// An offline node keeps the feature level down, also after the others restart,
// until it comes back upgraded or is revoked.
func TestOfflineNodeHoldsFeatureLevel(t *testing.T) {
	t.Parallel()
	for _, end := range []string{"upgraded", "revoked"} {
		t.Run(end, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				w := simcluster.NewWorld(t, "fra", "iad", "sin")
				w.Releases = map[string]string{"sin-1": "-older"}
				expect := func(level directory.Level, waitingFor ...string) {
					t.Helper()
					time.Sleep(20 * time.Second)
					answer, err := w.Nodes["fra-1"].Node.Operate(t.Context(), admin.FeatureLevel.Name)
					ok(t, err)
					var info admin.LevelInfo
					ok(t, json.Unmarshal(answer, &info))
					if info.Level != level || !slices.Equal(info.WaitingFor, waitingFor) {
						t.Errorf("got %s, want level %d waiting for %v", answer, level, waitingFor)
					}
				}
				for _, p := range w.Peers {
					w.Start(p.ID)
				}
				expect(directory.LevelInitial, "sin-1")
				w.Stop("sin-1")
				w.Stop("fra-1")
				w.Start("fra-1")
				expect(directory.LevelInitial, "sin-1")
				if err := w.Nodes["fra-1"].Node.Parts.Cluster.Require(directory.LevelChat, "erasure"); err == nil || !strings.Contains(err.Error(), "sin-1") {
					t.Errorf("the refusal does not name the node to upgrade: %v", err)
				}
				if end == "revoked" {
					ok(t, w.Nodes["fra-1"].Node.Change(t.Context(), "revoke", directory.Change{RevokeNode: "sin-1"}))
				} else {
					w.Releases, w.MaxFeatureLevel = nil, 1
					w.Start("sin-1")
					expect(directory.LevelChat, "sin-1")
					w.Stop("sin-1")
					w.MaxFeatureLevel = 0
					w.Start("sin-1")
				}
				expect(directory.MaxLevel)
				w.StopAll()
			})
		})
	}
}

func TestEveryOperationHasAHandler(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewWorld(t, "fra")
		w.Start("fra-1")
		served := w.Nodes["fra-1"].Node.Parts.Registry.Names()
		for _, spec := range admin.Specs() {
			if !slices.Contains(served, spec.Name) {
				t.Errorf("operation %q is declared but has no handler", spec.Name)
			}
		}
		w.StopAll()
	})
}

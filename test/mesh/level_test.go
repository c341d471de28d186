package mesh_test

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
)

// An offline node keeps the feature level down, also after the others restart,
// until it comes back upgraded or is revoked.
func TestOfflineNodeHoldsFeatureLevel(t *testing.T) {
	t.Parallel()
	for _, end := range []string{"upgraded", "revoked"} {
		t.Run(end, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t, "fra", "iad", "sin")
				w.releases = map[string]string{"sin-1": "-older"}
				expect := func(level directory.Level, waitingFor ...string) {
					t.Helper()
					time.Sleep(20 * time.Second)
					answer, err := w.nodes["fra-1"].node.Operate(t.Context(), admin.FeatureLevel.Name)
					ok(t, err)
					var info admin.LevelInfo
					ok(t, json.Unmarshal(answer, &info))
					if info.Level != level || !slices.Equal(info.WaitingFor, waitingFor) {
						t.Errorf("got %s, want level %d waiting for %v", answer, level, waitingFor)
					}
				}
				for _, p := range w.peers {
					w.start(p.ID)
				}
				expect(directory.LevelInitial, "sin-1")
				w.stop("sin-1")
				w.stop("fra-1")
				w.start("fra-1")
				expect(directory.LevelInitial, "sin-1")
				if err := w.nodes["fra-1"].node.parts.Cluster.Require(directory.LevelChat, "erasure"); err == nil || !strings.Contains(err.Error(), "sin-1") {
					t.Errorf("the refusal does not name the node to upgrade: %v", err)
				}
				if end == "revoked" {
					ok(t, w.nodes["fra-1"].node.Change(t.Context(), "revoke", directory.Change{RevokeNode: "sin-1"}))
				} else {
					w.releases, w.maxFeatureLevel = nil, 1
					w.start("sin-1")
					expect(directory.LevelChat, "sin-1")
					w.stop("sin-1")
					w.maxFeatureLevel = 0
					w.start("sin-1")
				}
				expect(directory.MaxLevel)
				w.stopAll()
			})
		})
	}
}

func TestEveryOperationHasAHandler(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, "fra")
		w.start("fra-1")
		served := w.nodes["fra-1"].node.parts.Registry.Names()
		for _, spec := range admin.Specs() {
			if !slices.Contains(served, spec.Name) {
				t.Errorf("operation %q is declared but has no handler", spec.Name)
			}
		}
		w.stopAll()
	})
}

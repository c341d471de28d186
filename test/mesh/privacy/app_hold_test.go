package privacy_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/wire"
)

// Right after a cut, a node is still linked but cannot report its legal holds.
func TestAppDeletionNeedsAnAnswerForEachGroup(t *testing.T) {
	t.Parallel()
	for survive, wantKept := range map[geo.Survive]bool{geo.SurviveNone: true, geo.SurviveRegion: false} {
		t.Run(string(survive), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := simcluster.NewWorld(t, "fra", "iad", "sin")
				w.Survive = survive
				w.StartAll()
				defer w.StopAll()
				alice := w.Dial("alice", 0)
				simcluster.Say(t, alice, client.Message{Room: "~sin/board", Content: "evidence"})
				ok(t, alice.Close())
				w.CutOffNode("sin-1")
				defer w.Net.Heal()
				_, err := simcluster.OperateOn(w, "fra-1", admin.DeleteApp, admin.DeleteAppArgs{ID: "1", App: "demo"})
				if _, kept := w.First().Directory().App("demo"); kept != wantKept || (wire.Code(err) == wire.CodeUnavailable) != wantKept {
					t.Errorf("the deletion returned %v; the app is kept: %v, want %v", err, kept, wantKept)
				}
			})
		})
	}
}

// Only the replica that has missed the hold answers in time.
func TestAppDeletionFindsHoldThatReplicaMissed(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := &simcluster.HomesWorld{World: simcluster.NewWorld(t, "fra", "iad", "sin")}
		defer w.Close()
		w.Survive = geo.SurviveRegion
		w.StartAll()
		time.Sleep(15 * time.Second)
		backend := w.SignIn(0, simcluster.Server)
		w.Say(backend, "~fra/board", "evidence")
		w.CutOffNode("sin-1")
		simcluster.Say(t, backend, client.Message{Room: "~fra/board", Kind: client.KindSet, Content: "lawsuit", Detail: &client.Detail{Key: "hold"}})
		time.AfterFunc(2100*time.Millisecond, w.Net.Heal)
		_, err := simcluster.OperateOn(w.World, "sin-1", admin.DeleteApp, admin.DeleteAppArgs{ID: "1", App: "demo"})
		if _, kept := w.First().Directory().App("demo"); !kept || wire.Code(err) != wire.CodeForbidden {
			t.Errorf("the deletion returned %v; the app is kept: %v", err, kept)
		}
	})
}

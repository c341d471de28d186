package mesh_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/wire"
)

// Right after a cut, a node is still linked but cannot report its legal holds.
func TestAppDeletionNeedsAnAnswerForEachGroup(t *testing.T) {
	t.Parallel()
	for survive, wantKept := range map[geo.Survive]bool{geo.SurviveNone: true, geo.SurviveRegion: false} {
		t.Run(string(survive), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t, "fra", "iad", "sin")
				w.survive = survive
				w.startAll()
				defer w.stopAll()
				alice := w.dial("alice", 0)
				say(t, alice, client.Message{Room: "~sin/board", Content: "evidence"})
				ok(t, alice.Close())
				w.cutOffNode("sin-1")
				defer w.net.Heal()
				_, err := operateOn(w, "fra-1", admin.DeleteApp, admin.DeleteAppArgs{ID: "1", App: "demo"})
				if _, kept := w.first().Directory().App("demo"); kept != wantKept || (wire.Code(err) == wire.CodeUnavailable) != wantKept {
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
		w := &homesWorld{world: newWorld(t, "fra", "iad", "sin")}
		defer w.close()
		w.survive = geo.SurviveRegion
		w.startAll()
		time.Sleep(15 * time.Second)
		backend := w.signIn(0, server)
		w.say(backend, "~fra/board", "evidence")
		w.cutOffNode("sin-1")
		say(t, backend, client.Message{Room: "~fra/board", Kind: client.KindSet, Content: "lawsuit", Detail: &client.Detail{Key: "hold"}})
		time.AfterFunc(2100*time.Millisecond, w.net.Heal)
		_, err := operateOn(w.world, "sin-1", admin.DeleteApp, admin.DeleteAppArgs{ID: "1", App: "demo"})
		if _, kept := w.first().Directory().App("demo"); !kept || wire.Code(err) != wire.CodeForbidden {
			t.Errorf("the deletion returned %v; the app is kept: %v", err, kept)
		}
	})
}

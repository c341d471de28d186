package regions_test

import (
	"crypto/rand"
	"sync"
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/residency"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/wire"
)

// importWithHome adds an app as "apps create --homes" does before it confines the app.
func (w *world) importWithHome(name, home string) admin.ConfineArgs {
	w.T.Helper()
	app := directory.App{Name: name, Homes: []string{home}}
	app.Locality = true
	call(w, admin.ImportApp, admin.ImportAppArgs{ID: rand.Text(), App: app})
	return admin.ConfineArgs{App: name, New: true, FewerCopies: true}
}

func TestNewAppsAreConfinedAtOnceAndBackedUpAnywhere(t *testing.T) {
	inWorld(t, "fra lhr iad", func(t *testing.T, w *world) {
		w.Before = simcluster.WithLocality
		w.StartAll()
		w.awaitReplicas("lhr", "[fra-1 iad-1 lhr-1] []")
		requests := []admin.ConfineArgs{
			w.importWithHome("uk", "lhr"), w.importWithHome("gb", "lhr"), w.importWithHome("us", "iad"),
		}
		var creations sync.WaitGroup
		for _, request := range requests {
			creations.Go(func() {
				if _, err := simcluster.OperateOn(w.World, "fra-1", admin.Confine, request); err != nil {
					t.Errorf("confining %s: %v", request.App, err)
				}
			})
		}
		creations.Wait()
		time.Sleep(10 * time.Second) // until the groups have leaders

		group, err := w.First().Directory().Locate("uk", "tea")
		ok(t, err)
		export := func() error {
			_, err := w.Nodes["fra-1"].Node.CopyRooms(t.Context(), &wire.Copy{Group: group})
			return err
		}
		if err := export(); err != nil {
			t.Errorf("a backup through a node outside the homes: %v", err)
		}
		if !residency.MayPush(w.First().Directory(), "uk", "tea", group) {
			t.Error("the rule for an app's homes keeps text out of push notifications")
		}

		// An operator's rule is a residency rule, although it looks the same.
		call(w, admin.PutRule, admin.PutRuleArgs{
			ID: rand.Text(), App: "uk", Pattern: "*", Homes: "lhr", Allow: []string{"lhr"}, Transit: true,
		})
		w.expect(export(), "must not pass through region fra")
		if residency.MayPush(w.First().Directory(), "uk", "tea", group) {
			t.Error("an operator's rule lets text into push notifications")
		}
	})
}

func TestNewAppIsNotConfinedWhileARollbackIsPossible(t *testing.T) {
	inWorld(t, "fra lhr iad", func(t *testing.T, w *world) {
		w.Before, w.MaxFeatureLevel = simcluster.WithLocality, int(directory.LevelRelease06)
		w.StartAll()
		w.awaitReplicas("lhr", "[fra-1 iad-1 lhr-1] []")
		w.expect(call(w, admin.Confine, w.importWithHome("uk", "lhr")), "copies in fra, iad", "apps confine uk --homes")
		_, err := try(w, admin.Confine, admin.ConfineArgs{App: "uk", Homes: true, FewerCopies: true})
		w.expect(err, "needs feature level 7")
		if app, _ := w.First().Directory().App("uk"); len(app.Rules) > 0 {
			t.Errorf("the app got the rules %+v", app.Rules)
		}
	})
}

package sites_test

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/backup"
	"github.com/starling-im/starling/blob"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/room"
)

func TestRestoreWithoutSite(t *testing.T) {
	archive := backup.Open(blob.Folder(t.TempDir()), nil)
	simcluster.WithHomesWorld(t, nil, func(t *testing.T, old *simcluster.HomesWorld) {
		const direct, named = "dm/3/kai/pia", "~plant/tea"
		kai := old.SignIn(simcluster.ViaCloud, edge.Claims{User: "kai"})
		old.Say(kai, direct, "saved")
		old.SetHome("plant", "pia")
		old.AwaitHome("pia", "plant")
		for _, name := range []string{"plant/old", "plant/new", named} {
			old.Say(kai, name, "saved")
		}
		old.ExpectIn("plant", direct, "inbox/pia", "plant/new")
		m := old.MustBackUp(archive)
		if len(m.Lacks) > 0 {
			t.Errorf("the backup lacks %q", m.Lacks)
		}
		old.Close()

		w := &simcluster.HomesWorld{World: simcluster.NewWorld(t, "fra")}
		defer w.Close()
		w.Survive = geo.SurviveNode
		w.Start("fra-1")
		time.Sleep(15 * time.Second)
		done, err := archive.Restore(t.Context(), simcluster.Operated{TestNode: w.First()}, m, backup.RestoreOptions{})
		isHomes := func(item admin.RestoredItem) bool { return item.Kind == "homes" }
		if err != nil || done.Failures != 1 || done.Failed[0].Room != named || !slices.ContainsFunc(done.Settings[0].Items, isHomes) {
			t.Fatalf("Restore = %+v, %v; want it to leave out only %s and the homes", done, err, named)
		}
		expectSaved := func(node int, rooms ...string) {
			pia := w.SignIn(node, edge.Claims{User: "pia"})
			w.ExpectList(pia, direct+"=1")
			for _, name := range rooms {
				if texts, _ := w.History(pia, name); !slices.Contains(texts, "saved") {
					t.Errorf("through node %d, %s has %q", node, name, texts)
				}
			}
		}
		expectSaved(simcluster.ViaCloud, direct, "plant/old", "plant/new")

		w.AddSite("plant", 1, "demo")
		w.MustRestore(archive, m, backup.RestoreOptions{})
		w.AwaitHome("pia", "plant")
		w.ExpectIn("plant", direct, "inbox/pia", named)
		w.ExpectIn("fra", "plant/old", "plant/new")
		expectSaved(simcluster.ViaBox, direct, "plant/old", "plant/new", named)
	})
}

// A node without a replica of the site's group does not have the redirect to a room that is older
// than the site.
func TestRestoreKeepsRedirectedRoom(t *testing.T) {
	t.Parallel()
	archive := backup.Open(blob.Folder(t.TempDir()), nil)
	synctest.Test(t, func(t *testing.T) {
		w := &simcluster.HomesWorld{World: simcluster.NewWorld(t, "fra", "fra", "fra")}
		defer w.Close()
		w.Survive = geo.SurviveNode
		w.StartAll()
		id, kai := room.ID{App: "demo", Room: "plant/old"}, w.SignIn(simcluster.ViaCloud, edge.Claims{User: "kai"})
		w.Say(kai, id.Room, "before the backup")
		m := w.MustBackUp(archive)
		w.Say(kai, id.Room, "after the backup")
		w.AddSite("plant", 1, "demo")
		w.AwaitHome("kai", "")
		site, node := w.First().Directory().SiteGroups("plant")[0], w.Nodes["fra-2"].Node
		if node.Parts.Replicas.Has(site.ID) {
			node = w.Nodes["fra-3"].Node
		}
		if at, err := node.Parts.Router.Find(w.Soon(), id); err != nil || !at.Exists || at.Group == site.ID {
			t.Errorf("Find = %+v, %v; want a group of fra", at, err)
		}
		// A lookup during a cut caches the site's group.
		node.Parts.Router.Remember(id, router.Location{Group: site.ID, Placement: node.Directory().Placement()})
		if done, err := archive.Restore(t.Context(), simcluster.Operated{TestNode: node}, m, backup.RestoreOptions{}); err != nil || done.Rooms+done.Failures > 0 {
			t.Errorf("Restore = %+v, %v; want all rooms present", done, err)
		}
		w.ExpectIn("fra", id.Room)
	})
}

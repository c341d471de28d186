package sites_test

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/starling-im/starling"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/room"
)

func expectKeyAt(w *simcluster.World, node, id string, want bool) {
	w.T.Helper()
	if _, has := w.Nodes[node].Node.Directory().KeyOf("demo", id); has != want {
		w.T.Errorf("%s has key %s: %v, want %v", node, id, has, want)
	}
}

// During a cut, a site's node gets what it has missed from another one. A node without any copy gets
// it from the cloud, and again only the site's part.
func TestSiteNodeRegainsDirectory(t *testing.T) {
	simcluster.WithCopies(t, "fra", func(t *testing.T, w *simcluster.World) {
		w.Survive = geo.SurviveNode
		w.StartAll()
		createOpenApp(w, "foreigner", "foreigner-1")
		last := w.AddSite("plant", 3, "demo")[2]
		w.Stop(last)
		w.AddKey("demo", "missed")
		w.CutSite("plant")
		w.Start(last)
		time.Sleep(10 * time.Second)
		expectKeyAt(w, last, "missed", true)

		w.Stop(last)
		ok(t, os.Remove(filepath.Join(w.Path(last), starling.DirectoryFile)))
		w.Net.Heal()
		w.Start(last)
		time.Sleep(10 * time.Second)
		expectKeyAt(w, last, "missed", true)
		if files := w.Holds(last, "foreigner"); len(files) > 0 {
			t.Errorf("another app's name is in %q", files)
		}
	})
}

// The cloud recovers the directory and the knowledge bases with loss. The site gives up what was lost.
func TestSiteFollowsRecoveryWithLoss(t *testing.T) {
	simcluster.WithCopies(t, "fra fra fra", func(t *testing.T, w *simcluster.World) {
		w.Survive = geo.SurviveNode
		w.StartAll()
		box := w.AddSite("plant", 1, "demo")[0]
		simcluster.KnowledgeAt{World: w, Node: "fra-1"}.AddTexts("kept", "gasket")
		time.Sleep(time.Second)
		w.Stop("fra-3")
		time.Sleep(5 * time.Second)
		simcluster.KnowledgeAt{World: w, Node: "fra-1"}.AddTexts("lost", "flange")
		w.AddKey("demo", "lost")
		expectKeyAt(w, box, "lost", true)
		simcluster.KnowledgeAt{World: w, Node: box}.ExpectHits("flange", "lost", "")
		time.Sleep(time.Second)
		w.Kill("fra-1", 100)
		w.Kill("fra-2", 100)
		w.Start("fra-3")
		w.Recovers("fra-3", "0")
		w.Recovers("fra-3", "1")
		time.Sleep(30 * time.Second)
		w.CutSite("plant")
		w.Kill(box, 0)
		w.Start(box)
		time.Sleep(5 * time.Second)
		expectKeyAt(w, box, "lost", false)
		simcluster.KnowledgeAt{World: w, Node: box}.ExpectHits("gasket flange", "kept", "searched this node's copy")
	})
}

// A subscriber at a site follows a room there and back. The site's copy of the knowledge bases takes
// a new key, and is deleted when they move to a group that excludes the site.
func TestSiteFollowsMovesAndKeys(t *testing.T) {
	simcluster.WithPlantBox(t, func(t *testing.T, w *simcluster.StateWorld) {
		simcluster.KnowledgeAt{World: w.World, Node: "fra-1"}.AddTexts("a", "gasket")
		pia := w.User("pia", 1)
		seen := w.Observe(t.Context(), pia, "office")
		w.Post(pia, client.Message{Room: "office", Content: "first"})
		for _, region := range []string{"plant", "fra"} {
			w.MoveDemoRoom("office", region)
			w.Post(pia, client.Message{Room: "office", Content: region})
		}
		time.Sleep(11 * time.Second)
		if events := seen.Events(t); len(events) != 3 {
			t.Errorf("the subscriber received %q", events)
		}

		w.RotateSecret(time.Second)
		time.Sleep(11 * time.Second)
		secret := w.First().Directory().Secret().Current
		w.Nodes[simcluster.PlantBox].Node.EachStored(t, func(place, data string) {
			if place == "store notes" && data[0] == 'K' && !strings.Contains(data, secret) {
				t.Errorf("the note %.50q is not encrypted under secret %s", data, secret)
			}
		})
		if places := decodeFolder(w.FunctionWorld.BotWorld.World, simcluster.PlantBox).find("gasket"); !slices.Equal(places, []string{"knowledge"}) {
			t.Errorf("the document is in %q", places)
		}

		class := directory.Class{Forbid: []string{"plant"}}
		ok(t, w.First().Change(t.Context(), "1", directory.Change{AddGroups: []directory.Group{{ID: 9, Region: "fra", Voters: []string{"fra-1"}, Class: class}}}))
		ok(t, w.First().Change(t.Context(), "2", directory.Change{PutRule: directory.AppRule{App: "demo", Rule: directory.Rule{Pattern: "*", Homes: []string{"fra"}, Class: class}}}))
		time.Sleep(3 * time.Second)
		w.MoveDemoRoom(room.KnowledgeRoom, "fra")
		time.Sleep(11 * time.Second)
		if places := decodeFolder(w.FunctionWorld.BotWorld.World, simcluster.PlantBox).find("gasket"); len(places) > 0 {
			t.Errorf("the excluded site has the document in %q", places)
		}
	})
}

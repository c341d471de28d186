package faults_test

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/testkit/simcluster"
)

// A node with accepted sends restarts without its copy of the directory, or with one from before
// their app, and reads the log slowly. It delivers them, except those of an app that was replaced.
func TestAcceptedSendsSurviveLostDirectory(t *testing.T) {
	t.Parallel()
	for _, damage := range []string{"missing", "old"} {
		t.Run(damage, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { loseDirectoryCopy(t, damage == "old") })
		})
	}
}

func loseDirectoryCopy(t *testing.T, keepOld bool) {
	w := simcluster.NewWorld(t, "fra", "fra", "fra")
	w.Survive = geo.SurviveNone
	w.StartAll()
	defer w.StopAll()
	const node = "fra-3"
	if voters := slices.Concat(w.First().VotersOf(0), w.First().VotersOf(1)); slices.Contains(voters, node) {
		t.Fatalf("%s must not vote; the voters are %q", node, voters)
	}
	file := filepath.Join(w.Path(node), starling.DirectoryFile)
	old, err := os.ReadFile(file)
	ok(t, err)
	late := edge.Key{ID: "late-1", App: "late", Secret: simcluster.SuccessorKey.Secret}
	app := directory.App{Name: late.App, Open: true, Homes: []string{"fra"}, Keys: []directory.Key{{ID: late.ID, Secret: late.Secret}}}
	ok(t, w.Nodes[node].Node.Change(t.Context(), "late", directory.Change{PutApp: app}))
	w.CutOffNode(node)
	for _, key := range []edge.Key{late, w.Key} {
		c := w.DialOf(key, "alice", 2)
		simcluster.Say(t, c, client.Message{Room: "board", Content: "accepted", Level: client.LevelAccepted})
		c.Close()
	}
	w.Stop(node)
	_, err = w.DeleteDemo()
	ok(t, err)
	ok(t, w.CreateSuccessor())

	if ok(t, os.Remove(file)); keepOld {
		ok(t, os.WriteFile(file, old, 0o600))
	}
	w.Before = func(n *simcluster.NodeSetup) { n.BeforeDirectoryChange = func() { time.Sleep(3 * time.Second) } }
	w.Net.Heal()
	w.Start(node)
	versions := []uint64{w.Nodes[node].Node.Directory().Version()}
	for range 45 {
		time.Sleep(time.Second)
		versions = append(versions, w.Nodes[node].Node.Directory().Version())
	}
	if versions = slices.Compact(versions); len(versions) != 2 {
		t.Errorf("the node served the directory versions %v, want only its first and the newest", versions)
	}
	for want, key := range []edge.Key{simcluster.SuccessorKey, late} {
		c := w.DialOf(key, "bob", 0)
		if texts, _ := w.History(c, "board"); len(texts) != want {
			t.Errorf("app %s has the messages %q, want %d", key.App, texts, want)
		}
		c.Close()
	}
}

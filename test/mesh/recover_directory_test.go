package mesh_test

import (
	"context"
	"crypto/rand"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/feature/retention/erase"
)

var lostAppKey = edge.Key{ID: "late-1", App: "late", Secret: []byte("the key of an app that is created late")}

// beginLoss starts three regions and stops sin-1, whose directory misses what follows.
func (w *world) beginLoss() {
	w.survive = geo.SurviveNode
	w.startAll()
	w.stop("sin-1")
	time.Sleep(10 * time.Second)
}

// recoverFromSin recovers the directory from sin-1 alone. Other nodes then return with their
// rooms and files and, if withCopies is set, with their copies of the directory.
func (w *world) recoverFromSin(withCopies bool, returning ...string) {
	time.Sleep(2 * time.Second)
	w.stopAll()
	w.start("sin-1")
	w.recovers("sin-1", "0")
	for _, id := range returning {
		if !withCopies {
			w.loseDirectoryCopy(id)
		}
		w.start(id)
	}
	time.Sleep(10 * time.Second)
}

// loseDirectoryCopy deletes a stopped node's copy of the directory. It runs the node without one until
// its old replica of group 0 is superseded, from which it would rebuild the copy.
func (w *world) loseDirectoryCopy(id string) {
	file, before, lag := filepath.Join(w.path(id), "directory.json"), w.before, new(gate)
	ok(w.t, os.Remove(file))
	lag.close()
	w.before = func(n *nodeSetup) { n.BeforeDirectoryChange = lag.wait }
	w.start(id)
	w.before = before
	time.Sleep(10 * time.Second)
	w.net.PowerOff(w.host(id))
	lag.open()
	w.kill(id, 100)
	ok(w.t, os.RemoveAll(file))
}

func (w *world) mustChange(c directory.Change) {
	w.t.Helper()
	ok(w.t, w.first().Change(w.t.Context(), rand.Text(), c))
}

// createWithFile creates an app, and sends a file to its lobby.
func (w *world) createWithFile(key edge.Key) client.File {
	app := directory.App{Name: key.App, Open: true, Homes: []string{"fra"}, Keys: []directory.Key{{ID: key.ID, Secret: key.Secret}}}
	_, err := admin.ImportApp.Call(w.t.Context(), operating{w}, admin.ImportAppArgs{ID: rand.Text(), App: app})
	ok(w.t, err)
	c := w.dialOf(key, "alice", 0)
	defer c.Close()
	f, _ := w.sendLabeled(c, "lobby", "contract")
	return f
}

// expectNextSeq sends a message, which must get the given seq within a minute.
func (w *world) expectNextSeq(c *client.Client, room string, seq uint64) {
	w.t.Helper()
	ctx, cancel := context.WithTimeout(w.t.Context(), time.Minute)
	defer cancel()
	if ack, err := c.Publish(ctx, client.Message{Room: room, Content: "next"}); err != nil || ack.Seq != seq {
		w.t.Errorf("a send to %s got seq %d, %v; want seq %d", room, ack.Seq, err, seq)
	}
}

func TestDirectoryRecoveryRegainsAppsAndGroups(t *testing.T) {
	withCopies(t, "fra iad sin", func(t *testing.T, w *world) {
		w.beginLoss()
		w.mustChange(directory.Change{AddGroups: []directory.Group{{ID: 4, Region: "fra", Voters: []string{"fra-1"}}}})
		f := w.createWithFile(lostAppKey)
		revocation := directory.Expel("late", "eve", time.Now().UnixMilli(), time.Now().Add(time.Hour).UnixMilli())
		w.mustChange(directory.Change{Expel: revocation})
		var inNewGroup string
		for i, group := 0, uint32(0); group != 4; i++ {
			inNewGroup = fmt.Sprint("room-", i)
			group, _ = w.first().Directory().Locate("late", inNewGroup)
		}
		alice := w.dialOf(lostAppKey, "alice", 0)
		w.say(alice, inNewGroup, "before", 2)
		_ = alice.Close()
		w.recoverFromSin(true, "fra-1", "iad-1")
		time.Sleep(150 * time.Second) // two cleanups
		if state := w.nodes["sin-1"].node.Directory(); !state.Knows(revocation) || len(w.holdersOf("contract")) == 0 {
			t.Fatalf("the app's revocations are %v, and its file is on %v", state.Revocations("late"), w.holdersOf("contract"))
		}
		alice = w.dialOf(lostAppKey, "alice", 2)
		defer alice.Close()
		w.expectFile(alice, "lobby", f)
		w.expectNextSeq(alice, inNewGroup, 3)
		w.expectNextSeq(alice, "new", 1)
	})
}

// The returning nodes have missed the deletion of an app.
func TestDirectoryRecoveryRevivesNoDeletedApp(t *testing.T) {
	for _, level := range []int{2, 0} {
		t.Run(fmt.Sprint("max level ", level), func(t *testing.T) {
			withCopies(t, "fra iad sin", func(t *testing.T, w *world) {
				w.survive, w.maxFeatureLevel = geo.SurviveNode, level
				w.startAll()
				w.createWithFile(lostAppKey)
				time.Sleep(2 * time.Second)
				w.stop("fra-1")
				w.stop("iad-1")
				w.recovers("sin-1", "0")
				time.Sleep(5 * time.Second)
				_, err := operateOn(w, "sin-1", admin.DeleteApp, admin.DeleteAppArgs{ID: "1", App: "late", EvenHeld: true})
				ok(t, err)
				w.start("fra-1")
				w.start("iad-1")
				w.awaitHolders("contract")
				if _, exists := w.first().Directory().App("late"); exists {
					t.Error("the deleted app is back")
				}
			})
		})
	}
}

// An app cannot return if no node has a copy of it, or if the directory has its predecessor again.
// Its files stay until an operator deletes it.
func TestDirectoryRecoveryKeepsFilesOfLostApp(t *testing.T) {
	for name, key := range map[string]edge.Key{"no copy": lostAppKey, "reused name": successorKey} {
		t.Run(name, func(t *testing.T) {
			withCopies(t, "fra iad sin", func(t *testing.T, w *world) {
				w.beginLoss()
				if key.App == "demo" {
					number := uint64(time.Now().UnixMilli())
					w.mustChange(directory.Change{EndApp: directory.Deletion{App: "demo", Number: number}})
					time.Sleep(5 * time.Second)
					w.mustChange(directory.Change{ReleaseApps: number}) // without waiting for sin-1
				}
				w.createWithFile(key)
				w.recoverFromSin(key.App == "demo", "fra-1")
				w.loseDirectoryCopy("iad-1") // it could bring the app back, now that the predecessor is deleted
				w.start("iad-1")
				time.Sleep(150 * time.Second)
				if _, exists := w.first().Directory().App(key.App); exists || !slices.Contains(w.holdersOf("contract"), "fra-1") {
					t.Fatalf("the app exists = %t, and its file is on %v", exists, w.holdersOf("contract"))
				}
				_, err := erase.App(t.Context(), operating{w}, key.App)
				ok(t, err)
				w.awaitHolders("contract")
			})
		})
	}
}

// A lost rule has put a room into iad, whose node returns late. The room keeps its history and its
// file, and new rooms can be created. The rooms of a lost app do not hold that up.
func TestDirectoryRecoveryLosesPlacements(t *testing.T) {
	withCopies(t, "fra iad sin", func(t *testing.T, w *world) {
		w.useBucket("fra")
		w.beginLoss()
		w.createWithFile(lostAppKey)
		var displaced string
		for i, group := 0, uint32(0); group != 1; i++ {
			displaced = fmt.Sprint("room-", i)
			group, _ = w.first().Directory().Locate("demo", displaced)
		}
		for i := range 20 { // more than the history of one exception holds
			w.mustChange(directory.Change{PutException: directory.Exception{App: "demo", Room: fmt.Sprint("unused-", i), Group: 1}})
		}
		w.mustChange(directory.Change{PutRule: directory.AppRule{App: "demo", Rule: directory.Rule{Pattern: "*", Homes: []string{"iad"}}}})
		alice := w.dial("alice", 0)
		f, _ := w.sendLabeled(alice, displaced, "plan")
		_ = alice.Close()
		time.Sleep(9 * time.Minute) // a file is safe for its first ten minutes
		w.recoverFromSin(false, "fra-1")
		time.Sleep(200 * time.Second)
		alice = w.dial("alice", 0)
		defer alice.Close()
		w.loseDirectoryCopy("iad-1")
		w.start("iad-1")
		w.expectNextSeq(alice, displaced, 2)
		w.expectNextSeq(alice, "~fra/new", 1)
		w.expectFile(alice, displaced, f)
	})
}

// A voter that returns at once gets an empty replica, which passes through the old epoch. Whether its
// subscription starts there depends on scheduling, so the test has several rounds.
func TestReturningVoterNoticesDirectoryRecovery(t *testing.T) {
	t.Parallel()
	for round := range 4 {
		t.Run(fmt.Sprint(round), func(t *testing.T) {
			withCopies(t, "fra iad sin", func(t *testing.T, w *world) {
				w.beginLoss()
				w.mustChange(directory.Change{Reconcile: directory.Pause})
				w.recoverFromSin(true, "fra-1", "iad-1")
				for id, r := range w.nodes {
					if r.node.Directory().Paused() {
						t.Errorf("%s still has a change that was lost", id)
					}
				}
			})
		})
	}
}

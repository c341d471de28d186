package faults_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/feature/retention/erase"
	"github.com/starling-im/starling/internal/testkit/simcluster"
)

func TestDirectoryRecoveryRegainsAppsAndGroups(t *testing.T) {
	simcluster.WithCopies(t, "fra iad sin", func(t *testing.T, w *simcluster.World) {
		w.BeginLoss()
		w.MustChange(directory.Change{AddGroups: []directory.Group{{ID: 4, Region: "fra", Voters: []string{"fra-1"}}}})
		f := w.CreateWithFile(simcluster.LostAppKey)
		revocation := directory.Expel("late", "eve", time.Now().UnixMilli(), time.Now().Add(time.Hour).UnixMilli())
		w.MustChange(directory.Change{Expel: revocation})
		var inNewGroup string
		for i, group := 0, uint32(0); group != 4; i++ {
			inNewGroup = fmt.Sprint("room-", i)
			group, _ = w.First().Directory().Locate("late", inNewGroup)
		}
		alice := w.DialOf(simcluster.LostAppKey, "alice", 0)
		w.Say(alice, inNewGroup, "before", 2)
		_ = alice.Close()
		w.RecoverFromSin(true, "fra-1", "iad-1")
		time.Sleep(150 * time.Second) // two cleanups
		if state := w.Nodes["sin-1"].Node.Directory(); !state.Knows(revocation) || len(w.HoldersOf("contract")) == 0 {
			t.Fatalf("the app's revocations are %v, and its file is on %v", state.Revocations("late"), w.HoldersOf("contract"))
		}
		alice = w.DialOf(simcluster.LostAppKey, "alice", 2)
		defer alice.Close()
		w.ExpectFile(alice, "lobby", f)
		w.ExpectNextSeq(alice, inNewGroup, 3)
		w.ExpectNextSeq(alice, "new", 1)
	})
}

// The returning nodes have missed the deletion of an app.
func TestDirectoryRecoveryRevivesNoDeletedApp(t *testing.T) {
	for _, level := range []int{2, 0} {
		t.Run(fmt.Sprint("max level ", level), func(t *testing.T) {
			simcluster.WithCopies(t, "fra iad sin", func(t *testing.T, w *simcluster.World) {
				w.Survive, w.MaxFeatureLevel = geo.SurviveNode, level
				w.StartAll()
				w.CreateWithFile(simcluster.LostAppKey)
				time.Sleep(2 * time.Second)
				w.Stop("fra-1")
				w.Stop("iad-1")
				w.Recovers("sin-1", "0")
				time.Sleep(5 * time.Second)
				_, err := simcluster.OperateOn(w, "sin-1", admin.DeleteApp, admin.DeleteAppArgs{ID: "1", App: "late", EvenHeld: true})
				ok(t, err)
				w.Start("fra-1")
				w.Start("iad-1")
				w.AwaitHolders("contract")
				if _, exists := w.First().Directory().App("late"); exists {
					t.Error("the deleted app is back")
				}
			})
		})
	}
}

// An app cannot return if no node has a copy of it, or if the directory has its predecessor again.
// Its files stay until an operator deletes it.
func TestDirectoryRecoveryKeepsFilesOfLostApp(t *testing.T) {
	for name, key := range map[string]edge.Key{"no copy": simcluster.LostAppKey, "reused name": simcluster.SuccessorKey} {
		t.Run(name, func(t *testing.T) {
			simcluster.WithCopies(t, "fra iad sin", func(t *testing.T, w *simcluster.World) {
				w.BeginLoss()
				if key.App == "demo" {
					number := uint64(time.Now().UnixMilli())
					w.MustChange(directory.Change{EndApp: directory.Deletion{App: "demo", Number: number}})
					time.Sleep(5 * time.Second)
					w.MustChange(directory.Change{ReleaseApps: number}) // without waiting for sin-1
				}
				w.CreateWithFile(key)
				w.RecoverFromSin(key.App == "demo", "fra-1")
				w.LoseDirectoryCopy("iad-1") // it could bring the app back, now that the predecessor is deleted
				w.Start("iad-1")
				time.Sleep(150 * time.Second)
				if _, exists := w.First().Directory().App(key.App); exists || !slices.Contains(w.HoldersOf("contract"), "fra-1") {
					t.Fatalf("the app exists = %t, and its file is on %v", exists, w.HoldersOf("contract"))
				}
				_, err := erase.App(t.Context(), simcluster.Operating{World: w}, key.App)
				ok(t, err)
				w.AwaitHolders("contract")
			})
		})
	}
}

// A lost rule has put a room into iad, whose node returns late. The room keeps its history and its
// file, and new rooms can be created. The rooms of a lost app do not hold that up.
func TestDirectoryRecoveryLosesPlacements(t *testing.T) {
	simcluster.WithCopies(t, "fra iad sin", func(t *testing.T, w *simcluster.World) {
		w.UseBucket("fra")
		w.BeginLoss()
		w.CreateWithFile(simcluster.LostAppKey)
		var displaced string
		for i, group := 0, uint32(0); group != 1; i++ {
			displaced = fmt.Sprint("room-", i)
			group, _ = w.First().Directory().Locate("demo", displaced)
		}
		for i := range 20 { // more than the history of one exception holds
			w.MustChange(directory.Change{PutException: directory.Exception{App: "demo", Room: fmt.Sprint("unused-", i), Group: 1}})
		}
		w.MustChange(directory.Change{PutRule: directory.AppRule{App: "demo", Rule: directory.Rule{Pattern: "*", Homes: []string{"iad"}}}})
		alice := w.Dial("alice", 0)
		f, _ := w.SendLabeled(alice, displaced, "plan")
		_ = alice.Close()
		time.Sleep(9 * time.Minute) // a file is safe for its first ten minutes
		w.RecoverFromSin(false, "fra-1")
		time.Sleep(200 * time.Second)
		alice = w.Dial("alice", 0)
		defer alice.Close()
		w.LoseDirectoryCopy("iad-1")
		w.Start("iad-1")
		w.ExpectNextSeq(alice, displaced, 2)
		w.ExpectNextSeq(alice, "~fra/new", 1)
		w.ExpectFile(alice, displaced, f)
	})
}

// A voter that returns at once gets an empty replica, which passes through the old epoch. Whether its
// subscription starts there depends on scheduling, so the test has several rounds.
func TestReturningVoterNoticesDirectoryRecovery(t *testing.T) {
	t.Parallel()
	for round := range 4 {
		t.Run(fmt.Sprint(round), func(t *testing.T) {
			simcluster.WithCopies(t, "fra iad sin", func(t *testing.T, w *simcluster.World) {
				w.BeginLoss()
				var unused string
				for i, group := 0, uint32(0); group != 1; i++ {
					unused = fmt.Sprint("unused-", i)
					group, _ = w.First().Directory().Locate("demo", unused)
				}
				w.MustChange(directory.Change{MoveRoom: directory.Exception{App: "demo", Room: unused, Group: 2}}) // no node repeats it
				w.RecoverFromSin(true, "fra-1", "iad-1")
				for id, r := range w.Nodes {
					if group, _ := r.Node.Directory().Locate("demo", unused); group == 2 {
						t.Errorf("%s still has a change that was lost", id)
					}
				}
			})
		})
	}
}

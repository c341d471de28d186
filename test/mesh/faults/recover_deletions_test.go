package faults_test

import (
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/testkit/simcluster"
)

// An app's creation and a later change are both lost. iad-1 has seen only the creation.
func TestDirectoryRecoveryMergesDeletions(t *testing.T) {
	for _, c := range []struct{ deleted, meanwhile, first, second string }{
		{"key", "nothing", "iad-1", "fra-1"},
		{"app", "nothing", "fra-1", "iad-1"},
		{"app", "another deletion", "iad-1", "fra-1"},
		{"app", "another deletion", "fra-1", "iad-1"},
	} {
		t.Run(fmt.Sprint(c), func(t *testing.T) {
			simcluster.WithCopies(t, "fra iad sin", func(t *testing.T, w *simcluster.World) {
				w.BeginLoss()
				w.CreateWithFile(simcluster.LostAppKey)
				time.Sleep(2 * time.Second)
				stale, err := os.ReadFile(w.Path("iad-1/directory.json"))
				ok(t, err)
				if app, _ := w.First().Directory().App("late"); c.deleted == "app" {
					w.MustChange(directory.Change{EndApp: directory.Deletion{App: "late", ID: app.ID, Number: uint64(time.Now().UnixMilli())}})
				} else {
					w.MustChange(directory.Change{DeleteKey: directory.AppKey{App: "late", Key: directory.Key{ID: simcluster.LostAppKey.ID}, Leaked: true}})
				}
				w.RecoverFromSin(true)
				if c.meanwhile == "another deletion" {
					w.MustChange(directory.Change{EndApp: directory.Deletion{App: "other", Number: uint64(time.Now().UnixMilli())}})
				}
				for _, id := range []string{c.first, c.second} {
					if id == "iad-1" {
						w.LoseDirectoryCopy(id)
						w.Write("iad-1/directory.json", stale)
					}
					w.Start(id)
					time.Sleep(30 * time.Second) // long enough for a second attempt to resubmit
					if id != c.first {
						break
					}
					// iad-1 brings back the app with its key. Its journal then repeats the deletion of a key, but not of an app.
					revived := id == "iad-1" && c.deleted == "app"
					if _, works := w.Nodes["sin-1"].Node.Directory().KeyOf("late", simcluster.LostAppKey.ID); works != revived {
						t.Fatalf("after the return of %s, the key exists = %t", id, works)
					}
				}
				for id, r := range w.Nodes {
					if app, exists := r.Node.Directory().App("late"); exists != (c.deleted == "key") || len(app.Keys) > 0 {
						t.Errorf("on %s the app exists = %t, with %d keys", id, exists, len(app.Keys))
					}
				}
			})
		})
	}
}

// Below feature level 3, no ID tells a lost app from a predecessor that was deleted long ago.
func TestDirectoryRecoveryIgnoresEarlierDeletion(t *testing.T) {
	simcluster.WithCopies(t, "fra iad sin", func(t *testing.T, w *simcluster.World) {
		w.Survive, w.MaxFeatureLevel = geo.SurviveNode, 2
		w.StartAll()
		w.MustChange(directory.Change{PutApp: directory.App{Name: "late", Homes: []string{"fra"}}})
		w.MustChange(directory.Change{DeleteApp: "late"})
		time.Sleep(2 * time.Second)
		w.Stop("sin-1")
		time.Sleep(10 * time.Second)
		w.MustChange(directory.Change{PutApp: directory.App{Name: "late", Open: true, Homes: []string{"fra"}, Keys: []directory.Key{{ID: simcluster.LostAppKey.ID, Secret: simcluster.LostAppKey.Secret}}}})
		alice := w.DialOf(simcluster.LostAppKey, "alice", 0)
		f, _ := w.SendLabeled(alice, "lobby", "contract")
		_ = alice.Close()
		w.RecoverFromSin(true, "fra-1", "iad-1")
		alice = w.DialOf(simcluster.LostAppKey, "alice", 0)
		defer alice.Close()
		w.ExpectFile(alice, "lobby", f)
	})
}

// The recovered directory has a deleted app again, and records a later deletion before anyone returns.
func TestDirectoryRecoveryRepeatsOvertakenDeletion(t *testing.T) {
	for _, reused := range []bool{false, true} {
		t.Run(fmt.Sprint("reused ", reused), func(t *testing.T) {
			simcluster.WithCopies(t, "fra iad sin", func(t *testing.T, w *simcluster.World) {
				w.BeginLoss()
				number := uint64(time.Now().UnixMilli())
				w.MustChange(directory.Change{EndApp: directory.Deletion{App: "demo", Number: number}})
				if time.Sleep(5 * time.Second); reused {
					w.MustChange(directory.Change{ReleaseApps: number})
					w.CreateWithFile(simcluster.SuccessorKey)
				}
				w.RecoverFromSin(true)
				w.MustChange(directory.Change{EndApp: directory.Deletion{App: "other", Number: uint64(time.Now().UnixMilli())}})
				w.Start("fra-1")
				w.Start("iad-1")
				time.Sleep(150 * time.Second) // two cleanups
				if _, exists := w.First().Directory().App("demo"); exists || reused && len(w.HoldersOf("contract")) == 0 {
					t.Errorf("the app exists = %t, and its successor's file is on %v", exists, w.HoldersOf("contract"))
				}
			})
		})
	}
}

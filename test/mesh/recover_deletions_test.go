package mesh_test

import (
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/geo"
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
			withCopies(t, "fra iad sin", func(t *testing.T, w *world) {
				w.beginLoss()
				w.createWithFile(lostAppKey)
				time.Sleep(2 * time.Second)
				stale, err := os.ReadFile(w.path("iad-1/directory.json"))
				ok(t, err)
				if app, _ := w.first().Directory().App("late"); c.deleted == "app" {
					w.mustChange(directory.Change{EndApp: directory.Deletion{App: "late", ID: app.ID, Number: uint64(time.Now().UnixMilli())}})
				} else {
					w.mustChange(directory.Change{DeleteKey: directory.AppKey{App: "late", Key: directory.Key{ID: lostAppKey.ID}, Leaked: true}})
				}
				w.recoverFromSin(true)
				if c.meanwhile == "another deletion" {
					w.mustChange(directory.Change{EndApp: directory.Deletion{App: "other", Number: uint64(time.Now().UnixMilli())}})
				}
				for _, id := range []string{c.first, c.second} {
					if id == "iad-1" {
						w.loseDirectoryCopy(id)
						w.write("iad-1/directory.json", stale)
					}
					w.start(id)
					time.Sleep(30 * time.Second) // long enough for a second attempt to resubmit
					if id != c.first {
						break
					}
					if _, works := w.nodes["sin-1"].node.Directory().KeyOf("late", lostAppKey.ID); works != (id == "iad-1") {
						t.Fatalf("after the return of %s, the key exists = %t", id, works)
					}
				}
				for id, r := range w.nodes {
					if app, exists := r.node.Directory().App("late"); exists != (c.deleted == "key") || len(app.Keys) > 0 {
						t.Errorf("on %s the app exists = %t, with %d keys", id, exists, len(app.Keys))
					}
				}
			})
		})
	}
}

// Below feature level 3, no ID tells a lost app from a predecessor that was deleted long ago.
func TestDirectoryRecoveryIgnoresEarlierDeletion(t *testing.T) {
	withCopies(t, "fra iad sin", func(t *testing.T, w *world) {
		w.survive, w.maxFeatureLevel = geo.SurviveNode, 2
		w.startAll()
		w.mustChange(directory.Change{PutApp: directory.App{Name: "late", Homes: []string{"fra"}}})
		w.mustChange(directory.Change{DeleteApp: "late"})
		time.Sleep(2 * time.Second)
		w.stop("sin-1")
		time.Sleep(10 * time.Second)
		w.mustChange(directory.Change{PutApp: directory.App{Name: "late", Open: true, Homes: []string{"fra"}, Keys: []directory.Key{{ID: lostAppKey.ID, Secret: lostAppKey.Secret}}}})
		alice := w.dialOf(lostAppKey, "alice", 0)
		f, _ := w.sendLabeled(alice, "lobby", "contract")
		_ = alice.Close()
		w.recoverFromSin(true, "fra-1", "iad-1")
		alice = w.dialOf(lostAppKey, "alice", 0)
		defer alice.Close()
		w.expectFile(alice, "lobby", f)
	})
}

// The recovered directory has a deleted app again, and records a later deletion before anyone returns.
func TestDirectoryRecoveryRepeatsOvertakenDeletion(t *testing.T) {
	for _, reused := range []bool{false, true} {
		t.Run(fmt.Sprint("reused ", reused), func(t *testing.T) {
			withCopies(t, "fra iad sin", func(t *testing.T, w *world) {
				w.beginLoss()
				number := uint64(time.Now().UnixMilli())
				w.mustChange(directory.Change{EndApp: directory.Deletion{App: "demo", Number: number}})
				if time.Sleep(5 * time.Second); reused {
					w.mustChange(directory.Change{ReleaseApps: number})
					w.createWithFile(successorKey)
				}
				w.recoverFromSin(true)
				w.mustChange(directory.Change{EndApp: directory.Deletion{App: "other", Number: uint64(time.Now().UnixMilli())}})
				w.start("fra-1")
				w.start("iad-1")
				time.Sleep(150 * time.Second) // two cleanups
				if _, exists := w.first().Directory().App("demo"); exists || reused && len(w.holdersOf("contract")) == 0 {
					t.Errorf("the app exists = %t, and its successor's file is on %v", exists, w.holdersOf("contract"))
				}
			})
		})
	}
}

package files_test

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/blob"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/wire"
)

// A message that reuses a file during an outage gets it afterwards, if its sender can read the original.
func TestReusedFileArrivesLate(t *testing.T) {
	for _, event := range []string{"restart", "kick"} {
		t.Run(event, func(t *testing.T) {
			simcluster.WithCopies(t, "fra", func(t *testing.T, w *simcluster.World) {
				bucket := w.UseBucket("fra")
				w.StartAll()
				alice, bob := w.Dial("alice", 0), w.Dial("bob", 0)
				defer simcluster.CloseAll(alice, bob)
				_, err := alice.Create(t.Context(), "team", client.AccessGroup)
				ok(t, err)
				simcluster.Say(t, alice, simcluster.Invitation("team", "bob"))
				simcluster.Say(t, bob, client.Message{Room: "team", Kind: client.KindJoin})
				f, _ := w.SendLabeled(alice, "lobby", "plan")
				secret, _ := w.SendLabeled(alice, client.DirectRoom("alice", "carol"), "secret")
				bucket.Down.Store(true)
				time.Sleep(5 * time.Second)
				_, err = bob.Publish(t.Context(), client.Message{Room: "team", Detail: &client.Detail{Attachments: []client.File{f, secret}}})
				ok(t, err)
				if event == "restart" {
					restartInTurn(w, "fra-1")
				} else {
					simcluster.Say(t, alice, client.Message{Room: "team", Kind: client.KindKick, Detail: &client.Detail{Subject: "bob"}})
				}
				bucket.Down.Store(false)
				time.Sleep(7 * time.Minute)
				w.ExpectFile(alice, "team", f)
				w.ExpectNoFile(alice, "team", secret.ID, wire.CodeNotFound, "has no file")
				if left, _ := os.ReadDir(filepath.Join(w.Path("fra-1"), "files.late")); len(left) > 0 {
					t.Errorf("the node still stores %v", left)
				}
			})
		})
	}
}

// The store has not seen the file's message, and after a restart the index has not either.
func TestQuoteDoesNotReopenUntracedFile(t *testing.T) {
	simcluster.WithCopies(t, "fra", func(t *testing.T, w *simcluster.World) {
		w.StartAll()
		alice := w.Dial("alice", 0)
		kept, first := w.SendLabeled(alice, "den", "kept")
		gone, second := w.SendLabeled(alice, "lobby", "gone")
		bob := w.Dial("bob", 0)
		defer simcluster.CloseAll(alice, bob)
		simcluster.Say(t, bob, client.Message{Room: "den", Content: kept.ID})
		simcluster.Say(t, alice, simcluster.Recalling("den", first))
		simcluster.Say(t, alice, simcluster.Recalling("lobby", second))
		restartInTurn(w, "fra-1")
		simcluster.Say(t, bob, client.Message{Room: "lobby", Content: "file_id=" + gone.ID})
		for range 2 { // before and after a review
			w.ExpectNoFile(bob, "lobby", gone.ID, wire.CodeNotFound, "has no file")
			w.ExpectFile(bob, "den", kept)
			time.Sleep(70 * time.Second)
		}
	})
}

// Neither a late quote nor a text that only resembles an ID makes the next quote count.
func TestSecondQuoteDoesNotReopenFile(t *testing.T) {
	simcluster.WithCopies(t, "fra", func(t *testing.T, w *simcluster.World) {
		bucket := w.UseBucket("fra")
		w.StartAll()
		alice, bob := w.Dial("alice", 0), w.Dial("bob", 0)
		defer simcluster.CloseAll(alice, bob)
		f, seq := w.SendLabeled(alice, "lobby", "gone")
		time.Sleep(10 * time.Second)
		bucket.Down.Store(true) // delays the review
		simcluster.Say(t, alice, client.Message{Room: "lobby", Content: strings.Repeat("a", 100)})
		simcluster.Say(t, alice, simcluster.Recalling("lobby", seq))
		quote := simcluster.Say(t, bob, client.Message{Room: "lobby", Content: f.ID})
		simcluster.Say(t, bob, client.Message{Room: "lobby", Content: f.ID})
		time.Sleep(3 * time.Second)
		simcluster.Say(t, bob, simcluster.Recalling("lobby", quote))
		bucket.Down.Store(false)
		time.Sleep(10 * time.Second)
		w.ExpectNoFile(bob, "lobby", f.ID, wire.CodeNotFound, "has no file")
	})
}

// watchedBucket calls a function before each read or deletion of a part.
type watchedBucket struct {
	blob.Store
	before func(method string)
}

func (b watchedBucket) Get(ctx context.Context, name string) ([]byte, error) {
	if strings.Contains(name, "/parts/") {
		b.before("get")
	}
	return b.Store.Get(ctx, name)
}

func (b watchedBucket) Delete(ctx context.Context, name string) error {
	if strings.Contains(name, "/parts/") {
		b.before("delete")
	}
	return b.Store.Delete(ctx, name)
}

func useWatchedBucket(w *simcluster.World, before func(region, method string)) {
	bucket := w.UseBucket("fra")
	configure := w.Before
	w.Before = func(n *simcluster.NodeSetup) {
		configure(n)
		n.OpenBucket = func(_, _ string) (blob.Store, error) {
			return watchedBucket{bucket, func(method string) { before(n.Config.Region, method) }}, nil
		}
	}
}

// A send protects the file of its own room only, so the original of a copy can go while it is linked.
func TestFilePrunedDuringSendIsRefused(t *testing.T) {
	simcluster.WithCopies(t, "fra", func(t *testing.T, w *simcluster.World) {
		var doomed atomic.Pointer[client.File]
		useWatchedBucket(w, func(_, _ string) {
			if f := doomed.Swap(nil); f != nil {
				if _, err := w.First().Operate(t.Context(), admin.DeleteUnusedFile.Name, "demo", "lobby", f.ID); err != nil {
					t.Error(err)
				}
			}
		})
		w.StartAll()
		alice, bob := w.Dial("alice", 0), w.Dial("bob", 0)
		defer simcluster.CloseAll(alice, bob)
		simcluster.Say(t, alice, client.Message{Room: "lobby", Content: "hello"})
		f := uploadLabeled(w, alice, "lobby", "den")
		doomed.Store(&f)
		expectRefusedFile(w, bob, "den", f)
	})
}

// Whichever node is asked, the same one erases files in the bucket: the one that re-encrypts them.
func TestOneNodeErasesFilesInBucket(t *testing.T) {
	simcluster.WithCopies(t, "fra iad", func(t *testing.T, w *simcluster.World) {
		var mu sync.Mutex
		erasers := map[string]bool{}
		useWatchedBucket(w, func(region, method string) {
			mu.Lock()
			defer mu.Unlock()
			if method == "delete" {
				erasers[region] = true
			}
		})
		w.StartAll()
		alice := w.Dial("alice", 0)
		defer simcluster.CloseAll(alice)
		simcluster.Say(t, alice, client.Message{Room: "lobby", Content: "hello"})
		for _, node := range w.Running() {
			uploadLabeled(w, alice, "lobby", node)
			ok(t, w.Ask(node, admin.EraseFiles.Name, new(admin.ErasedFilesInfo), "demo", "alice"))
			w.AwaitHolders(node)
		}
		mu.Lock()
		defer mu.Unlock()
		if len(erasers) != 1 {
			t.Errorf("parts were deleted by %v", erasers)
		}
	})
}

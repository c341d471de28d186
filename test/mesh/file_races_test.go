package mesh_test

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
	"github.com/starling-im/starling/wire"
)

// A message that reuses a file during an outage gets it afterwards, if its sender can read the original.
func TestReusedFileArrivesLate(t *testing.T) {
	for _, event := range []string{"restart", "kick"} {
		t.Run(event, func(t *testing.T) {
			withCopies(t, "fra", func(t *testing.T, w *world) {
				bucket := w.useBucket("fra")
				w.startAll()
				alice, bob := w.dial("alice", 0), w.dial("bob", 0)
				defer closeAll(alice, bob)
				_, err := alice.Create(t.Context(), "team", client.AccessGroup)
				ok(t, err)
				say(t, alice, invitation("team", "bob"))
				say(t, bob, client.Message{Room: "team", Kind: client.KindJoin})
				f, _ := w.sendLabeled(alice, "lobby", "plan")
				secret, _ := w.sendLabeled(alice, client.DirectRoom("alice", "carol"), "secret")
				bucket.down.Store(true)
				time.Sleep(5 * time.Second)
				_, err = bob.Publish(t.Context(), client.Message{Room: "team", Detail: &client.Detail{Attachments: []client.File{f, secret}}})
				ok(t, err)
				if event == "restart" {
					w.restartInTurn("fra-1")
				} else {
					say(t, alice, client.Message{Room: "team", Kind: client.KindKick, Detail: &client.Detail{Subject: "bob"}})
				}
				bucket.down.Store(false)
				time.Sleep(7 * time.Minute)
				w.expectFile(alice, "team", f)
				w.expectNoFile(alice, "team", secret.ID, wire.CodeNotFound, "has no file")
				if left, _ := os.ReadDir(filepath.Join(w.path("fra-1"), "files.late")); len(left) > 0 {
					t.Errorf("the node still stores %v", left)
				}
			})
		})
	}
}

// The store has not seen the file's message, and after a restart the index has not either.
func TestQuoteDoesNotReopenUntracedFile(t *testing.T) {
	withCopies(t, "fra", func(t *testing.T, w *world) {
		w.startAll()
		alice := w.dial("alice", 0)
		kept, first := w.sendLabeled(alice, "den", "kept")
		gone, second := w.sendLabeled(alice, "lobby", "gone")
		bob := w.dial("bob", 0)
		defer closeAll(alice, bob)
		say(t, bob, client.Message{Room: "den", Content: kept.ID})
		say(t, alice, recalling("den", first))
		say(t, alice, recalling("lobby", second))
		w.restartInTurn("fra-1")
		say(t, bob, client.Message{Room: "lobby", Content: "file_id=" + gone.ID})
		for range 2 { // before and after a review
			w.expectNoFile(bob, "lobby", gone.ID, wire.CodeNotFound, "has no file")
			w.expectFile(bob, "den", kept)
			time.Sleep(70 * time.Second)
		}
	})
}

// Neither a late quote nor a text that only resembles an ID makes the next quote count.
func TestSecondQuoteDoesNotReopenFile(t *testing.T) {
	withCopies(t, "fra", func(t *testing.T, w *world) {
		bucket := w.useBucket("fra")
		w.startAll()
		alice, bob := w.dial("alice", 0), w.dial("bob", 0)
		defer closeAll(alice, bob)
		f, seq := w.sendLabeled(alice, "lobby", "gone")
		time.Sleep(10 * time.Second)
		bucket.down.Store(true) // delays the review
		say(t, alice, client.Message{Room: "lobby", Content: strings.Repeat("a", 100)})
		say(t, alice, recalling("lobby", seq))
		quote := say(t, bob, client.Message{Room: "lobby", Content: f.ID})
		say(t, bob, client.Message{Room: "lobby", Content: f.ID})
		time.Sleep(3 * time.Second)
		say(t, bob, recalling("lobby", quote))
		bucket.down.Store(false)
		time.Sleep(10 * time.Second)
		w.expectNoFile(bob, "lobby", f.ID, wire.CodeNotFound, "has no file")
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

func (w *world) useWatchedBucket(before func(region, method string)) {
	bucket := w.useBucket("fra")
	configure := w.before
	w.before = func(n *nodeSetup) {
		configure(n)
		n.OpenBucket = func(_, _ string) (blob.Store, error) {
			return watchedBucket{bucket, func(method string) { before(n.Config.Region, method) }}, nil
		}
	}
}

func TestFilePrunedDuringSendIsRefused(t *testing.T) {
	withCopies(t, "fra", func(t *testing.T, w *world) {
		var doomed atomic.Pointer[client.File]
		w.useWatchedBucket(func(_, _ string) {
			if f := doomed.Swap(nil); f != nil {
				if _, err := w.first().Operate(t.Context(), admin.DeleteUnusedFile.Name, "demo", "lobby", f.ID); err != nil {
					t.Error(err)
				}
			}
		})
		w.startAll()
		alice, bob := w.dial("alice", 0), w.dial("bob", 0)
		defer closeAll(alice, bob)
		say(t, alice, client.Message{Room: "lobby", Content: "hello"})
		for _, room := range []string{"lobby", "den"} {
			f := w.uploadLabeled(alice, "lobby", room)
			doomed.Store(&f)
			w.expectRefusedFile(bob, room, f)
		}
	})
}

// Whichever node is asked, the same one erases files in the bucket: the one that re-encrypts them.
func TestOneNodeErasesFilesInBucket(t *testing.T) {
	withCopies(t, "fra iad", func(t *testing.T, w *world) {
		var mu sync.Mutex
		erasers := map[string]bool{}
		w.useWatchedBucket(func(region, method string) {
			mu.Lock()
			defer mu.Unlock()
			if method == "delete" {
				erasers[region] = true
			}
		})
		w.startAll()
		alice := w.dial("alice", 0)
		defer closeAll(alice)
		say(t, alice, client.Message{Room: "lobby", Content: "hello"})
		for _, node := range w.running() {
			w.uploadLabeled(alice, "lobby", node)
			ok(t, w.ask(node, admin.EraseFiles.Name, new(admin.ErasedFilesInfo), "demo", "alice"))
			w.awaitHolders(node)
		}
		mu.Lock()
		defer mu.Unlock()
		if len(erasers) != 1 {
			t.Errorf("parts were deleted by %v", erasers)
		}
	})
}

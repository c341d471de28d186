package mesh_test

import (
	"bytes"
	"context"
	"encoding/base64"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/backup"
	"github.com/starling-im/starling/blob"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/appstore"
	"github.com/starling-im/starling/internal/feature/retention/erase"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/seal"
	"github.com/starling-im/starling/wire"
)

const storedSecret = "sk-7Hq2vXw9LmN4pR8tYb3K"

// startAll starts all nodes and waits for the feature level to rise.
func (w *world) startAll() {
	for _, p := range w.peers {
		w.start(p.ID)
	}
	time.Sleep(15 * time.Second)
}

func (w *world) store(node string) *appstore.Store { return w.nodes[node].node.Store() }

func (w *world) putValue(node, name, value string) appstore.Info {
	w.t.Helper()
	info, err := w.store(node).Put(w.t.Context(), "demo", name, []byte(value))
	ok(w.t, err)
	return info
}

// expectValue checks a value on all running nodes.
func (w *world) expectValue(name, want string) {
	w.t.Helper()
	for id := range w.nodes {
		if got, _, err := w.store(id).Get("demo", name); err != nil || string(got) != want {
			w.t.Errorf("%s has %d bytes (%.30q, %v) as %s, want %d (%.30q)", id, len(got), got, err, name, len(want), want)
		}
	}
}

// expectNoPlaintext searches all disks for storedSecret, raw and as a chunk.
func (w *world) expectNoPlaintext() {
	w.t.Helper()
	for _, text := range []string{storedSecret, base64.StdEncoding.EncodeToString([]byte(storedSecret))[:24], "bots/key"} {
		if where := w.found(text); len(where) > 0 {
			w.t.Errorf("%q is in %q", text, where)
		}
	}
}

func (w *world) copyFiles(node string) []string {
	files, err := filepath.Glob(filepath.Join(w.path(node), appstore.Folder, "*", "*"))
	ok(w.t, err)
	return files
}

// Values reach a node that was down, stay readable on one that restarts alone, and heal after damage.
func TestStoreReachesEveryNode(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, "fra", "iad", "sin")
		w.startAll()
		module := make([]byte, 1<<20+1)
		_, _ = rand.NewChaCha8([32]byte{}).Read(module)
		w.putValue("sin-1", "bots/key", "first")
		w.putValue("iad-1", "old", "soon deleted")
		w.putValue("iad-1", "empty", "")
		time.Sleep(3 * time.Second)
		w.expectValue("bots/key", "first")

		w.kill("sin-1", 0)
		w.putValue("fra-1", "bots/key", storedSecret)
		w.putValue("iad-1", "functions/module", string(module))
		ok(t, w.store("fra-1").Delete(t.Context(), "demo", "old"))
		w.start("sin-1")
		time.Sleep(time.Minute)
		w.expectValue("bots/key", storedSecret)
		w.expectValue("empty", "")
		if _, _, err := w.store("sin-1").Get("demo", "old"); wire.Code(err) != wire.CodeNotFound || len(w.copyFiles("sin-1")) != 4 {
			t.Errorf("after a deletion: %v, files %q", err, w.copyFiles("sin-1"))
		}
		for _, file := range w.copyFiles("sin-1") {
			if filepath.Base(file) != "index" {
				ok(t, os.WriteFile(file, []byte("damaged"), 0o600))
			}
		}
		for _, info := range w.store("sin-1").List("demo", "") {
			if _, _, err := w.store("sin-1").Get("demo", info.Name); wire.Code(err) != wire.CodeUnavailable {
				t.Errorf("reading the damaged %s: %v", info.Name, err)
			}
		}
		time.Sleep(30 * time.Second)
		w.expectNoPlaintext()

		w.stopAll()
		w.start("sin-1")
		w.expectValue("bots/key", storedSecret)
		w.expectValue("functions/module", string(module))
		w.stopAll()
	})
}

// Concurrent writers lose no value, one of them wins a conditional write, and replaced values leave the room.
func TestStoreWithConcurrentWriters(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, "fra", "iad", "sin")
		w.startAll()
		var writers sync.WaitGroup
		var winners atomic.Int32
		for id := range w.nodes {
			writers.Go(func() {
				switch _, err := w.store(id).PutIf(t.Context(), "demo", "push/key", []byte(id), 0); {
				case err == nil:
					winners.Add(1)
				case wire.Code(err) != wire.CodeConflict:
					t.Errorf("%s: %v", id, err)
				}
				for round := range 3 {
					if _, err := w.store(id).Put(t.Context(), "demo", id, bytes.Repeat(fmt.Append(nil, id, round), 10_000)); err != nil {
						t.Errorf("%s: %v", id, err)
					}
				}
			})
		}
		writers.Wait()
		time.Sleep(10 * time.Second)
		if winners.Load() != 1 {
			t.Errorf("%d nodes created the key", winners.Load())
		}
		for id := range w.nodes {
			w.expectValue(id, strings.Repeat(id+"2", 10_000))
			ok(t, w.store("fra-1").Delete(t.Context(), "demo", id))
		}
		ok(t, w.store("fra-1").Delete(t.Context(), "demo", "push/key"))
		if left := w.first().ContentsOf(t, room.ID{App: "demo", Room: room.StoreRoom}); len(left) != 1 {
			t.Errorf("the room has %d contents, want only the last index", len(left))
		}
		w.stopAll()
	})
}

// A backup restores the store into a cluster with another secret. Deleting the app removes all copies.
func TestStoreIsRestoredAndDeleted(t *testing.T) {
	t.Parallel()
	archive := backup.Open(blob.Folder(t.TempDir()), nil)
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, "fra", "iad", "sin")
		w.startAll()
		w.putValue("fra-1", "bots/key", "first")
		until := time.Now()
		_, err := archive.Create(t.Context(), operated{w.first()}, backup.CreateOptions{})
		ok(t, err)
		time.Sleep(time.Second)
		w.putValue("fra-1", "bots/key", storedSecret)
		m, err := archive.Create(t.Context(), operated{w.first()}, backup.CreateOptions{})
		ok(t, err)

		w.write("gossip.key", []byte(base64.StdEncoding.EncodeToString(bytes.Repeat([]byte{7}, 32))))
		w.replace()
		time.Sleep(15 * time.Second)
		if done, err := archive.Restore(t.Context(), operated{w.first()}, m, backup.RestoreOptions{Until: until}); err != nil || done.Failures > 0 {
			t.Fatalf("restore: %+v, %v", done, err)
		}
		time.Sleep(5 * time.Second)
		w.expectValue("bots/key", storedSecret)
		w.putValue("sin-1", "after", "the restore")
		w.expectNoPlaintext()

		w.stop("sin-1")
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		time.Sleep(10 * time.Second)
		ok(t, erase.AppOrdered(ctx, operating{w}, "demo"))
		w.start("sin-1")
		time.Sleep(30 * time.Second)
		ok(t, w.first().Change(t.Context(), "again", directory.Change{PutApp: directory.App{Name: "demo", Homes: []string{"fra"}}}))
		time.Sleep(time.Second)
		for id, r := range w.nodes {
			keys, _ := r.node.KeysOf("demo")
			if _, _, err := w.store(id).Get("demo", "bots/key"); wire.Code(err) != wire.CodeNotFound || keys > 0 || len(w.copyFiles(id)) > 0 {
				t.Errorf("%s after the deletion: %v, %d keys, files %q", id, err, keys, w.copyFiles(id))
			}
		}
		w.stopAll()
	})
}

// The store follows a rotation of the app's content key, also on the nodes' disks.
func TestStoreFollowsContentKey(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		first := seal.NewKey("demo", time.Now())
		w := newSealed(t, first)
		time.Sleep(15 * time.Second)
		w.putValue("iad-1", "bots/key", storedSecret)
		second := seal.NewKey("demo", time.Now())
		w.give(first, second)
		time.Sleep(keyReloadWait)
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
		defer cancel()
		if report, err := erase.Seal(ctx, operating{w}, "demo"); err != nil || report.Events != 2 || report.Unread > 0 {
			t.Errorf("re-encrypting: %+v, %v", report, err)
		}
		time.Sleep(8 * time.Minute)
		w.expectNoPlaintext()
		w.stopAll()
		w.give(second)
		w.start("sin-1")
		w.expectValue("bots/key", storedSecret)
		w.stopAll()
		w.give("")
		w.start("sin-1")
		if value, _, err := w.store("sin-1").Get("demo", "bots/key"); err == nil {
			t.Errorf("without the app's key, the node reads %q", value)
		}
		w.stopAll()
	})
}

// No client reads the store, and the app's retention does not expire it.
func TestStoreIsHidden(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w, b := newWorld(t, "fra"), newOwnBackend(0, 0)
		w.before = func(n *nodeSetup) { n.Env.Transport = b; fastScans(n) }
		w.startAll()
		w.putHook("1", directory.Hook{Name: "crm", Kind: directory.Webhook, URL: "https://example.com/hook", Secrets: [][]byte{b.secret}})
		_, err := w.hook("apps.set", "2", "demo", "keep=1")
		ok(t, err)
		w.putValue("fra-1", "bots/key", storedSecret)
		time.Sleep(3 * time.Minute)
		w.actAs = "*"
		server := w.dial("server", 0)
		if page, err := server.History(t.Context(), room.StoreRoom, 0, 0); wire.Code(err) != wire.CodeNotFound {
			t.Errorf("the app's server reads %+v, %v", page, err)
		}
		if _, err := server.Publish(t.Context(), client.Message{Room: room.StoreRoom, Content: "x"}); err == nil {
			t.Error("the app's server writes to the store")
		}
		if _, err := w.hook("hooks.replay", "demo", "crm", "seq=1", room.StoreRoom); wire.Code(err) != wire.CodeNotFound {
			t.Errorf("replaying the store to a webhook: %v", err)
		}
		if rooms, err := w.askAs(relay.Peer{App: "demo", User: "server", ActAs: true}, "rooms"); err != nil || strings.Contains(rooms, room.StoreUser) {
			t.Errorf("rooms: %s, %v", rooms, err)
		}
		if left := w.first().ContentsOf(t, room.ID{App: "demo", Room: room.StoreRoom}); len(left) != 2 {
			t.Errorf("the room has %d contents, want a chunk and an index", len(left))
		}
		w.expectNoPlaintext()
		ok(t, server.Close())
		w.stopAll()
	})
}

// A rule that confines an app's rooms does not keep its settings from other regions.
func TestStoreIgnoresResidency(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newFourRegions(t)
		time.Sleep(15 * time.Second)
		w.add("fra", "forbid=iad")
		ok(t, w.put("dm/*", "fra", "forbid=iad", "survive=region"))
		time.Sleep(5 * time.Second)
		w.putValue("iad-1", "bots/key", storedSecret)
		time.Sleep(5 * time.Second)
		w.expectValue("bots/key", storedSecret)
		w.stopAll()
	})
}

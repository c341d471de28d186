package bots_test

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
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/seal"
	"github.com/starling-im/starling/wire"
)

// expectNoPlaintext searches all disks for simcluster.StoredSecret, raw and as a chunk.
func expectNoPlaintext(w *simcluster.World) {
	w.T.Helper()
	for _, text := range []string{simcluster.StoredSecret, base64.StdEncoding.EncodeToString([]byte(simcluster.StoredSecret))[:24], "bots/key"} {
		if where := w.Found(text); len(where) > 0 {
			w.T.Errorf("%q is in %q", text, where)
		}
	}
}

func copyFiles(w *simcluster.World, node string) []string {
	files, err := filepath.Glob(filepath.Join(w.Path(node), appstore.Folder, "*", "*"))
	ok(w.T, err)
	return files
}

// Values reach a node that was down, stay readable on one that restarts alone, and heal after damage.
func TestStoreReachesEveryNode(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewWorld(t, "fra", "iad", "sin")
		w.StartAll()
		module := make([]byte, 1<<20+1)
		_, _ = rand.NewChaCha8([32]byte{}).Read(module)
		w.PutValue("sin-1", "bots/key", "first")
		w.PutValue("iad-1", "old", "soon deleted")
		w.PutValue("iad-1", "empty", "")
		time.Sleep(3 * time.Second)
		w.ExpectValue("bots/key", "first")

		w.Kill("sin-1", 0)
		w.PutValue("fra-1", "bots/key", simcluster.StoredSecret)
		w.PutValue("iad-1", "functions/module", string(module))
		ok(t, w.Store("fra-1").Delete(t.Context(), "demo", "old"))
		w.Start("sin-1")
		time.Sleep(time.Minute)
		w.ExpectValue("bots/key", simcluster.StoredSecret)
		w.ExpectValue("empty", "")
		if _, _, err := w.Store("sin-1").Get("demo", "old"); wire.Code(err) != wire.CodeNotFound || len(copyFiles(w, "sin-1")) != 4 {
			t.Errorf("after a deletion: %v, files %q", err, copyFiles(w, "sin-1"))
		}
		for _, file := range copyFiles(w, "sin-1") {
			if filepath.Base(file) != "index" {
				ok(t, os.WriteFile(file, []byte("damaged"), 0o600))
			}
		}
		for _, info := range w.Store("sin-1").List("demo", "") {
			if _, _, err := w.Store("sin-1").Get("demo", info.Name); wire.Code(err) != wire.CodeUnavailable {
				t.Errorf("reading the damaged %s: %v", info.Name, err)
			}
		}
		time.Sleep(30 * time.Second)
		expectNoPlaintext(w)

		w.StopAll()
		w.Start("sin-1")
		w.ExpectValue("bots/key", simcluster.StoredSecret)
		w.ExpectValue("functions/module", string(module))
		w.StopAll()
	})
}

// Concurrent writers lose no value, one of them wins a conditional write, and replaced values leave the room.
func TestStoreWithConcurrentWriters(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewWorld(t, "fra", "iad", "sin")
		w.StartAll()
		var writers sync.WaitGroup
		var winners atomic.Int32
		for id := range w.Nodes {
			writers.Go(func() {
				switch _, err := w.Store(id).PutIf(t.Context(), "demo", "push/key", []byte(id), 0); {
				case err == nil:
					winners.Add(1)
				case wire.Code(err) != wire.CodeConflict:
					t.Errorf("%s: %v", id, err)
				}
				for round := range 3 {
					if _, err := w.Store(id).Put(t.Context(), "demo", id, bytes.Repeat(fmt.Append(nil, id, round), 10_000)); err != nil {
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
		for id := range w.Nodes {
			w.ExpectValue(id, strings.Repeat(id+"2", 10_000))
			ok(t, w.Store("fra-1").Delete(t.Context(), "demo", id))
		}
		ok(t, w.Store("fra-1").Delete(t.Context(), "demo", "push/key"))
		if left := w.First().ContentsOf(t, room.ID{App: "demo", Room: room.StoreRoom}); len(left) != 1 {
			t.Errorf("the room has %d contents, want only the last index", len(left))
		}
		w.StopAll()
	})
}

// A backup restores the store into a cluster with another secret. Deleting the app removes all copies.
func TestStoreIsRestoredAndDeleted(t *testing.T) {
	t.Parallel()
	archive := backup.Open(blob.Folder(t.TempDir()), nil)
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewWorld(t, "fra", "iad", "sin")
		w.StartAll()
		w.PutValue("fra-1", "bots/key", "first")
		until := time.Now()
		_, err := archive.Create(t.Context(), simcluster.Operated{TestNode: w.First()}, backup.CreateOptions{})
		ok(t, err)
		time.Sleep(time.Second)
		w.PutValue("fra-1", "bots/key", simcluster.StoredSecret)
		m, err := archive.Create(t.Context(), simcluster.Operated{TestNode: w.First()}, backup.CreateOptions{})
		ok(t, err)

		w.Write("gossip.key", []byte(base64.StdEncoding.EncodeToString(bytes.Repeat([]byte{7}, 32))))
		w.Replace()
		time.Sleep(15 * time.Second)
		if done, err := archive.Restore(t.Context(), simcluster.Operated{TestNode: w.First()}, m, backup.RestoreOptions{Until: until}); err != nil || done.Failures > 0 {
			t.Fatalf("restore: %+v, %v", done, err)
		}
		time.Sleep(5 * time.Second)
		w.ExpectValue("bots/key", simcluster.StoredSecret)
		w.PutValue("sin-1", "after", "the restore")
		expectNoPlaintext(w)

		w.Stop("sin-1")
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		time.Sleep(10 * time.Second)
		ok(t, erase.AppOrdered(ctx, simcluster.Operating{World: w}, "demo"))
		w.Start("sin-1")
		time.Sleep(30 * time.Second)
		ok(t, w.First().Change(t.Context(), "again", directory.Change{PutApp: directory.App{Name: "demo", Homes: []string{"fra"}}}))
		time.Sleep(time.Second)
		for id, r := range w.Nodes {
			keys, _ := r.Node.KeysOf("demo")
			if _, _, err := w.Store(id).Get("demo", "bots/key"); wire.Code(err) != wire.CodeNotFound || keys > 0 || len(copyFiles(w, id)) > 0 {
				t.Errorf("%s after the deletion: %v, %d keys, files %q", id, err, keys, copyFiles(w, id))
			}
		}
		w.StopAll()
	})
}

// The store follows a rotation of the app's content key, also on the nodes' disks.
func TestStoreFollowsContentKey(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		first := seal.NewKey("demo", time.Now())
		w := simcluster.NewSealed(t, first)
		time.Sleep(15 * time.Second)
		w.PutValue("iad-1", "bots/key", simcluster.StoredSecret)
		second := seal.NewKey("demo", time.Now())
		w.Give(first, second)
		time.Sleep(simcluster.KeyReloadWait)
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
		defer cancel()
		if report, err := erase.Seal(ctx, simcluster.Operating{World: w}, "demo"); err != nil || report.Events != 2 || report.Unread > 0 {
			t.Errorf("re-encrypting: %+v, %v", report, err)
		}
		time.Sleep(8 * time.Minute)
		expectNoPlaintext(w)
		w.StopAll()
		w.Give(second)
		w.Start("sin-1")
		w.ExpectValue("bots/key", simcluster.StoredSecret)
		w.StopAll()
		w.Give("")
		w.Start("sin-1")
		if value, _, err := w.Store("sin-1").Get("demo", "bots/key"); err == nil {
			t.Errorf("without the app's key, the node reads %q", value)
		}
		w.StopAll()
	})
}

// No client reads the store, and the app's retention does not expire it.
func TestStoreIsHidden(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w, b := simcluster.NewWorld(t, "fra"), simcluster.NewOwnBackend(0, 0)
		w.Before = func(n *simcluster.NodeSetup) { n.Env.Transport = b; simcluster.FastScans(n) }
		w.StartAll()
		w.PutHook("1", directory.Hook{Name: "crm", Kind: directory.Webhook, URL: "https://example.com/hook", Secrets: [][]byte{b.Secret}})
		_, err := w.Hook("apps.set", "2", "demo", "keep=1")
		ok(t, err)
		w.PutValue("fra-1", "bots/key", simcluster.StoredSecret)
		time.Sleep(3 * time.Minute)
		w.ActAs = "*"
		server := w.Dial("server", 0)
		if page, err := server.History(t.Context(), room.StoreRoom, 0, 0); wire.Code(err) != wire.CodeNotFound {
			t.Errorf("the app's server reads %+v, %v", page, err)
		}
		if _, err := server.Publish(t.Context(), client.Message{Room: room.StoreRoom, Content: "x"}); err == nil {
			t.Error("the app's server writes to the store")
		}
		if _, err := w.Hook("hooks.replay", "demo", "crm", "seq=1", room.StoreRoom); wire.Code(err) != wire.CodeNotFound {
			t.Errorf("replaying the store to a webhook: %v", err)
		}
		if rooms, err := w.AskAs(relay.Peer{App: "demo", User: "server", ActAs: true}, "rooms"); err != nil || strings.Contains(rooms, room.StoreUser) {
			t.Errorf("rooms: %s, %v", rooms, err)
		}
		if left := w.First().ContentsOf(t, room.ID{App: "demo", Room: room.StoreRoom}); len(left) != 2 {
			t.Errorf("the room has %d contents, want a chunk and an index", len(left))
		}
		expectNoPlaintext(w)
		ok(t, server.Close())
		w.StopAll()
	})
}

// A rule that confines an app's rooms does not keep its settings from other regions.
func TestStoreIgnoresResidency(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewFourRegions(t)
		time.Sleep(15 * time.Second)
		w.Add("fra", "forbid=iad")
		ok(t, w.Put("dm/*", "fra", "forbid=iad", "survive=region"))
		time.Sleep(5 * time.Second)
		w.PutValue("iad-1", "bots/key", simcluster.StoredSecret)
		time.Sleep(5 * time.Second)
		w.ExpectValue("bots/key", simcluster.StoredSecret)
		w.StopAll()
	})
}

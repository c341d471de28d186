package mesh_test

import (
	"bytes"
	"net/http"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/backup"
	"github.com/starling-im/starling/blob"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/internal/feature/retention/erase"
	"github.com/starling-im/starling/wire"
)

func (w *world) uploadLabeled(c *client.Client, room, label string) client.File {
	w.t.Helper()
	f, err := c.Upload(w.t.Context(), room, label, "", bytes.NewReader(labeled(label)), nil)
	ok(w.t, err)
	return f
}

// Deleting an unrelated text, or an earlier message with the same file, leaves a scheduled file alone.
func TestScheduledFileSurvivesDeletions(t *testing.T) {
	withCopies(t, "fra", func(t *testing.T, w *world) {
		w.startAll()
		alice := w.dial("alice", 0)
		defer closeAll(alice)
		again, seq := w.sendLabeled(alice, "lobby", "again")
		fresh := w.uploadLabeled(alice, "lobby", "fresh")
		for _, f := range []client.File{again, fresh} {
			say(t, alice, client.Later("alice", f.Message("lobby"), time.Now().Add(time.Hour)))
		}
		say(t, alice, recalling("lobby", say(t, alice, client.Message{Room: "lobby", Content: "see yuo"})))
		say(t, alice, recalling("lobby", seq))
		w.awaitFileCleanup()
		w.expectFile(alice, "lobby", again)
		w.expectFile(alice, "lobby", fresh)
	})
}

// A deletion ends downloads at once, also by an earlier link, and spares the sender's unsent upload.
func TestDeletionEndsOnlyItsOwnFile(t *testing.T) {
	withCopies(t, "fra", func(t *testing.T, w *world) {
		w.startAll()
		alice, bob := w.dial("alice", 0), w.dial("bob", 0)
		defer closeAll(alice, bob)
		say(t, alice, client.Message{Room: "lobby", Content: "hello"})
		draft, quoted := w.uploadLabeled(alice, "lobby", "draft"), w.uploadLabeled(alice, "lobby", "quoted")
		first := say(t, alice, quoted.Message("lobby"))
		time.Sleep(10 * time.Second)
		for range 20 { // a search skips these
			say(t, bob, client.Message{Room: "lobby", Content: "chatter"})
		}
		say(t, bob, client.Message{Room: "lobby", Content: "see files%2f" + quoted.ID})
		wrong, seq := w.sendLabeled(alice, "lobby", "wrong")
		link := query[admin.FileInfo](t, bob, "files.show", "lobby", wrong.ID)
		say(t, alice, recalling("lobby", seq))
		say(t, alice, recalling("lobby", first))
		w.expectNoFile(bob, "lobby", wrong.ID, wire.CodeNotFound, "has no file")
		if answer, _ := w.over(0, "GET", link.URL, nil); answer.StatusCode != http.StatusNotFound {
			t.Errorf("an earlier link: got %s", answer.Status)
		}
		w.awaitFileCleanup()
		w.awaitHolders("wrong")
		w.expectFile(bob, "lobby", draft)
		w.expectFile(bob, "lobby", quoted)
	})
}

// A scheduled message takes a file from another room, and keeps it through a prune and a restore.
func TestScheduledFileFromAnotherRoom(t *testing.T) {
	withCopies(t, "fra", func(t *testing.T, w *world) {
		w.startAll()
		alice, eve := w.dial("alice", 0), w.dial("eve", 0)
		dm := client.DirectRoom("alice", "bob")
		say(t, alice, client.Message{Room: "lobby", Content: "hello"})
		f, seq := w.sendLabeled(alice, dm, "agenda")
		say(t, alice, client.Later("alice", f.Message("lobby"), time.Now().Add(48*time.Hour)))
		secret, _ := w.sendLabeled(alice, dm, "secret")
		say(t, eve, client.Later("eve", secret.Message("lobby"), time.Now().Add(time.Hour)))
		w.expectNoFile(eve, "lobby", secret.ID, wire.CodeNotFound, "has no file")
		say(t, alice, recalling(dm, seq))
		closeAll(alice, eve)
		if _, err := w.first().Operate(t.Context(), admin.DeleteUnusedFile.Name, "demo", "lobby", f.ID); wire.Code(err) != wire.CodeConflict {
			t.Errorf("pruning the file returned %v", err)
		}
		archive := backup.Open(blob.Folder(t.TempDir()), nil)
		m := w.mustBackUp(archive)
		w.stopAll()

		target := newWorld(t, "fra")
		defer target.stopAll()
		target.startAll()
		_, err := archive.Restore(t.Context(), operated{target.first()}, m, backup.RestoreOptions{})
		ok(t, err)
		bob := target.dial("bob", 0)
		defer closeAll(bob)
		target.expectFile(bob, "lobby", f)
		target.expectNoFile(bob, dm, f.ID, wire.CodeNotFound, "has no file")
	})
}

// A pending send keeps its file in a bucket for more than a day, and forwards another after a restart.
func TestPendingSendKeepsItsFiles(t *testing.T) {
	withCopies(t, "fra iad sin", func(t *testing.T, w *world) {
		bucket := w.useBucket("fra")
		w.startAll()
		alice := w.dial("alice", 2)
		say(t, alice, client.Message{Room: "lobby", Content: "hello"})
		reused, _ := w.sendLabeled(alice, client.DirectRoom("alice", "bob"), "reused")
		own := w.uploadLabeled(alice, "lobby", "own")
		w.net.Cut([]string{w.host("sin-1")}, []string{w.host("fra-1"), w.host("iad-1")})
		bucket.down.Store(true)
		say(t, alice, client.Message{Room: "lobby", Level: client.LevelAccepted, Detail: &client.Detail{Attachments: []client.File{own, reused}}})
		closeAll(alice)
		w.stop("sin-1")
		bucket.down.Store(false)
		time.Sleep(2 * time.Minute)
		w.skip(25 * time.Hour)
		time.Sleep(4 * time.Minute)
		w.net.Heal()
		w.start("sin-1")
		time.Sleep(30 * time.Second)
		w.awaitHolders("own", "bucket")
		w.awaitRecords("bucket", 3)
	})
}

// awaitRecords waits until a store has a number of file records.
func (w *world) awaitRecords(store string, want int) (paths []string) {
	w.t.Helper()
	for deadline := time.Now().Add(time.Minute); time.Now().Before(deadline); time.Sleep(time.Second) {
		if paths, _ = filepath.Glob(filepath.Join(w.filesFolder(store), "*", "files", "*", "*", recordName)); len(paths) == want {
			return paths
		}
	}
	w.t.Fatalf("%s has %d records, want %d", store, len(paths), want)
	return nil
}

// The record of an upload comes back after another node has deleted it from the bucket at that moment.
// While the bucket is down, the file is not forwarded.
func TestFileInBucketAtBadMoments(t *testing.T) {
	withCopies(t, "fra", func(t *testing.T, w *world) {
		bucket := w.useBucket("fra")
		w.startAll()
		alice := w.dial("alice", 0)
		defer closeAll(alice)
		f, seq := w.sendLabeled(alice, "lobby", "raced")
		ok(t, os.Remove(w.awaitRecords("bucket", 1)[0]))
		time.Sleep(10 * time.Second)
		w.expectFile(alice, "lobby", f)

		bucket.down.Store(true)
		time.AfterFunc(10*time.Second, func() { bucket.down.Store(false) })
		time.Sleep(5 * time.Second)
		if _, err := alice.Publish(t.Context(), client.Forwarding("lobby", seq, "den")); wire.Code(err) != wire.CodeUnavailable {
			t.Errorf("a forward during the outage returned %v", err)
		}
		say(t, alice, f.Message("garden"))
		w.expectFile(alice, "garden", f)

		// The node has not noticed this outage yet.
		bucket.down.Store(true)
		time.AfterFunc(time.Second, func() { bucket.down.Store(false) })
		say(t, alice, f.Message("attic"))
		w.expectFile(alice, "attic", f)
	})
}

// After a restart, nobody knows whether a deleted message had the file. It stays for its message.
func TestFileIsKeptInDoubt(t *testing.T) {
	withCopies(t, "fra", func(t *testing.T, w *world) {
		w.startAll()
		alice := w.dial("alice", 0)
		defer closeAll(alice)
		draft := w.uploadLabeled(alice, "lobby", "draft")
		say(t, alice, recalling("lobby", say(t, alice, client.Message{Room: "lobby", Content: "see yuo"})))
		w.restartInTurn("fra-1")
		bob := w.dial("bob", 0)
		w.uploadLabeled(bob, "lobby", "draft")
		closeAll(bob)
		_, err := erase.Said(t.Context(), operating{w}, "demo", "bob")
		ok(t, err)
		w.awaitFileCleanup()
		w.expectNoFile(alice, "lobby", draft.ID, wire.CodeNotFound, "has no file")
		say(t, alice, draft.Message("lobby"))
		w.expectFile(alice, "lobby", draft)
	})
}

// The files are removed so that no review asks for them: only the new leader's scan can find them.
func TestFileScanCrossesPages(t *testing.T) {
	withCopies(t, "fra", func(t *testing.T, w *world) {
		w.startAll()
		alice := w.dial("alice", 0)
		defer closeAll(alice)
		for room, before := range map[string]uint64{"lobby": wire.PageEvents - 1, "den": wire.PageEvents} {
			for seq := uint64(0); seq < before; {
				seq = say(t, alice, client.Message{Room: room, Content: "hello"})
			}
			w.sendLabeled(alice, room, room)
		}
		w.fileStatus("fra-1")
		w.stop("fra-1")
		ok(t, os.RemoveAll(w.filesFolder("fra-1")))
		w.start("fra-1")
		time.Sleep(10 * time.Second)
		if got := w.fileStatus("fra-1"); got.Files != 2 {
			t.Errorf("got %+v, want 2 files", got)
		}
	})
}

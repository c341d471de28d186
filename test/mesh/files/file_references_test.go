package files_test

import (
	"bytes"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/backup"
	"github.com/starling-im/starling/blob"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/feature/retention/erase"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/wire"
)

func uploadLabeled(w *simcluster.World, c *client.Client, room, label string) client.File {
	w.T.Helper()
	f, err := c.Upload(w.T.Context(), room, label, "", bytes.NewReader(simcluster.Labeled(label)), nil)
	ok(w.T, err)
	return f
}

// Deleting an unrelated text, or an earlier message with the same file, leaves a scheduled file alone.
func TestScheduledFileSurvivesDeletions(t *testing.T) {
	simcluster.WithCopies(t, "fra", func(t *testing.T, w *simcluster.World) {
		w.StartAll()
		alice := w.Dial("alice", 0)
		defer simcluster.CloseAll(alice)
		again, seq := w.SendLabeled(alice, "lobby", "again")
		fresh := uploadLabeled(w, alice, "lobby", "fresh")
		for _, f := range []client.File{again, fresh} {
			simcluster.Say(t, alice, client.Later("alice", f.Message("lobby"), time.Now().Add(time.Hour)))
		}
		simcluster.Say(t, alice, simcluster.Recalling("lobby", simcluster.Say(t, alice, client.Message{Room: "lobby", Content: "see yuo"})))
		simcluster.Say(t, alice, simcluster.Recalling("lobby", seq))
		w.AwaitFileCleanup()
		w.ExpectFile(alice, "lobby", again)
		w.ExpectFile(alice, "lobby", fresh)
	})
}

// A deletion ends downloads at once, also by an earlier link, and spares the sender's unsent upload.
func TestDeletionEndsOnlyItsOwnFile(t *testing.T) {
	simcluster.WithCopies(t, "fra", func(t *testing.T, w *simcluster.World) {
		w.StartAll()
		alice, bob := w.Dial("alice", 0), w.Dial("bob", 0)
		defer simcluster.CloseAll(alice, bob)
		simcluster.Say(t, alice, client.Message{Room: "lobby", Content: "hello"})
		draft, quoted := uploadLabeled(w, alice, "lobby", "draft"), uploadLabeled(w, alice, "lobby", "quoted")
		first := simcluster.Say(t, alice, quoted.Message("lobby"))
		time.Sleep(10 * time.Second)
		for range 20 { // a search skips these
			simcluster.Say(t, bob, client.Message{Room: "lobby", Content: "chatter"})
		}
		simcluster.Say(t, bob, client.Message{Room: "lobby", Content: "see files%2f" + quoted.ID})
		wrong, seq := w.SendLabeled(alice, "lobby", "wrong")
		link := simcluster.Query[admin.FileInfo](t, bob, "files.show", "lobby", wrong.ID)
		simcluster.Say(t, alice, simcluster.Recalling("lobby", seq))
		simcluster.Say(t, alice, simcluster.Recalling("lobby", first))
		w.ExpectNoFile(bob, "lobby", wrong.ID, wire.CodeNotFound, "has no file")
		if answer, _ := w.Over(0, "GET", link.URL, nil); answer.StatusCode != http.StatusNotFound {
			t.Errorf("an earlier link: got %s", answer.Status)
		}
		w.AwaitFileCleanup()
		w.AwaitHolders("wrong")
		w.ExpectFile(bob, "lobby", draft)
		w.ExpectFile(bob, "lobby", quoted)
	})
}

// A scheduled message takes a file from another room, and keeps it through a prune and a restore.
func TestScheduledFileFromAnotherRoom(t *testing.T) {
	simcluster.WithCopies(t, "fra", func(t *testing.T, w *simcluster.World) {
		w.StartAll()
		alice, eve := w.Dial("alice", 0), w.Dial("eve", 0)
		dm := client.DirectRoom("alice", "bob")
		simcluster.Say(t, alice, client.Message{Room: "lobby", Content: "hello"})
		f, seq := w.SendLabeled(alice, dm, "agenda")
		simcluster.Say(t, alice, client.Later("alice", f.Message("lobby"), time.Now().Add(48*time.Hour)))
		secret, _ := w.SendLabeled(alice, dm, "secret")
		simcluster.Say(t, eve, client.Later("eve", secret.Message("lobby"), time.Now().Add(time.Hour)))
		w.ExpectNoFile(eve, "lobby", secret.ID, wire.CodeNotFound, "has no file")
		simcluster.Say(t, alice, simcluster.Recalling(dm, seq))
		simcluster.CloseAll(alice, eve)
		if _, err := w.First().Operate(t.Context(), admin.DeleteUnusedFile.Name, "demo", "lobby", f.ID); wire.Code(err) != wire.CodeConflict {
			t.Errorf("pruning the file returned %v", err)
		}
		archive := backup.Open(blob.Folder(t.TempDir()), nil)
		m := w.MustBackUp(archive)
		w.StopAll()

		target := simcluster.NewWorld(t, "fra")
		defer target.StopAll()
		target.StartAll()
		_, err := archive.Restore(t.Context(), simcluster.Operated{TestNode: target.First()}, m, backup.RestoreOptions{})
		ok(t, err)
		bob := target.Dial("bob", 0)
		defer simcluster.CloseAll(bob)
		target.ExpectFile(bob, "lobby", f)
		target.ExpectNoFile(bob, dm, f.ID, wire.CodeNotFound, "has no file")
	})
}

// A pending send keeps its file in a bucket for more than a day, and forwards another after a restart.
func TestPendingSendKeepsItsFiles(t *testing.T) {
	simcluster.WithCopies(t, "fra iad sin", func(t *testing.T, w *simcluster.World) {
		bucket := w.UseBucket("fra")
		w.StartAll()
		alice := w.Dial("alice", 2)
		simcluster.Say(t, alice, client.Message{Room: "lobby", Content: "hello"})
		reused, _ := w.SendLabeled(alice, client.DirectRoom("alice", "bob"), "reused")
		own := uploadLabeled(w, alice, "lobby", "own")
		w.Net.Cut([]string{w.Host("sin-1")}, []string{w.Host("fra-1"), w.Host("iad-1")})
		bucket.Down.Store(true)
		simcluster.Say(t, alice, client.Message{Room: "lobby", Level: client.LevelAccepted, Detail: &client.Detail{Attachments: []client.File{own, reused}}})
		simcluster.CloseAll(alice)
		w.Stop("sin-1")
		bucket.Down.Store(false)
		time.Sleep(2 * time.Minute)
		w.SkipTime(25 * time.Hour)
		time.Sleep(4 * time.Minute)
		w.Net.Heal()
		w.Start("sin-1")
		time.Sleep(30 * time.Second)
		w.AwaitHolders("own", "bucket")
		awaitRecords(w, "bucket", 3)
	})
}

// awaitRecords waits until a store has a number of file records.
func awaitRecords(w *simcluster.World, store string, want int) (paths []string) {
	w.T.Helper()
	for deadline := time.Now().Add(time.Minute); time.Now().Before(deadline); time.Sleep(time.Second) {
		if paths, _ = filepath.Glob(filepath.Join(w.FilesFolder(store), "*", "files", "*", "*", simcluster.RecordName)); len(paths) == want {
			return paths
		}
	}
	w.T.Fatalf("%s has %d records, want %d", store, len(paths), want)
	return nil
}

// The record of an upload comes back after another node has deleted it from the bucket at that moment.
// While the bucket is down, the file is not forwarded.
func TestFileInBucketAtBadMoments(t *testing.T) {
	simcluster.WithCopies(t, "fra", func(t *testing.T, w *simcluster.World) {
		bucket := w.UseBucket("fra")
		w.StartAll()
		alice := w.Dial("alice", 0)
		defer simcluster.CloseAll(alice)
		f, seq := w.SendLabeled(alice, "lobby", "raced")
		ok(t, os.Remove(awaitRecords(w, "bucket", 1)[0]))
		time.Sleep(10 * time.Second)
		w.ExpectFile(alice, "lobby", f)

		bucket.Down.Store(true)
		time.AfterFunc(10*time.Second, func() { bucket.Down.Store(false) })
		time.Sleep(5 * time.Second)
		if _, err := alice.Publish(t.Context(), client.Forwarding("lobby", seq, "den")); wire.Code(err) != wire.CodeUnavailable {
			t.Errorf("a forward during the outage returned %v", err)
		}
		simcluster.Say(t, alice, f.Message("garden"))
		w.ExpectFile(alice, "garden", f)

		// The node has not noticed this outage yet.
		bucket.Down.Store(true)
		time.AfterFunc(time.Second, func() { bucket.Down.Store(false) })
		simcluster.Say(t, alice, f.Message("attic"))
		w.ExpectFile(alice, "attic", f)
	})
}

// The review after a restart sees a deleted message of the uploader, which did not have the file. Below
// level 5 nothing shows that, so the draft is kept but does not open until it is sent.
func TestDraftOutlastsUnrelatedDeletion(t *testing.T) {
	for _, level := range []directory.Level{directory.LevelDerivedLists, directory.LevelRelease05} {
		t.Run(fmt.Sprint("level ", level), func(t *testing.T) {
			simcluster.WithCopies(t, "fra", func(t *testing.T, w *simcluster.World) {
				w.MaxFeatureLevel = int(level)
				w.StartAll()
				alice := w.Dial("alice", 0)
				defer simcluster.CloseAll(alice)
				draft := uploadLabeled(w, alice, "lobby", "draft")
				simcluster.Say(t, alice, simcluster.Recalling("lobby", simcluster.Say(t, alice, client.Message{Room: "lobby", Content: "see yuo"})))
				restartInTurn(w, "fra-1")
				bob := w.Dial("bob", 0)
				uploadLabeled(w, bob, "lobby", "draft")
				simcluster.CloseAll(bob)
				_, err := erase.Said(t.Context(), simcluster.Operating{World: w}, "demo", "bob")
				ok(t, err)
				w.AwaitFileCleanup()
				if level == directory.LevelRelease05 {
					w.ExpectFile(alice, "lobby", draft)
				} else {
					w.ExpectNoFile(alice, "lobby", draft.ID, wire.CodeNotFound, "has no file")
				}
				simcluster.Say(t, alice, draft.Message("lobby"))
				w.ExpectFile(alice, "lobby", draft)
			})
		})
	}
}

// The files are removed so that no review asks for them: only the new leader's scan can find them.
func TestFileScanCrossesPages(t *testing.T) {
	simcluster.WithCopies(t, "fra", func(t *testing.T, w *simcluster.World) {
		w.StartAll()
		alice := w.Dial("alice", 0)
		defer simcluster.CloseAll(alice)
		for room, before := range map[string]uint64{"lobby": wire.PageEvents - 1, "den": wire.PageEvents} {
			for seq := uint64(0); seq < before; {
				seq = simcluster.Say(t, alice, client.Message{Room: room, Content: "hello"})
			}
			w.SendLabeled(alice, room, room)
		}
		fileStatus(w, "fra-1")
		w.Stop("fra-1")
		ok(t, os.RemoveAll(w.FilesFolder("fra-1")))
		w.Start("fra-1")
		time.Sleep(10 * time.Second)
		if got := fileStatus(w, "fra-1"); got.Files != 2 {
			t.Errorf("got %+v, want 2 files", got)
		}
	})
}

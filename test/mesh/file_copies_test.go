package mesh_test

import (
	"bytes"
	"context"
	"crypto/sha256"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/backup"
	"github.com/starling-im/starling/blob"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/feature/retention/erase"
	"github.com/starling-im/starling/wire"
)

func (w *world) restartInTurn(nodes ...string) {
	for _, node := range nodes {
		w.stop(node)
		w.start(node)
		time.Sleep(5 * time.Second)
	}
}

func (w *world) expectFilesCounted(at string, files uint64) {
	w.t.Helper()
	if got := w.usageOf(at, "demo").FileBytes; got/10_000 != files {
		w.t.Errorf("the app uses %d bytes, want those of %d files", got, files)
	}
}

func TestFileCopiesSurviveTheUploadingNode(t *testing.T) {
	withCopies(t, "fra iad sin", func(t *testing.T, w *world) {
		w.startAll()
		alice, bob := w.dial("alice", 2), w.dial("bob", 0)
		defer closeAll(alice, bob)
		f, err := alice.Upload(t.Context(), "lobby", "plan", "", bytes.NewReader(labeled("plan")), nil)
		ok(t, err)
		link := query[admin.FileInfo](t, alice, "files.show", "lobby", f.ID)
		w.kill("sin-1", 0)
		ok(t, os.RemoveAll(w.filesFolder("sin-1")))
		w.expectFile(bob, "lobby", f)
		if answer, text := w.over(1, "GET", link.URL, nil); text != string(labeled("plan")) {
			t.Errorf("a link that names the dead node: got %s", answer.Status)
		}
		say(t, bob, f.Message("lobby"))
		time.Sleep(15 * time.Second)
		w.expectFileFindings("fra-1", "files_under_replicated")
		w.start("sin-1")
		w.awaitHolders("plan", "fra-1", "iad-1", "sin-1")
		time.Sleep(10 * time.Second)
		w.expectFileFindings("fra-1")
		w.expectFilesCounted("fra-1", 1)
	})
}

// An upload is refused while reachable voters cannot store it, and accepted while they are unreachable.
func TestFileCopiesNeededForAnAck(t *testing.T) {
	withCopies(t, "fra iad sin", func(t *testing.T, w *world) {
		w.startAll()
		alice := w.dial("alice", 0)
		defer closeAll(alice)
		others := []string{"iad-1", "sin-1"}
		for _, node := range others {
			ok(t, os.WriteFile(w.filesFolder(node), nil, 0o600)) // not a folder
		}
		if status := w.putLabeled(w.beginLabeled(alice, "refused"), "refused"); status != http.StatusServiceUnavailable {
			t.Errorf("with one working disk of three: got status %d", status)
		}
		for _, node := range others {
			ok(t, os.Remove(w.filesFolder(node)))
		}
		w.net.Cut([]string{w.host("fra-1")}, []string{w.host("iad-1"), w.host("sin-1")})
		f, err := alice.Upload(t.Context(), "lobby", "offline", "", bytes.NewReader(labeled("offline")), nil)
		ok(t, err)
		w.expectFile(alice, "lobby", f)
		w.net.Heal()
		say(t, alice, f.Message("lobby"))
		w.awaitHolders("offline", "fra-1", "iad-1", "sin-1")
	})
}

func (w *world) beginLabeled(c *client.Client, label string) admin.UploadInfo {
	content := labeled(label)
	return query[admin.UploadInfo](w.t, c, "upload.begin", "lobby", label, fmt.Sprint(len(content)), fmt.Sprintf("%x", sha256.Sum256(content)))
}

func (w *world) putLabeled(to admin.UploadInfo, label string) (status int) {
	answer, _ := w.over(0, "PUT", to.URL, bytes.NewReader(labeled(label)))
	return answer.StatusCode
}

func TestFileCopiesAreNotRevived(t *testing.T) {
	withCopies(t, "fra iad sin", func(t *testing.T, w *world) {
		w.startAll()
		alice := w.dial("alice", 0)
		defer closeAll(alice)
		sent, _ := w.sendLabeled(alice, "lobby", "sent")
		draft := w.uploadLabeled(alice, "lobby", "draft")
		w.awaitHolders("draft", "fra-1", "iad-1", "sin-1")
		w.stop("sin-1")
		time.Sleep(5 * time.Second)
		ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
		defer cancel()
		_, _ = erase.User(ctx, operating{w}, "demo", "alice") // its last step waits for the stopped node
		w.start("sin-1")
		time.Sleep(30 * time.Second)
		for _, label := range []string{"sent", "draft"} {
			if got := w.holdersOf(label); !slices.Equal(got, []string{"sin-1"}) {
				t.Errorf("after the erasure and a repair, %q is on %v", label, got)
			}
		}
		for i := range w.peers {
			bob := w.dial("bob", i)
			w.expectNoFile(bob, "lobby", sent.ID, wire.CodeNotFound, "has no file")
			w.expectNoFile(bob, "lobby", draft.ID, wire.CodeNotFound, "has no file")
			say(t, bob, sent.Message("den"))
			w.expectNoFile(bob, "den", sent.ID, wire.CodeNotFound, "has no file")
			closeAll(bob)
		}
		w.stop("iad-1") // erased files are not kept for its pending sends
		w.skip(11 * time.Minute)
		w.awaitHolders("draft")
		w.awaitHolders("sent")
	})
}

func TestFileCopiesThatAreDamagedOrLost(t *testing.T) {
	withCopies(t, "fra iad sin", func(t *testing.T, w *world) {
		w.startAll()
		nodes := w.running()
		alice := w.dial("alice", 0)
		defer closeAll(alice)
		read, _ := w.sendLabeled(alice, "lobby", "read")
		unread, seq := w.sendLabeled(alice, "lobby", "unread")
		w.awaitHolders("unread", nodes...)
		w.corrupt("fra-1", "read")
		w.corrupt("iad-1", "unread")
		w.expectFile(alice, "lobby", read)
		if time.Sleep(5 * time.Second); len(w.holdersOf("read")) != 3 {
			t.Errorf("after a download of a damaged copy, the file is on %v", w.holdersOf("read"))
		}
		w.awaitHolders("unread", nodes...)

		time.Sleep(5 * time.Second)
		objects := w.stored()
		for _, node := range nodes {
			w.corrupt(node, "unread")
		}
		w.expectNoFile(alice, "lobby", unread.ID, wire.CodeNotFound, "is lost:")
		say(t, alice, client.File{ID: strings.Repeat("a", 64), Name: "made up"}.Message("lobby"))
		w.expectFileFindings("fra-1", "files_lost", "files_missing")
		if s := w.fileStatus("iad-1"); s.Files != 3 || s.Lost != 1 || s.Examples[0].Seq != seq || w.stored() != objects {
			t.Errorf("got %+v, and %d of %d objects", s, w.stored(), objects)
		}
		w.sendLabeled(alice, "lobby", "unread")
		w.awaitHolders("unread", nodes...)
		w.expectFileFindings("fra-1", "files_missing")
	})
}

// Below feature level 3 a file has one copy. It gains the others afterwards, unless its node is gone.
func TestFileCopiesAfterAnUpgrade(t *testing.T) {
	withCopies(t, "fra iad sin", func(t *testing.T, w *world) {
		w.maxFeatureLevel = 2
		w.startAll()
		alice, bob := w.dial("alice", 0), w.dial("bob", 2)
		defer closeAll(alice, bob)
		w.sendLabeled(alice, "~fra/a", "kept")
		gone, seq := w.sendLabeled(bob, "~fra/a", "gone")
		if s := w.fileStatus("fra-1"); s.UnderReplicated != 2 || s.OnlyOn["sin-1"] != 1 {
			t.Errorf("at level 2: got %+v", s)
		}
		w.stop("sin-1")
		time.Sleep(10 * time.Second)
		w.expectNoFile(alice, "~fra/a", gone.ID, wire.CodeUnavailable, "node sin-1")
		w.expectNoFile(alice, "~fra/a", strings.Repeat("a", 64), wire.CodeNotFound, "has no file")
		w.expectFileFindings("fra-1", "files_unreachable", "files_under_replicated")

		ok(t, os.RemoveAll(w.filesFolder("sin-1")))
		w.maxFeatureLevel = 0
		w.start("sin-1")
		time.Sleep(10 * time.Second)
		w.expectNoFile(alice, "~fra/a", gone.ID, wire.CodeNotFound, "is lost:")
		w.expectFileFindings("fra-1", "files_lost", "files_under_replicated")
		say(t, bob, client.Message{Room: "~fra/a", Kind: client.KindRecall, Detail: &client.Detail{Target: seq}})
		w.restartInTurn("fra-1", "iad-1")
		w.awaitHolders("kept", "fra-1", "iad-1", "sin-1")
		w.expectFileFindings("fra-1")
	})
}

func TestFileCopiesFollowTheirRoom(t *testing.T) {
	withCopies(t, "fra iad", func(t *testing.T, w *world) {
		w.survive = geo.SurviveNone
		w.startAll()
		alice := w.dial("alice", 1)
		defer closeAll(alice)
		ok(t, w.put("eu/*", "iad"))
		time.Sleep(time.Second)
		f, _ := w.sendLabeled(alice, "eu/a", "moves")
		w.add("fra", "allow=fra")
		ok(t, w.put("eu/*", "fra", "transit", "allow=fra"))
		_, err := (&story{world: w}).moveTo("eu/a", "fra")
		ok(t, err)
		w.awaitHolders("moves", "fra-1")
		w.expectFile(alice, "eu/a", f)
		w.sendLabeled(alice, "eu/a", "passes")
		if cached, _ := os.ReadDir(w.filesFolder("iad-1") + ".cache"); len(cached)+len(w.labeledParts("iad-1")) > 0 {
			t.Errorf("the excluded region has cached %v and stored %v", cached, w.labeledParts("iad-1"))
		}
		w.expectFilesCounted("fra-1", 2)
		if s := w.fileStatus("fra-1"); s.Files != 2 || s.OnlyOn["fra-1"] != 2 {
			t.Errorf("after the move: got %+v", s)
		}
	})
}

func TestFileCopiesMigrateToABucket(t *testing.T) {
	withCopies(t, "fra iad sin", func(t *testing.T, w *world) {
		w.startAll()
		nodes := w.running()
		w.add("fra", "allow=fra", "survive=none")
		ok(t, w.put("eu/*", "fra", "allow=fra", "survive=none"))
		time.Sleep(2 * time.Second)
		alice, bob := w.dial("alice", 0), w.dial("bob", 1)
		defer closeAll(alice, bob)
		old, _ := w.sendLabeled(alice, "lobby", "old")
		w.sendLabeled(alice, "eu/a", "resident")

		// Nothing moves while only some nodes have the bucket. The others read it through those.
		w.useBucket("")
		w.restartInTurn("fra-1")
		early, _ := w.sendLabeled(alice, "lobby", "early")
		w.sendLabeled(alice, "eu/a", "undeclared")
		w.expectFile(bob, "lobby", early)
		w.expectFile(alice, "lobby", old)
		time.Sleep(10 * time.Second)
		w.awaitHolders("old", nodes...)
		w.awaitHolders("undeclared", "fra-1")

		w.useBucket("fra")
		w.restartInTurn("fra-1")
		w.sendLabeled(alice, "eu/a", "allowed")
		w.awaitHolders("allowed", "bucket")

		bucket := w.useBucket("iad")
		w.restartInTurn(nodes...)
		w.sendLabeled(alice, "eu/a", "new")
		w.awaitHolders("old", "bucket")
		for _, label := range []string{"resident", "undeclared", "allowed", "new"} {
			w.awaitHolders(label, "fra-1")
		}
		w.expectFile(bob, "lobby", old)
		if s := w.fileStatus("fra-1"); s.InBucket != 2 || s.ToMigrate != 0 || s.KeptOnNodes != 4 {
			t.Errorf("after the migration: got %+v", s)
		}

		issued := w.beginLabeled(alice, "issued")
		bucket.down.Store(true)
		during, _ := w.sendLabeled(alice, "lobby", "during")
		if status := w.putLabeled(issued, "issued"); status != http.StatusNoContent {
			t.Errorf("a URL from before the outage: got status %d", status)
		}
		w.awaitHolders("during", nodes...)
		w.expectFile(bob, "lobby", during)
		w.expectNoFile(bob, "lobby", old.ID, wire.CodeUnavailable, "the bucket")
		w.expectFileFindings("fra-1", "bucket_unreachable", "files_unreachable")
		bucket.down.Store(false)
		w.awaitHolders("during", "bucket")
		w.expectFileFindings("fra-1")
		time.Sleep(65 * time.Second) // the bucket is measured
		w.expectFilesCounted("fra-1", 8)
	})
}

// An upload outlives its day while its message is scheduled, or may have waited for the room.
func TestUploadsAwaitTheirMessages(t *testing.T) {
	withCopies(t, "fra iad sin", func(t *testing.T, w *world) {
		w.startAll()
		alice := w.dial("alice", 0)
		defer closeAll(alice)
		upload := func(room, label string) client.File {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			f, err := alice.Upload(ctx, room, label, "", bytes.NewReader(labeled(label)), nil)
			ok(t, err)
			return f
		}
		say(t, alice, client.Message{Room: "lobby", Content: "hello"})
		upload("lobby", "unsent")
		say(t, alice, client.Later("alice", upload("lobby", "scheduled").Message("lobby"), time.Now().Add(48*time.Hour)))
		w.net.Cut([]string{w.host("fra-1")}, []string{w.host("iad-1"), w.host("sin-1")})
		upload("lobby", "offline")
		closeAll(alice)
		w.skip(25 * time.Hour)
		time.Sleep(90 * time.Second)
		w.net.Heal()
		time.Sleep(3 * time.Minute)
		if len(w.holdersOf("offline")) == 0 {
			t.Error("the upload was deleted as soon as its room was reachable")
		}
		w.awaitFileCleanup()
		w.awaitHolders("offline")
		w.awaitHolders("unsent")
		w.awaitHolders("scheduled", "fra-1", "iad-1", "sin-1")
		if m := w.mustBackUp(backup.Open(blob.Folder(t.TempDir()), nil)); m.Files.Count != 1 {
			t.Errorf("the backup has %d files, want the scheduled one", m.Files.Count)
		}
	})
}

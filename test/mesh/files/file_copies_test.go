package files_test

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
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/wire"
)

func restartInTurn(w *simcluster.World, nodes ...string) {
	for _, node := range nodes {
		w.Stop(node)
		w.Start(node)
		time.Sleep(5 * time.Second)
	}
}

func expectFilesCounted(w *simcluster.World, at string, files uint64) {
	w.T.Helper()
	if got := w.UsageOf(at, "demo").FileBytes; got/10_000 != files {
		w.T.Errorf("the app uses %d bytes, want those of %d files", got, files)
	}
}

func TestFileCopiesSurviveTheUploadingNode(t *testing.T) {
	simcluster.WithCopies(t, "fra iad sin", func(t *testing.T, w *simcluster.World) {
		w.StartAll()
		alice, bob := w.Dial("alice", 2), w.Dial("bob", 0)
		defer simcluster.CloseAll(alice, bob)
		f, err := alice.Upload(t.Context(), "lobby", "plan", "", bytes.NewReader(simcluster.Labeled("plan")), nil)
		ok(t, err)
		link := simcluster.Query[admin.FileInfo](t, alice, "files.show", "lobby", f.ID)
		w.Kill("sin-1", 0)
		ok(t, os.RemoveAll(w.FilesFolder("sin-1")))
		w.ExpectFile(bob, "lobby", f)
		if answer, text := w.Over(1, "GET", link.URL, nil); text != string(simcluster.Labeled("plan")) {
			t.Errorf("a link that names the dead node: got %s", answer.Status)
		}
		simcluster.Say(t, bob, f.Message("lobby"))
		time.Sleep(15 * time.Second)
		expectFileFindings(w, "fra-1", "files_under_replicated")
		w.Start("sin-1")
		w.AwaitHolders("plan", "fra-1", "iad-1", "sin-1")
		time.Sleep(10 * time.Second)
		expectFileFindings(w, "fra-1")
		expectFilesCounted(w, "fra-1", 1)
	})
}

// An upload is refused while reachable voters cannot store it, and accepted while they are unreachable.
func TestFileCopiesNeededForAnAck(t *testing.T) {
	simcluster.WithCopies(t, "fra iad sin", func(t *testing.T, w *simcluster.World) {
		w.StartAll()
		alice := w.Dial("alice", 0)
		defer simcluster.CloseAll(alice)
		others := []string{"iad-1", "sin-1"}
		for _, node := range others {
			ok(t, os.WriteFile(w.FilesFolder(node), nil, 0o600)) // not a folder
		}
		if status := putLabeled(w, beginLabeled(w, alice, "refused"), "refused"); status != http.StatusServiceUnavailable {
			t.Errorf("with one working disk of three: got status %d", status)
		}
		for _, node := range others {
			ok(t, os.Remove(w.FilesFolder(node)))
		}
		w.Net.Cut([]string{w.Host("fra-1")}, []string{w.Host("iad-1"), w.Host("sin-1")})
		f, err := alice.Upload(t.Context(), "lobby", "offline", "", bytes.NewReader(simcluster.Labeled("offline")), nil)
		ok(t, err)
		w.ExpectFile(alice, "lobby", f)
		w.Net.Heal()
		simcluster.Say(t, alice, f.Message("lobby"))
		w.AwaitHolders("offline", "fra-1", "iad-1", "sin-1")
	})
}

func beginLabeled(w *simcluster.World, c *client.Client, label string) admin.UploadInfo {
	content := simcluster.Labeled(label)
	return simcluster.Query[admin.UploadInfo](w.T, c, "upload.begin", "lobby", label, fmt.Sprint(len(content)), fmt.Sprintf("%x", sha256.Sum256(content)))
}

func putLabeled(w *simcluster.World, to admin.UploadInfo, label string) (status int) {
	answer, _ := w.Over(0, "PUT", to.URL, bytes.NewReader(simcluster.Labeled(label)))
	return answer.StatusCode
}

func TestFileCopiesAreNotRevived(t *testing.T) {
	simcluster.WithCopies(t, "fra iad sin", func(t *testing.T, w *simcluster.World) {
		w.StartAll()
		alice := w.Dial("alice", 0)
		defer simcluster.CloseAll(alice)
		sent, _ := w.SendLabeled(alice, "lobby", "sent")
		draft := uploadLabeled(w, alice, "lobby", "draft")
		w.AwaitHolders("draft", "fra-1", "iad-1", "sin-1")
		w.Stop("sin-1")
		time.Sleep(5 * time.Second)
		ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
		defer cancel()
		_, _ = erase.User(ctx, simcluster.Operating{World: w}, "demo", "alice") // its last step waits for the stopped node
		w.Start("sin-1")
		time.Sleep(30 * time.Second)
		for _, label := range []string{"sent", "draft"} {
			if got := w.HoldersOf(label); !slices.Equal(got, []string{"sin-1"}) {
				t.Errorf("after the erasure and a repair, %q is on %v", label, got)
			}
		}
		for i := range w.Peers {
			bob := w.Dial("bob", i)
			w.ExpectNoFile(bob, "lobby", sent.ID, wire.CodeNotFound, "has no file")
			w.ExpectNoFile(bob, "lobby", draft.ID, wire.CodeNotFound, "has no file")
			simcluster.Say(t, bob, sent.Message("den"))
			w.ExpectNoFile(bob, "den", sent.ID, wire.CodeNotFound, "has no file")
			simcluster.CloseAll(bob)
		}
		w.Stop("iad-1") // erased files are not kept for its pending sends
		w.SkipTime(11 * time.Minute)
		w.AwaitHolders("draft")
		w.AwaitHolders("sent")
	})
}

func TestFileCopiesThatAreDamagedOrLost(t *testing.T) {
	simcluster.WithCopies(t, "fra iad sin", func(t *testing.T, w *simcluster.World) {
		w.StartAll()
		nodes := w.Running()
		alice := w.Dial("alice", 0)
		defer simcluster.CloseAll(alice)
		read, _ := w.SendLabeled(alice, "lobby", "read")
		unread, seq := w.SendLabeled(alice, "lobby", "unread")
		w.AwaitHolders("unread", nodes...)
		w.Corrupt("fra-1", "read")
		w.Corrupt("iad-1", "unread")
		w.ExpectFile(alice, "lobby", read)
		if time.Sleep(5 * time.Second); len(w.HoldersOf("read")) != 3 {
			t.Errorf("after a download of a damaged copy, the file is on %v", w.HoldersOf("read"))
		}
		w.AwaitHolders("unread", nodes...)

		time.Sleep(5 * time.Second)
		objects := w.Stored()
		for _, node := range nodes {
			w.Corrupt(node, "unread")
		}
		w.ExpectNoFile(alice, "lobby", unread.ID, wire.CodeNotFound, "is lost:")
		simcluster.Say(t, alice, client.File{ID: strings.Repeat("a", 64), Name: "made up"}.Message("lobby"))
		expectFileFindings(w, "fra-1", "files_lost", "files_missing")
		if s := fileStatus(w, "iad-1"); s.Files != 3 || s.Lost != 1 || s.Examples[0].Seq != seq || w.Stored() != objects {
			t.Errorf("got %+v, and %d of %d objects", s, w.Stored(), objects)
		}
		w.SendLabeled(alice, "lobby", "unread")
		w.AwaitHolders("unread", nodes...)
		expectFileFindings(w, "fra-1", "files_missing")
	})
}

// Below feature level 3 a file has one copy. It gains the others afterwards, unless its node is gone.
func TestFileCopiesAfterAnUpgrade(t *testing.T) {
	simcluster.WithCopies(t, "fra iad sin", func(t *testing.T, w *simcluster.World) {
		w.MaxFeatureLevel = 2
		w.StartAll()
		alice, bob := w.Dial("alice", 0), w.Dial("bob", 2)
		defer simcluster.CloseAll(alice, bob)
		w.SendLabeled(alice, "~fra/a", "kept")
		gone, seq := w.SendLabeled(bob, "~fra/a", "gone")
		if s := fileStatus(w, "fra-1"); s.UnderReplicated != 2 || s.OnlyOn["sin-1"] != 1 {
			t.Errorf("at level 2: got %+v", s)
		}
		w.Stop("sin-1")
		time.Sleep(10 * time.Second)
		w.ExpectNoFile(alice, "~fra/a", gone.ID, wire.CodeUnavailable, "node sin-1")
		w.ExpectNoFile(alice, "~fra/a", strings.Repeat("a", 64), wire.CodeNotFound, "has no file")
		expectFileFindings(w, "fra-1", "files_unreachable", "files_under_replicated")

		ok(t, os.RemoveAll(w.FilesFolder("sin-1")))
		w.MaxFeatureLevel = 0
		w.Start("sin-1")
		time.Sleep(10 * time.Second)
		w.ExpectNoFile(alice, "~fra/a", gone.ID, wire.CodeNotFound, "is lost:")
		expectFileFindings(w, "fra-1", "files_lost", "files_under_replicated")
		simcluster.Say(t, bob, client.Message{Room: "~fra/a", Kind: client.KindRecall, Detail: &client.Detail{Target: seq}})
		restartInTurn(w, "fra-1", "iad-1")
		w.AwaitHolders("kept", "fra-1", "iad-1", "sin-1")
		expectFileFindings(w, "fra-1")
	})
}

func TestFileCopiesFollowTheirRoom(t *testing.T) {
	simcluster.WithCopies(t, "fra iad", func(t *testing.T, w *simcluster.World) {
		w.Survive = geo.SurviveNone
		w.StartAll()
		alice := w.Dial("alice", 1)
		defer simcluster.CloseAll(alice)
		ok(t, w.Put("eu/*", "iad"))
		time.Sleep(time.Second)
		f, _ := w.SendLabeled(alice, "eu/a", "moves")
		w.Add("fra", "allow=fra")
		ok(t, w.Put("eu/*", "fra", "transit", "allow=fra"))
		_, err := (&simcluster.Story{World: w}).MoveTo("eu/a", "fra")
		ok(t, err)
		w.AwaitHolders("moves", "fra-1")
		w.ExpectFile(alice, "eu/a", f)
		w.SendLabeled(alice, "eu/a", "passes")
		if cached, _ := os.ReadDir(w.FilesFolder("iad-1") + ".cache"); len(cached)+len(w.LabeledParts("iad-1")) > 0 {
			t.Errorf("the excluded region has cached %v and stored %v", cached, w.LabeledParts("iad-1"))
		}
		expectFilesCounted(w, "fra-1", 2)
		if s := fileStatus(w, "fra-1"); s.Files != 2 || s.OnlyOn["fra-1"] != 2 {
			t.Errorf("after the move: got %+v", s)
		}
	})
}

func TestFileCopiesMigrateToABucket(t *testing.T) {
	simcluster.WithCopies(t, "fra iad sin", func(t *testing.T, w *simcluster.World) {
		w.StartAll()
		nodes := w.Running()
		w.Add("fra", "allow=fra", "survive=none")
		ok(t, w.Put("eu/*", "fra", "allow=fra", "survive=none"))
		time.Sleep(2 * time.Second)
		alice, bob := w.Dial("alice", 0), w.Dial("bob", 1)
		defer simcluster.CloseAll(alice, bob)
		old, _ := w.SendLabeled(alice, "lobby", "old")
		w.SendLabeled(alice, "eu/a", "resident")

		// Nothing moves while only some nodes have the bucket. The others read it through those.
		w.UseBucket("")
		restartInTurn(w, "fra-1")
		early, _ := w.SendLabeled(alice, "lobby", "early")
		w.SendLabeled(alice, "eu/a", "undeclared")
		w.ExpectFile(bob, "lobby", early)
		w.ExpectFile(alice, "lobby", old)
		time.Sleep(10 * time.Second)
		w.AwaitHolders("old", nodes...)
		w.AwaitHolders("undeclared", "fra-1")

		w.UseBucket("fra")
		restartInTurn(w, "fra-1")
		w.SendLabeled(alice, "eu/a", "allowed")
		w.AwaitHolders("allowed", "bucket")

		bucket := w.UseBucket("iad")
		restartInTurn(w, nodes...)
		w.SendLabeled(alice, "eu/a", "new")
		w.AwaitHolders("old", "bucket")
		for _, label := range []string{"resident", "undeclared", "allowed", "new"} {
			w.AwaitHolders(label, "fra-1")
		}
		w.ExpectFile(bob, "lobby", old)
		if s := fileStatus(w, "fra-1"); s.InBucket != 2 || s.ToMigrate != 0 || s.KeptOnNodes != 4 {
			t.Errorf("after the migration: got %+v", s)
		}

		issued := beginLabeled(w, alice, "issued")
		bucket.Down.Store(true)
		during, _ := w.SendLabeled(alice, "lobby", "during")
		if status := putLabeled(w, issued, "issued"); status != http.StatusNoContent {
			t.Errorf("a URL from before the outage: got status %d", status)
		}
		w.AwaitHolders("during", nodes...)
		w.ExpectFile(bob, "lobby", during)
		w.ExpectNoFile(bob, "lobby", old.ID, wire.CodeUnavailable, "the bucket")
		expectFileFindings(w, "fra-1", "bucket_unreachable", "files_unreachable")
		bucket.Down.Store(false)
		w.AwaitHolders("during", "bucket")
		expectFileFindings(w, "fra-1")
		time.Sleep(65 * time.Second) // the bucket is measured
		expectFilesCounted(w, "fra-1", 8)
	})
}

// An upload outlives its day while its message is scheduled, or may have waited for the room.
func TestUploadsAwaitTheirMessages(t *testing.T) {
	simcluster.WithCopies(t, "fra iad sin", func(t *testing.T, w *simcluster.World) {
		w.StartAll()
		alice := w.Dial("alice", 0)
		defer simcluster.CloseAll(alice)
		upload := func(room, label string) client.File {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			f, err := alice.Upload(ctx, room, label, "", bytes.NewReader(simcluster.Labeled(label)), nil)
			ok(t, err)
			return f
		}
		simcluster.Say(t, alice, client.Message{Room: "lobby", Content: "hello"})
		upload("lobby", "unsent")
		simcluster.Say(t, alice, client.Later("alice", upload("lobby", "scheduled").Message("lobby"), time.Now().Add(48*time.Hour)))
		w.Net.Cut([]string{w.Host("fra-1")}, []string{w.Host("iad-1"), w.Host("sin-1")})
		upload("lobby", "offline")
		simcluster.CloseAll(alice)
		w.SkipTime(25 * time.Hour)
		time.Sleep(90 * time.Second)
		w.Net.Heal()
		time.Sleep(3 * time.Minute)
		if len(w.HoldersOf("offline")) == 0 {
			t.Error("the upload was deleted as soon as its room was reachable")
		}
		w.AwaitFileCleanup()
		w.AwaitHolders("offline")
		w.AwaitHolders("unsent")
		w.AwaitHolders("scheduled", "fra-1", "iad-1", "sin-1")
		if m := w.MustBackUp(backup.Open(blob.Folder(t.TempDir()), nil)); m.Files.Count != 1 {
			t.Errorf("the backup has %d files, want the scheduled one", m.Files.Count)
		}
	})
}

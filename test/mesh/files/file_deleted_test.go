package files_test

import (
	"context"
	"os"
	"testing"
	"time"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/wire"
)

func expectRefusedFile(w *simcluster.World, c *client.Client, room string, f client.File) {
	w.T.Helper()
	if _, err := c.Publish(w.T.Context(), f.Message(room)); wire.Code(err) != wire.CodeNotFound {
		w.T.Errorf("attaching %q returned %v", f.Name, err)
	}
}

func TestQuoteDoesNotReopenFile(t *testing.T) {
	simcluster.WithCopies(t, "fra", func(t *testing.T, w *simcluster.World) {
		w.StartAll()
		alice, bob := w.Dial("alice", 0), w.Dial("bob", 0)
		defer simcluster.CloseAll(alice, bob)
		pauses := map[string]time.Duration{"before the review": 0, "after it": 10 * time.Second}
		for label, pause := range pauses {
			f, seq := w.SendLabeled(alice, "lobby", label)
			time.Sleep(10 * time.Second)
			simcluster.Say(t, alice, simcluster.Recalling("lobby", seq))
			time.Sleep(pause)
			for _, text := range []string{f.ID, "file_id=" + f.ID} {
				simcluster.Say(t, bob, client.Message{Room: "lobby", Content: text})
				w.ExpectNoFile(bob, "lobby", f.ID, wire.CodeNotFound, "has no file")
			}
		}
		restartInTurn(w, "fra-1")
		w.AwaitFileCleanup()
		for label := range pauses {
			w.AwaitHolders(label)
		}
	})
}

func TestQuoteAndRangeDeletion(t *testing.T) {
	simcluster.WithCopies(t, "fra", func(t *testing.T, w *simcluster.World) {
		w.StartAll()
		alice, bob := w.Dial("alice", 0), w.Dial("bob", 0)
		defer simcluster.CloseAll(alice, bob)
		kept, first := w.SendLabeled(alice, "lobby", "quoted in time")
		gone := uploadLabeled(w, alice, "lobby", "quoted too late")
		reply := gone.Message("lobby")
		reply.Detail = &client.Detail{Thread: first}
		deletion := simcluster.Recalling("lobby", first)
		deletion.Detail.Upto = simcluster.Say(t, alice, reply)
		time.Sleep(10 * time.Second)
		simcluster.Say(t, bob, client.Message{Room: "lobby", Content: kept.ID})
		simcluster.Say(t, alice, deletion)
		simcluster.Say(t, bob, client.Message{Room: "lobby", Content: gone.ID})
		w.ExpectNoFile(bob, "lobby", gone.ID, wire.CodeNotFound, "has no file")
		w.ExpectFile(bob, "lobby", kept)
	})
}

// A message is refused if its upload has expired, or has lost its content to a concurrent removal.
func TestRemovedFileIsRefused(t *testing.T) {
	simcluster.WithCopies(t, "fra", func(t *testing.T, w *simcluster.World) {
		w.UseBucket("fra")
		w.StartAll()
		alice := w.Dial("alice", 0)
		late, raced := uploadLabeled(w, alice, "lobby", "late"), uploadLabeled(w, alice, "lobby", "raced")
		ok(t, os.Remove(w.LabeledParts("bucket")["raced"]))
		expectRefusedFile(w, alice, "lobby", raced)
		simcluster.CloseAll(alice)
		w.SkipTime(25 * time.Hour)
		w.AwaitHolders("late")
		restartInTurn(w, "fra-1")
		alice = w.DialWith(func(c *client.Config) {
			c.Token = func(context.Context) (string, error) {
				return edge.Mint(w.Key, edge.Claims{User: "alice", Expires: time.Now().Add(26 * time.Hour)})
			}
		}, w.Key, "alice", 0)
		defer simcluster.CloseAll(alice)
		expectRefusedFile(w, alice, "lobby", late)
		w.SendLabeled(alice, "lobby", "late")
		w.ExpectFile(alice, "lobby", late)
	})
}

func TestOfflineSiteKeepsNoDeletedFileOpen(t *testing.T) {
	simcluster.WithCopies(t, "fra", func(t *testing.T, w *simcluster.World) {
		box := w.StartPlant(1)[0]
		alice, bob := w.Dial("alice", w.PeerIndex(box)), w.Dial("bob", 0)
		defer simcluster.CloseAll(alice, bob)
		kept, _ := w.SendLabeled(alice, "plant/line", "kept")
		local, first := w.SendLabeled(alice, "plant/line", "local")
		remote, second := w.SendLabeled(alice, "office", "remote")
		time.Sleep(20 * time.Second)
		simcluster.Say(t, alice, simcluster.Recalling("plant/line", first))
		time.Sleep(10 * time.Second)
		simcluster.Say(t, alice, simcluster.Recalling("office", second))
		w.CutSite("plant")
		for range 2 { // before and after the cut is noticed
			w.ExpectNoFile(bob, "office", remote.ID, wire.CodeNotFound, "has no file")
			w.ExpectNoFile(bob, "plant/line", local.ID, wire.CodeNotFound, "has no file")
			w.ExpectFile(bob, "plant/line", kept)
			time.Sleep(time.Minute)
		}
	})
}

// The files of a lost group stay, whether their room is missing or has started again.
func TestDirectoryRecoveryKeepsFilesOfLostGroup(t *testing.T) {
	simcluster.WithCopies(t, "fra iad sin", func(t *testing.T, w *simcluster.World) {
		w.UseBucket("fra")
		w.BeginLoss()
		w.MustChange(directory.Change{AddGroups: []directory.Group{{ID: 4, Region: "iad", Voters: []string{"iad-1"}}}})
		alice := w.Dial("alice", 0)
		for _, name := range []string{"missing", "restarted"} {
			w.MustChange(directory.Change{PutException: directory.Exception{App: "demo", Room: name, Group: 4}})
			w.SendLabeled(alice, name, name)
		}
		_, seq := w.SendLabeled(alice, "~fra/intact", "deleted")
		simcluster.CloseAll(alice)
		time.Sleep(10 * time.Second)
		w.RecoverFromSin(false, "fra-1", "iad-1")
		alice = w.Dial("alice", 0)
		defer simcluster.CloseAll(alice)
		w.ExpectNextSeq(alice, "restarted", 1)
		simcluster.Say(t, alice, simcluster.Recalling("~fra/intact", seq))
		w.AwaitFileCleanup()
		w.AwaitHolders("deleted")
		w.AwaitHolders("missing", "bucket")
		w.AwaitHolders("restarted", "bucket")
	})
}

func TestFileUploadedDuringAClockJumpIsDeleted(t *testing.T) {
	simcluster.WithCopies(t, "fra", func(t *testing.T, w *simcluster.World) {
		w.StartAll()
		alice := w.Dial("alice", 0)
		defer simcluster.CloseAll(alice)
		w.SetClock("fra-1", 9*24*time.Hour)
		deleted, seq := w.SendLabeled(alice, "lobby", "deleted")
		kept, _ := w.SendLabeled(alice, "lobby", "kept")
		unsent := uploadLabeled(w, alice, "lobby", "unsent")
		w.SetClock("fra-1", 0)
		simcluster.Say(t, alice, simcluster.Recalling("lobby", seq))
		time.Sleep(70 * time.Second)
		w.ExpectNoFile(alice, "lobby", deleted.ID, wire.CodeNotFound, "has no file")
		w.AwaitFileCleanup()
		w.AwaitHolders("deleted")
		w.ExpectFile(alice, "lobby", kept)
		simcluster.Say(t, alice, unsent.Message("lobby"))
		w.ExpectFile(alice, "lobby", unsent)
	})
}

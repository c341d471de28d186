package mesh_test

import (
	"context"
	"os"
	"testing"
	"time"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/wire"
)

func (w *world) expectRefusedFile(c *client.Client, room string, f client.File) {
	w.t.Helper()
	if _, err := c.Publish(w.t.Context(), f.Message(room)); wire.Code(err) != wire.CodeNotFound {
		w.t.Errorf("attaching %q returned %v", f.Name, err)
	}
}

func TestQuoteDoesNotReopenFile(t *testing.T) {
	withCopies(t, "fra", func(t *testing.T, w *world) {
		w.startAll()
		alice, bob := w.dial("alice", 0), w.dial("bob", 0)
		defer closeAll(alice, bob)
		pauses := map[string]time.Duration{"before the review": 0, "after it": 10 * time.Second}
		for label, pause := range pauses {
			f, seq := w.sendLabeled(alice, "lobby", label)
			time.Sleep(10 * time.Second)
			say(t, alice, recalling("lobby", seq))
			time.Sleep(pause)
			for _, text := range []string{f.ID, "file_id=" + f.ID} {
				say(t, bob, client.Message{Room: "lobby", Content: text})
				w.expectNoFile(bob, "lobby", f.ID, wire.CodeNotFound, "has no file")
			}
		}
		w.restartInTurn("fra-1")
		w.awaitFileCleanup()
		for label := range pauses {
			w.awaitHolders(label)
		}
	})
}

func TestQuoteAndRangeDeletion(t *testing.T) {
	withCopies(t, "fra", func(t *testing.T, w *world) {
		w.startAll()
		alice, bob := w.dial("alice", 0), w.dial("bob", 0)
		defer closeAll(alice, bob)
		kept, first := w.sendLabeled(alice, "lobby", "quoted in time")
		gone := w.uploadLabeled(alice, "lobby", "quoted too late")
		reply := gone.Message("lobby")
		reply.Detail = &client.Detail{Thread: first}
		deletion := recalling("lobby", first)
		deletion.Detail.Upto = say(t, alice, reply)
		time.Sleep(10 * time.Second)
		say(t, bob, client.Message{Room: "lobby", Content: kept.ID})
		say(t, alice, deletion)
		say(t, bob, client.Message{Room: "lobby", Content: gone.ID})
		w.expectNoFile(bob, "lobby", gone.ID, wire.CodeNotFound, "has no file")
		w.expectFile(bob, "lobby", kept)
	})
}

// A message is refused if its upload has expired, or has lost its content to a concurrent removal.
func TestRemovedFileIsRefused(t *testing.T) {
	withCopies(t, "fra", func(t *testing.T, w *world) {
		w.useBucket("fra")
		w.startAll()
		alice := w.dial("alice", 0)
		late, raced := w.uploadLabeled(alice, "lobby", "late"), w.uploadLabeled(alice, "lobby", "raced")
		ok(t, os.Remove(w.labeledParts("bucket")["raced"]))
		w.expectRefusedFile(alice, "lobby", raced)
		closeAll(alice)
		w.skip(25 * time.Hour)
		w.awaitHolders("late")
		w.restartInTurn("fra-1")
		alice = w.dialWith(func(c *client.Config) {
			c.Token = func(context.Context) (string, error) {
				return edge.Mint(w.key, edge.Claims{User: "alice", Expires: time.Now().Add(26 * time.Hour)})
			}
		}, w.key, "alice", 0)
		defer closeAll(alice)
		w.expectRefusedFile(alice, "lobby", late)
		w.sendLabeled(alice, "lobby", "late")
		w.expectFile(alice, "lobby", late)
	})
}

func TestOfflineSiteKeepsNoDeletedFileOpen(t *testing.T) {
	withCopies(t, "fra", func(t *testing.T, w *world) {
		box := w.startPlant(1)[0]
		alice, bob := w.dial("alice", w.peerIndex(box)), w.dial("bob", 0)
		defer closeAll(alice, bob)
		kept, _ := w.sendLabeled(alice, "plant/line", "kept")
		local, first := w.sendLabeled(alice, "plant/line", "local")
		remote, second := w.sendLabeled(alice, "office", "remote")
		time.Sleep(20 * time.Second)
		say(t, alice, recalling("plant/line", first))
		time.Sleep(10 * time.Second)
		say(t, alice, recalling("office", second))
		w.cutSite("plant")
		for range 2 { // before and after the cut is noticed
			w.expectNoFile(bob, "office", remote.ID, wire.CodeNotFound, "has no file")
			w.expectNoFile(bob, "plant/line", local.ID, wire.CodeNotFound, "has no file")
			w.expectFile(bob, "plant/line", kept)
			time.Sleep(time.Minute)
		}
	})
}

// The files of a lost group stay, whether their room is missing or has started again.
func TestDirectoryRecoveryKeepsFilesOfLostGroup(t *testing.T) {
	withCopies(t, "fra iad sin", func(t *testing.T, w *world) {
		w.useBucket("fra")
		w.beginLoss()
		w.mustChange(directory.Change{AddGroups: []directory.Group{{ID: 4, Region: "iad", Voters: []string{"iad-1"}}}})
		alice := w.dial("alice", 0)
		for _, name := range []string{"missing", "restarted"} {
			w.mustChange(directory.Change{PutException: directory.Exception{App: "demo", Room: name, Group: 4}})
			w.sendLabeled(alice, name, name)
		}
		_, seq := w.sendLabeled(alice, "~fra/intact", "deleted")
		closeAll(alice)
		time.Sleep(10 * time.Second)
		w.recoverFromSin(false, "fra-1", "iad-1")
		alice = w.dial("alice", 0)
		defer closeAll(alice)
		w.expectNextSeq(alice, "restarted", 1)
		say(t, alice, recalling("~fra/intact", seq))
		w.awaitFileCleanup()
		w.awaitHolders("deleted")
		w.awaitHolders("missing", "bucket")
		w.awaitHolders("restarted", "bucket")
	})
}

package mesh_test

import (
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// The uploader deletes another message before the first review, in a room that had no files.
func TestQuoteKeepsUnsentUpload(t *testing.T) {
	withCopies(t, "fra", func(t *testing.T, w *world) {
		w.startAll()
		alice, bob := w.dial("alice", 0), w.dial("bob", 0)
		defer closeAll(alice, bob)
		say(t, alice, client.Message{Room: "lobby", Content: "hello"})
		time.Sleep(10 * time.Second)
		f := w.uploadLabeled(alice, "lobby", "unsent")
		say(t, alice, recalling("lobby", say(t, alice, client.Message{Room: "lobby", Content: "see yuo"})))
		say(t, bob, client.Message{Room: "lobby", Content: f.ID})
		time.Sleep(10 * time.Second)
		w.restartInTurn("fra-1")
		w.awaitFileCleanup()
		w.expectFile(bob, "lobby", f)
	})
}

// After the restart, no node can tell whether the deleted message had the file.
func TestQuoteOfUntracedUploadIsRefused(t *testing.T) {
	withCopies(t, "fra", func(t *testing.T, w *world) {
		w.startAll()
		alice, bob, backend := w.dial("alice", 0), w.dial("bob", 0), w.asServer()
		defer closeAll(alice, bob, backend)
		f := w.uploadLabeled(alice, "lobby", "unsent")
		say(t, alice, recalling("lobby", say(t, alice, client.Message{Room: "lobby", Content: "see yuo"})))
		w.restartInTurn("fra-1")
		field := `{"file_id": "` + f.ID + `"}`
		for _, text := range []string{f.ID, "what is " + field, `{"text":` + strconv.Quote(field) + `}`} {
			say(t, bob, client.Message{Room: "lobby", Content: text})
		}
		for _, sender := range []*client.Client{bob, backend} {
			for _, m := range []client.Message{{Room: "lobby", Content: field}, {Room: "lobby", Content: "look", Detail: &client.Detail{Metadata: []byte(field)}}} {
				if _, err := sender.Publish(t.Context(), m); wire.Code(err) != wire.CodeNotFound || !strings.Contains(err.Error(), "upload it again") {
					t.Errorf("sending %q returned %v", m.Content, err)
				}
			}
		}
		w.expectNoFile(bob, "lobby", f.ID, wire.CodeNotFound, "has no file")
		w.uploadLabeled(alice, "lobby", "unsent")
		say(t, backend, client.Message{Room: "lobby", Content: field})
		w.expectFile(bob, "lobby", f)

		gone, seq := w.sendLabeled(alice, "lobby", "gone")
		say(t, alice, recalling("lobby", seq))
		say(t, bob, client.Message{Room: "lobby", Content: `{"file_id": "` + gone.ID + `"}`})
		w.expectNoFile(bob, "lobby", gone.ID, wire.CodeNotFound, "has no file")
	})
}

func TestQuoteDoesNotReopenExpiredFile(t *testing.T) {
	withCopies(t, "fra", func(t *testing.T, w *world) {
		bucket := w.useBucket("fra")
		w.startAll()
		alice, bob := w.dial("alice", 0), w.dial("bob", 0)
		defer closeAll(alice, bob)
		_, err := alice.Create(t.Context(), "team", client.AccessGroup)
		ok(t, err)
		say(t, alice, invitation("team", "bob"))
		say(t, bob, client.Message{Room: "team", Kind: client.KindJoin})
		say(t, alice, client.Message{Room: "team", Kind: client.KindSet, Content: "1", Detail: &client.Detail{Key: room.SettingMessages}})
		kept, _ := w.sendLabeled(alice, "team", "quoted in time")
		gone, _ := w.sendLabeled(alice, "team", "quoted too late")
		time.Sleep(10 * time.Second)
		bucket.down.Store(true) // delays the review
		say(t, bob, client.Message{Room: "team", Content: kept.ID})
		time.Sleep(11 * time.Minute)
		say(t, bob, client.Message{Room: "team", Content: gone.ID})
		bucket.down.Store(false)
		time.Sleep(10 * time.Second)
		w.expectNoFile(bob, "team", gone.ID, wire.CodeNotFound, "has no file")
		w.expectFile(bob, "team", kept)
	})
}

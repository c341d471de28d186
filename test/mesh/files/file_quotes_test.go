package files_test

import (
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// The uploader deletes another message before the first review, in a room that had no files.
func TestQuoteKeepsUnsentUpload(t *testing.T) {
	simcluster.WithCopies(t, "fra", func(t *testing.T, w *simcluster.World) {
		w.StartAll()
		alice, bob := w.Dial("alice", 0), w.Dial("bob", 0)
		defer simcluster.CloseAll(alice, bob)
		simcluster.Say(t, alice, client.Message{Room: "lobby", Content: "hello"})
		time.Sleep(10 * time.Second)
		f := uploadLabeled(w, alice, "lobby", "unsent")
		simcluster.Say(t, alice, simcluster.Recalling("lobby", simcluster.Say(t, alice, client.Message{Room: "lobby", Content: "see yuo"})))
		simcluster.Say(t, bob, client.Message{Room: "lobby", Content: f.ID})
		time.Sleep(10 * time.Second)
		restartInTurn(w, "fra-1")
		w.AwaitFileCleanup()
		w.ExpectFile(bob, "lobby", f)
	})
}

// After the restart, no node can tell whether the deleted message had the file.
func TestQuoteOfUntracedUploadIsRefused(t *testing.T) {
	simcluster.WithCopies(t, "fra", func(t *testing.T, w *simcluster.World) {
		w.StartAll()
		alice, bob, backend := w.Dial("alice", 0), w.Dial("bob", 0), w.AsServer()
		defer simcluster.CloseAll(alice, bob, backend)
		f := uploadLabeled(w, alice, "lobby", "unsent")
		simcluster.Say(t, alice, simcluster.Recalling("lobby", simcluster.Say(t, alice, client.Message{Room: "lobby", Content: "see yuo"})))
		restartInTurn(w, "fra-1")
		field := `{"file_id": "` + f.ID + `"}`
		for _, text := range []string{f.ID, "what is " + field, `{"text":` + strconv.Quote(field) + `}`} {
			simcluster.Say(t, bob, client.Message{Room: "lobby", Content: text})
		}
		for _, sender := range []*client.Client{bob, backend} {
			for _, m := range []client.Message{{Room: "lobby", Content: field}, {Room: "lobby", Content: "look", Detail: &client.Detail{Metadata: []byte(field)}}} {
				if _, err := sender.Publish(t.Context(), m); wire.Code(err) != wire.CodeNotFound || !strings.Contains(err.Error(), "upload it again") {
					t.Errorf("sending %q returned %v", m.Content, err)
				}
			}
		}
		w.ExpectNoFile(bob, "lobby", f.ID, wire.CodeNotFound, "has no file")
		uploadLabeled(w, alice, "lobby", "unsent")
		simcluster.Say(t, backend, client.Message{Room: "lobby", Content: field})
		w.ExpectFile(bob, "lobby", f)

		gone, seq := w.SendLabeled(alice, "lobby", "gone")
		simcluster.Say(t, alice, simcluster.Recalling("lobby", seq))
		simcluster.Say(t, bob, client.Message{Room: "lobby", Content: `{"file_id": "` + gone.ID + `"}`})
		w.ExpectNoFile(bob, "lobby", gone.ID, wire.CodeNotFound, "has no file")
	})
}

func TestQuoteDoesNotReopenExpiredFile(t *testing.T) {
	simcluster.WithCopies(t, "fra", func(t *testing.T, w *simcluster.World) {
		bucket := w.UseBucket("fra")
		w.StartAll()
		alice, bob := w.Dial("alice", 0), w.Dial("bob", 0)
		defer simcluster.CloseAll(alice, bob)
		_, err := alice.Create(t.Context(), "team", client.AccessGroup)
		ok(t, err)
		simcluster.Say(t, alice, simcluster.Invitation("team", "bob"))
		simcluster.Say(t, bob, client.Message{Room: "team", Kind: client.KindJoin})
		simcluster.Say(t, alice, client.Message{Room: "team", Kind: client.KindSet, Content: "1", Detail: &client.Detail{Key: room.SettingMessages}})
		kept, _ := w.SendLabeled(alice, "team", "quoted in time")
		gone, _ := w.SendLabeled(alice, "team", "quoted too late")
		time.Sleep(10 * time.Second)
		bucket.Down.Store(true) // delays the review
		simcluster.Say(t, bob, client.Message{Room: "team", Content: kept.ID})
		time.Sleep(11 * time.Minute)
		simcluster.Say(t, bob, client.Message{Room: "team", Content: gone.ID})
		bucket.Down.Store(false)
		time.Sleep(10 * time.Second)
		w.ExpectNoFile(bob, "team", gone.ID, wire.CodeNotFound, "has no file")
		w.ExpectFile(bob, "team", kept)
	})
}

package files_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/relay"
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

// After the restart, only their tags tell which of the deleted messages had a file. The bucket's outage
// keeps the stores from noticing that earlier.
func TestDeletedMessageRemembersItsFiles(t *testing.T) {
	simcluster.WithCopies(t, "fra", func(t *testing.T, w *simcluster.World) {
		bucket := w.UseBucket("fra")
		w.StartAll()
		alice, bob := w.Dial("alice", 0), w.Dial("bob", 0)
		defer simcluster.CloseAll(alice, bob)
		unsent, gone, quoted := uploadLabeled(w, alice, "lobby", "unsent"), uploadLabeled(w, alice, "lobby", "gone"), uploadLabeled(w, alice, "lobby", "quoted")
		bucket.Down.Store(true)
		for _, text := range []string{"see yuo", gone.ID, quoted.ID} {
			simcluster.Say(t, alice, simcluster.Recalling("lobby", simcluster.Say(t, alice, client.Message{Room: "lobby", Content: text})))
		}
		simcluster.Say(t, bob, client.Message{Room: "lobby", Content: quoted.ID})
		restartInTurn(w, "fra-1")
		bucket.Down.Store(false)
		time.Sleep(10 * time.Second)
		simcluster.Say(t, bob, client.Message{Room: "lobby", Content: `{"file_id": "` + unsent.ID + `"}`})
		w.ExpectFile(bob, "lobby", unsent)
		w.ExpectNoFile(bob, "lobby", gone.ID, wire.CodeNotFound, "has no file")
		w.ExpectNoFile(bob, "lobby", quoted.ID, wire.CodeNotFound, "has no file")
	})
}

// Only one of the rooms with the file is the sender's, and the search may not reach it.
func TestFileInManyRoomsOpensOrIsRefused(t *testing.T) {
	simcluster.WithCopies(t, "fra", func(t *testing.T, w *simcluster.World) {
		w.StartAll()
		backend := w.AsServer()
		defer backend.Close()
		f, _ := w.SendLabeled(backend, "lobby", "handbook")
		attach := func(room, user string) error {
			_, err := backend.Publish(t.Context(), client.Message{Room: room, ActAs: user, Detail: &client.Detail{Attachments: []client.File{f}}})
			return err
		}
		for i := range 300 {
			name := fmt.Sprint("desk", i)
			simcluster.Say(t, backend, client.Message{Room: name, Kind: client.KindCreate, Access: client.AccessGroup, ActAs: fmt.Sprint("user", i)})
			ok(t, attach(name, ""))
		}
		simcluster.Say(t, backend, simcluster.Recalling("lobby", 1))
		refused := 0
		for i := 0; i < 300; i += 10 {
			user := fmt.Sprint("user", i)
			if err := attach(room.DirectID(user, "odo"), user); wire.Code(err) == wire.CodeTooMany {
				refused++
			} else {
				ok(t, err)
				w.ExpectFile(backend, room.DirectID(user, "odo"), f)
			}
		}
		t.Logf("%d of 30 sends were refused", refused)
	})
}

func TestQuoteDoesNotReopenExpiredFile(t *testing.T) {
	t.Run("traced", func(t *testing.T) { quoteExpiredFile(t, true) })
	t.Run("untraced", func(t *testing.T) { quoteExpiredFile(t, false) })
}

// Unless traced, neither the store nor the index has seen the messages with the files.
func quoteExpiredFile(t *testing.T, traced bool) {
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
		kept, gone := uploadLabeled(w, alice, "team", "quoted in time"), uploadLabeled(w, alice, "team", "quoted too late")
		bucket.Down.Store(!traced)
		for _, f := range []client.File{kept, gone} {
			m := client.Message{Room: "team", Content: f.ID}
			if traced {
				m = client.Message{Room: "team", Detail: &client.Detail{Attachments: []client.File{f}}}
			}
			simcluster.Say(t, alice, m)
		}
		time.Sleep(10 * time.Second)
		bucket.Down.Store(true) // delays the review
		simcluster.Say(t, bob, client.Message{Room: "team", Content: kept.ID})
		time.Sleep(11 * time.Minute)
		if !traced {
			restartInTurn(w, "fra-1")
			time.Sleep(time.Minute)
		}
		simcluster.Say(t, bob, client.Message{Room: "team", Content: gone.ID})
		bucket.Down.Store(false)
		time.Sleep(10 * time.Second)
		w.ExpectNoFile(bob, "team", gone.ID, wire.CodeNotFound, "has no file")
		w.ExpectFile(bob, "team", kept)
	})
}

func TestExpiryDoesNotHideDeletionFromQuote(t *testing.T) {
	t.Run("near", func(t *testing.T) { quoteDeletedFile(t, 0) })
	t.Run("too far for a download", func(t *testing.T) { quoteDeletedFile(t, 7*wire.PageEvents) })
}

// The messages are deleted, quoted and then expire, all before the store reviews their files. Some other
// events come between the messages and their deletion.
func quoteDeletedFile(t *testing.T, between int) {
	simcluster.WithCopies(t, "fra", func(t *testing.T, w *simcluster.World) {
		bucket := w.UseBucket("fra")
		w.StartAll()
		alice, bob := w.Dial("alice", 0), w.Dial("bob", 0)
		defer simcluster.CloseAll(alice, bob)
		_, err := alice.Create(t.Context(), "team", client.AccessGroup)
		ok(t, err)
		simcluster.Say(t, alice, simcluster.Invitation("team", "bob"))
		simcluster.Say(t, bob, client.Message{Room: "team", Kind: client.KindJoin})
		kept, first := w.SendLabeled(alice, "team", "quoted in time")
		gone, second := w.SendLabeled(alice, "team", "quoted too late")
		time.Sleep(10 * time.Second)
		bucket.Down.Store(true) // delays the review
		for range between {
			simcluster.Say(t, bob, client.Message{Room: "team", Content: "chatter"})
		}
		simcluster.Say(t, alice, simcluster.Recalling("team", second))
		simcluster.Say(t, bob, client.Message{Room: "team", Content: kept.ID + " " + gone.ID})
		simcluster.Say(t, alice, simcluster.Recalling("team", first))
		keepOne := &client.Detail{Key: room.SettingMessages}
		simcluster.Say(t, alice, client.Message{Room: "team", Kind: client.KindSet, Content: "1", Detail: keepOne})
		time.Sleep(11 * time.Minute)
		bucket.Down.Store(false)
		if between > 0 {
			reader := w.First().Parts.Registry.As(relay.Peer{App: "demo", User: "bob"})
			_, err := admin.ShowFile.Call(t.Context(), reader, admin.ShowFileArgs{Room: "team", FileID: gone.ID})
			if wire.Code(err) != wire.CodeUnavailable || !wire.AsError(err).Retryable {
				t.Errorf("before the review: got %v, want a retryable error", err)
			}
			time.Sleep(2 * time.Minute)
		}
		for range 2 { // before and after the review
			time.Sleep(10 * time.Second)
			w.ExpectNoFile(bob, "team", gone.ID, wire.CodeNotFound, "has no file")
			w.ExpectFile(bob, "team", kept)
			time.Sleep(time.Minute)
		}
	})
}

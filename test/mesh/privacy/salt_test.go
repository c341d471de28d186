package privacy_test

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/backup"
	"github.com/starling-im/starling/blob"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/seal"
	"github.com/starling-im/starling/wire"
)

// rawEvents returns the first n events of a subscription, with all fields that are on the wire.
func rawEvents(w *simcluster.World, name string, n int) (events []*wire.Event) {
	w.T.Helper()
	token, err := edge.Mint(w.Key, edge.Claims{User: "subscriber", Expires: time.Now().Add(time.Hour)})
	ok(w.T, err)
	conn := w.Raw()
	requests, err := conn.OpenStreamSync(w.T.Context())
	ok(w.T, err)
	hello := wire.AppendMessage(nil, &wire.Frame{Id: 1, Body: &wire.Frame_Hello{Hello: &wire.Hello{Token: token}}})
	_, err = requests.Write(wire.AppendMessage(hello, &wire.Frame{Id: 2, Body: &wire.Frame_Follow{Follow: &wire.Follow{Room: name}}}))
	ok(w.T, err)
	stream, err := conn.AcceptUniStream(w.T.Context())
	ok(w.T, err)
	for frames := wire.NewReader(stream, wire.BulkFrame); len(events) < n; {
		f, err := frames.Frame()
		ok(w.T, err)
		events = append(events, f.GetEvents().GetEvents()...)
	}
	return events
}

// confirmedGuesses returns the seqs of an open room's deleted messages for which a reader can
// confirm a guess of the text. It also checks that readers get no salt and no hash.
func confirmedGuesses(w *simcluster.World, name, guess string) (seqs []uint64) {
	w.T.Helper()
	reader := w.RawAs("reader")
	read := func(folded bool) []*wire.Event {
		return reader.Ask(&wire.Frame{Body: &wire.Frame_History{History: &wire.History{Room: name, Folded: folded, Linearizable: true}}}).GetPage().GetEvents()
	}
	events := read(false)
	for _, e := range slices.Concat(events, read(true), rawEvents(w, name, len(events))) {
		if len(e.Salt) > 0 || len(e.Removed) > 0 && string(e.Removed) != room.Redacted {
			w.T.Errorf("a reader gets %v", e)
		}
	}
	state := room.State{Access: room.Open}
	for _, got := range events {
		e := got.Room()
		if e.Removed != "" {
			e.Removed, e.Content = "", guess
		}
		var err error
		if state, err = state.Next(room.ID{App: "demo", Room: name}, &e); err != nil {
			break
		}
		if len(got.Removed) > 0 {
			seqs = append(seqs, e.Seq)
		}
	}
	return seqs
}

// A message from level 2 stays guessable, and one from level 3 is not. Both keep their acks through
// a deletion, a move, and a restore into a cluster that encrypts them.
func TestDeletedTextCannotBeGuessed(t *testing.T) {
	t.Parallel()
	archive := backup.Open(blob.Folder(t.TempDir()), nil)
	synctest.Test(t, func(t *testing.T) {
		const name, pin = "~fra/hall", "4417"
		w, ctx := simcluster.NewWorld(t, "fra", "iad"), t.Context()
		w.MaxFeatureLevel = 2
		w.StartAll()
		alice, acks := w.Dial("alice", 1), map[string]client.Ack{}
		send := func(id string) uint64 {
			ack, err := alice.Publish(ctx, client.Message{Room: name, ID: id, Content: pin})
			ok(t, err)
			acks[id] = ack
			return ack.Seq
		}
		recall := func(seq uint64) {
			simcluster.Say(t, alice, client.Message{Room: name, Kind: client.KindRecall, Detail: &client.Detail{Target: seq}})
		}
		backUp := func(format int) *backup.Manifest {
			m, err := archive.Create(ctx, simcluster.Operated{TestNode: w.First()}, backup.CreateOptions{})
			ok(t, err)
			if damage, err := archive.Verify(ctx, m, nil); err != nil || len(damage) > 0 || m.Format != format {
				t.Errorf("the backup has format %d, want %d; damage: %v, %v", m.Format, format, damage, err)
			}
			return m
		}
		recall(send("older"))
		backUp(1)
		w.StopAll()
		w.MaxFeatureLevel = 0
		w.StartAll()
		bob := w.Dial("bob", 0)
		w.Followed(bob, name, 2) // later subscribers get the events of the fan-out path
		recall(send("deleted"))
		send("kept")
		simcluster.Say(t, alice, client.Message{Room: room.DirectID("alice", "bob"), Content: "for the inboxes"})
		check := func(when string) {
			if got := confirmedGuesses(w, name, pin); !slices.Equal(got, []uint64{1}) {
				t.Errorf("%s, a reader confirms the text of %v, want only the older message", when, got)
			}
			for id, first := range acks {
				ack, err := alice.Publish(ctx, client.Message{Room: name, ID: id, Content: "4418"})
				if id == "kept" && !errors.Is(err, client.ErrConflict) || id != "kept" && (ack.MsgID != first.MsgID || !ack.Duplicate) {
					t.Errorf("%s, another text with the ID %s gets %+v, %v", when, id, ack, err)
				}
			}
		}
		check("at first")
		_, err := (&simcluster.Story{World: w}).MoveTo(name, "iad")
		ok(t, err)
		check("after a move")
		if first := acks["kept"].Seq; send("kept") != first {
			t.Error("a retry after the move is a new message")
		}
		backUp(2)
		time.Sleep(time.Second)
		m := backUp(2) // it only inherits salted events
		w.ContentKeys = map[string]string{"fra-1": w.Path("fra-1.keys"), "iad-1": w.Path("iad-1.keys")}
		w.Give(seal.NewKey("demo", time.Now()))
		w.Replace()
		time.Sleep(15 * time.Second) // the feature level rises
		if done, err := archive.Restore(ctx, simcluster.Operated{TestNode: w.First()}, m, backup.RestoreOptions{}); err != nil || done.Rooms != m.Rooms {
			t.Fatalf("restored %+v of %d rooms, %v", done, m.Rooms, err)
		}
		check("after a restore")
		_, _ = alice.Close(), bob.Close()
		w.StopAll()
	})
}

// Encryption does not raise a size limit, also for commands that no session has validated.
func TestLimitsApplyBeforeEncryption(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewWorld(t, "fra")
		w.ContentKeys = map[string]string{"fra-1": w.Path("fra-1.keys")}
		w.Give(seal.NewKey("demo", time.Now()))
		w.StartAll()
		for _, x := range []struct {
			kind   room.Kind
			detail *room.Detail
			limit  int
		}{
			{room.Join, nil, room.ContentBytes},
			{room.Set, &room.Detail{Key: "topic"}, room.SettingBytes},
			{room.Describe, &room.Detail{Subject: "alice"}, room.MetadataBytes},
		} {
			for i, want := range []string{wire.CodeTooLarge, ""} {
				c := room.Command{
					ID: room.ID{App: "demo", Room: "yard"}, User: "alice", ClientMsgID: x.kind.String(), Access: room.Open, Rank: room.Owner,
					Kind: x.kind, Detail: x.detail, Content: strings.Repeat("x", x.limit+1-i),
				}
				if _, err := w.First().Parts.Router.SendWait(t.Context(), c); wire.Code(err) != want {
					t.Errorf("%v of %d bytes: %v, want %q", x.kind, len(c.Content), err, want)
				}
			}
		}
		w.StopAll()
	})
}

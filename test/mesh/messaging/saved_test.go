package messaging_test

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/backup"
	"github.com/starling-im/starling/blob"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/grant"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/seal"
	"github.com/starling-im/starling/wire"
)

// sayAndSave sends a message, which the reader saves.
func sayAndSave(t *testing.T, author, reader *client.Client, m client.Message) uint64 {
	t.Helper()
	seq := simcluster.Say(t, author, m)
	expectSaveResult(t, reader, admin.SaveMessage, m.Room, seq, "true")
	return seq
}

// expectSaveResult checks whether a call changes the list, or its error code.
func expectSaveResult(t *testing.T, c *client.Client, op admin.Op[admin.SaveMessageArgs, admin.SaveMessageResult], name string, seq uint64, want string) {
	t.Helper()
	result, err := op.Call(t.Context(), c, admin.SaveMessageArgs{Room: name, Seq: seq})
	got := fmt.Sprint(result.Changed)
	if err != nil {
		got = wire.Code(err)
	}
	if got != want {
		t.Errorf("%s %s %d: got %v, %v; want %s", op.Name, name, seq, result, err, want)
	}
}

// expectSaved checks the texts or states of all pages.
func expectSaved(t *testing.T, c *client.Client, want ...string) {
	t.Helper()
	var got []string
	for args, more := (admin.SavedMessagesArgs{Limit: 2}), true; more; more = args.Cursor != "" {
		page, err := admin.SavedMessages.Call(t.Context(), c, args)
		ok(t, err)
		for _, m := range page.Messages {
			got = append(got, m.State+m.Text)
		}
		args.Cursor = page.Cursor
	}
	if !slices.Equal(got, want) {
		t.Errorf("the saved messages are %q, want %q", got, want)
	}
}

func TestSavedMessagesFollowTheirRooms(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w, server := newRulesWorld(t, nil)
		ann, bob, phone := connect(w, "ann", 0), connect(w, "bob", 0), connect(w, "bob", 0)
		simcluster.CreateGroup(t, server, ann, "team", "bob")
		simcluster.CreateGroup(t, server, ann, "shed", "bob")
		root := sayAndSave(t, ann, bob, client.Message{Room: "team", Content: "root"})
		reply := sayAndSave(t, ann, bob, client.Message{Room: "team", Content: "reply", Detail: &client.Detail{Thread: root}})
		sayAndSave(t, ann, bob, client.Message{Room: "shed", Content: "shed"})
		sayAndSave(t, ann, bob, client.Message{Room: "lobby", Content: "lobby"})
		expectSaveResult(t, bob, admin.SaveMessage, "team", root, "false")
		expectSaved(t, phone, "lobby", "shed", "reply", "root")
		expectSaved(t, ann)

		onlyShed, err := grant.RoomsOf(map[string][]string{"shed": {"read"}})
		ok(t, err)
		answer, err := w.First().Asked(t.Context(), relay.Peer{App: "demo", User: "bob", Rooms: onlyShed}, admin.SavedMessages.Query(admin.SavedMessagesArgs{}))
		if page, _ := admin.SavedMessages.Decode(answer); len(page.Messages) != 1 && wire.Code(err) != wire.CodeForbidden {
			t.Errorf("a token for one room gets %s, %v", answer, err)
		}

		simcluster.Say(t, ann, client.Message{Room: "team", Kind: client.KindEdit, Content: "edited", Detail: &client.Detail{Target: root}})
		simcluster.Say(t, ann, simcluster.Recalling("team", reply))
		simcluster.Say(t, server, client.Message{Room: "shed", Kind: client.KindDelete})
		first, err := bob.Said(t.Context(), "lobby", 1)
		ok(t, err)
		simcluster.Say(t, bob, client.Hiding("bob", 1, first))
		expectSaved(t, phone, "gone", "gone", "gone", "edited")
		for seq, code := range map[uint64]string{0: wire.CodeBadRequest, 1: wire.CodeNotFound, reply: wire.CodeNotFound, 99: wire.CodeNotFound} {
			expectSaveResult(t, bob, admin.SaveMessage, "team", seq, code)
		}

		simcluster.Say(t, ann, client.Message{Room: "team", Kind: client.KindKick, Detail: &client.Detail{Subject: "bob"}})
		expectSaveResult(t, bob, admin.SaveMessage, "team", root, wire.CodeNotFound)
		expectSaveResult(t, bob, admin.UnsaveMessage, "team", reply, "true")
		expectSaveResult(t, bob, admin.UnsaveMessage, "team", reply, "false")
		expectSaved(t, phone, "gone", "gone", "gone")

		// As after a recovery with loss, these refer to an earlier message with the same seq.
		for i := range 1000 {
			_, err := w.First().Parts.Router.SendWait(t.Context(), room.PutRecord("demo", "ann", room.RecordSaved, fmt.Sprint(i), `{"v":1,"room":"lobby","seq":1,"ts_ms":1}`))
			ok(t, err)
		}
		expectSaveResult(t, ann, admin.SaveMessage, "team", root, wire.CodeTooMany)
		if page, err := admin.SavedMessages.Call(t.Context(), ann, admin.SavedMessagesArgs{}); err != nil || page.Messages[0].State != admin.SavedGone {
			t.Errorf("a reused seq gives %+v, %v", page, err)
		}
	})
}

func TestSavedMessagesAfterRestoreAndErasure(t *testing.T) {
	t.Parallel()
	archive := backup.Open(blob.Folder(t.TempDir()), nil)
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewWorld(t, "iad")
		w.Survive, w.ContentKeys = geo.SurviveNone, map[string]string{"iad-1": w.Path("iad-1.keys")}
		w.Give(seal.NewKey("demo", time.Now()))
		w.Start("iad-1")
		t.Cleanup(w.StopAll)
		time.Sleep(10 * time.Second)
		ann, bob := connect(w, "ann", 0), connect(w, "bob", 0)
		sayAndSave(t, ann, bob, client.Message{Room: "lobby", Content: "hello"})
		manifest, err := archive.Create(t.Context(), simcluster.Operated{TestNode: w.First()}, backup.CreateOptions{})
		ok(t, err)
		w.Replace()
		time.Sleep(10 * time.Second)
		_, err = archive.Restore(t.Context(), simcluster.Operated{TestNode: w.First()}, manifest, backup.RestoreOptions{})
		ok(t, err)
		expectSaved(t, bob, "hello")
		simcluster.EraseUser(t, simcluster.Operating{World: w}, "ann")
		expectSaved(t, bob, "gone")
		simcluster.EraseUser(t, simcluster.Operating{World: w}, "bob")
		expectSaved(t, bob)
	})
}

func TestSavedMessagesAfterAMoveAndACut(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewWorld(t, "fra", "fra", "fra", "sin")
		w.Survive = geo.SurviveNode
		for _, p := range w.Peers {
			w.Start(p.ID)
		}
		t.Cleanup(w.StopAll)
		time.Sleep(10 * time.Second)
		user := connect(w, w.KeptIn("fra"), 0)
		sayAndSave(t, user, user, client.Message{Room: "~fra/near", Content: "near"})
		sayAndSave(t, user, user, client.Message{Room: "~fra/far", Content: "far"})
		w.MoveDemoRoom("~fra/far", "sin")
		expectSaved(t, user, "far", "near")
		w.Net.Cut([]string{w.Host("sin-1")}, []string{w.Host("fra-1"), w.Host("fra-2"), w.Host("fra-3")})
		expectSaved(t, user, "unavailable", "near")
		w.Net.Heal()
		time.Sleep(time.Minute)
		expectSaved(t, user, "far", "near")
	})
}

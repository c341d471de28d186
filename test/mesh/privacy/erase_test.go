package privacy_test

import (
	"context"
	"crypto/sha256"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/backup"
	"github.com/starling-im/starling/blob"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/feature/retention/erase"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/wire"
)

// An erased user's messages are removed from all rooms, other users' inboxes and all disks,
// including that of a node that is down and returns. Other users' messages stay.
func TestNothingIsLeftOfUser(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewWorld(t, "fra", "iad", "sin")
		w.Sync = true
		for _, p := range w.Peers {
			w.Start(p.ID)
		}
		alice, bob := w.Dial("alice", 0, 1), w.Dial("bob", 1, 0)
		const secret, open = "dGhlIHNlY3JldCBvZiBib2I", "aGVsbG8gZXZlcnlib2R5"
		rooms := []string{"~fra/lobby", "~sin/lobby", client.DirectRoom("alice", "bob")}
		for k := range 150 {
			for _, r := range rooms {
				simcluster.Say(t, alice, client.Message{Room: r, Content: fmt.Sprint(open, k)})
				n := simcluster.Say(t, bob, client.Message{Room: r, Content: fmt.Sprint(secret, k)})
				if k%10 == 0 {
					simcluster.Say(t, bob, client.Message{Room: r, Kind: client.KindEdit, Content: fmt.Sprint(secret, "again", k), Detail: &client.Detail{Target: n}})
					simcluster.Say(t, bob, client.Message{Room: r, Kind: client.KindReact, Detail: &client.Detail{Target: n - 1, Key: secret}})
				}
			}
		}
		_, err := bob.Create(t.Context(), "~iad/team", client.AccessGroup)
		ok(t, err)
		for _, r := range []string{"~iad/team", rooms[2]} {
			simcluster.Say(t, bob, client.Message{Room: r, Kind: client.KindSet, Content: secret, Detail: &client.Detail{Key: "title"}})
		}
		simcluster.Say(t, bob, client.Message{Room: "~iad/team", Kind: client.KindInvite, Detail: &client.Detail{Subject: "carol"}})
		simcluster.Say(t, bob, client.Later("bob", client.Message{Room: rooms[0], Content: secret}, time.Now().Add(24*time.Hour)))
		// Bob's text is erased from reports, regardless of who filed them or of their state.
		_, err = bob.Query(t.Context(), "reports.add", rooms[0], "1", "spam", secret)
		ok(t, err)
		_, err = alice.Query(t.Context(), "reports.add", rooms[0], "2", "spam", "")
		ok(t, err)
		_, err = w.First().Asked(t.Context(), relay.Peer{App: "demo", User: "carol", ActAs: true}, &wire.Query{What: "reports.close", Args: []string{"3", "done"}})
		ok(t, err)
		_ = bob.Close()
		time.Sleep(5 * time.Second)
		if where := w.Found(secret); len(where) < 3 || !strings.Contains(simcluster.Conversations(t, alice, "alice"), secret) {
			t.Errorf("it is only found in %q", where)
		}
		w.Kill("sin-1", 100)
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
		defer cancel()
		report, err := erase.User(ctx, simcluster.Operating{World: w}, "demo", "bob")
		if err != nil || report.Ranges < 4 || len(report.Waiting) == 0 || report.Waiting[0].Node != "sin-1" || len(report.Held) > 0 {
			t.Errorf("%+v, %v", report, err)
		}
		w.Start("sin-1")
		time.Sleep(time.Minute)
		if where := w.Found(secret); len(where) > 0 {
			t.Errorf("it is still in %q", where)
		}
		if len(w.Found(open)) < 3 || !strings.Contains(simcluster.Conversations(t, alice, "alice"), open) && !strings.Contains(simcluster.Conversations(t, alice, "alice"), `""`) {
			t.Errorf("what alice said is gone too: %s", simcluster.Conversations(t, alice, "alice"))
		}
		_ = alice.Close()
		w.StopAll()
	})
}

// Restoring a backup from before an erasure brings back neither the user's messages (in rooms or
// others' inboxes), nor their memberships, nor a deleted room. All else is restored.
func TestErasedIsNotRestored(t *testing.T) {
	t.Parallel()
	archive := blob.Folder(t.TempDir())
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewWorld(t, "iad")
		w.Survive, w.Sync = geo.SurviveNone, true
		w.Start("iad-1")
		alice, bob := w.Dial("alice", 0), w.Dial("bob", 0)
		const secret = "dGhlIHNlY3JldCBvZiBib2I"
		dm := client.DirectRoom("alice", "bob")
		for _, r := range []string{"lobby", dm} {
			simcluster.Say(t, alice, client.Message{Room: r, Content: "hello"})
			n := simcluster.Say(t, bob, client.Message{Room: r, Content: secret})
			simcluster.Say(t, bob, client.Message{Room: r, Kind: client.KindEdit, Content: secret + " again", Detail: &client.Detail{Target: n}})
			simcluster.Say(t, bob, client.Message{Room: r, Kind: client.KindReact, Detail: &client.Detail{Target: 1, Key: secret}})
		}
		_, err := alice.Create(t.Context(), "over", client.AccessGroup)
		ok(t, err)
		simcluster.Say(t, alice, client.Message{Room: "over", Content: secret})
		_, err = bob.Create(t.Context(), "team", client.AccessMembers)
		ok(t, err)
		simcluster.Say(t, alice, client.Message{Room: "team", Kind: client.KindJoin})
		simcluster.Say(t, bob, client.Message{Room: "team", Kind: client.KindSet, Content: secret, Detail: &client.Detail{Key: "title"}})
		_ = bob.Close()
		time.Sleep(time.Minute)
		a := backup.Open(archive, nil)
		before, err := a.Create(t.Context(), simcluster.Operated{TestNode: w.First()}, backup.CreateOptions{})
		ok(t, err)
		simcluster.Say(t, alice, client.Message{Room: "over", Kind: client.KindDelete})
		time.Sleep(15 * time.Minute)
		_, err = erase.User(t.Context(), simcluster.Operating{World: w}, "demo", "bob")
		ok(t, err)
		_, err = a.Create(t.Context(), simcluster.Operated{TestNode: w.First()}, backup.CreateOptions{})
		ok(t, err)
		w.Replace()
		time.Sleep(10 * time.Second) // the mesh bootstraps again
		done, err := a.Restore(t.Context(), simcluster.Operated{TestNode: w.First()}, before, backup.RestoreOptions{})
		if err != nil || done.Rooms != 4 || done.Failures > 0 {
			t.Errorf("restored is %+v, %v", done, err)
		}
		if where := w.Found(secret); len(where) > 0 || strings.Contains(simcluster.Conversations(t, alice, "alice"), secret) {
			t.Errorf("it is back in %q", where)
		}
		time.Sleep(15 * time.Second) // each room gets an event that deletes bob's message
		if ack := w.Say(alice, "lobby", "after", 1); ack.Seq != 6 || len(w.Events(alice, dm)) != 6 {
			t.Errorf("the next message is acked as %+v", ack)
		}
		if is := people(t, alice, "team"); is != "1: alice owner" {
			t.Errorf("in a room that bob owned are %s", is)
		}
		_ = alice.Close()
		w.StopAll()
	})
}

// No key of a deleted app remains on any disk, and another app keeps all its data.
func TestNothingIsLeftOfApp(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewWorld(t, "fra", "iad", "sin")
		w.Sync = true
		w.Other = edge.Key{ID: "other", App: "other", Secret: []byte("the key of the other app, long enough")}
		for _, p := range w.Peers {
			w.Start(p.ID)
		}
		alice, mia := w.Dial("alice", 0, 1), w.DialOf(w.Other, "mia", 1, 0)
		const room, other = "cm9vbSBvZiB0aGUgYXBw", "cm9vbSBvZiBhbm90aGVy"
		for k := range 100 {
			simcluster.Say(t, alice, client.Message{Room: room, Content: fmt.Sprint("hello ", room, k)})
			simcluster.Say(t, alice, client.Message{Room: client.DirectRoom("alice", room), Content: "hello"})
			n := simcluster.Say(t, mia, client.Message{Room: other, Content: fmt.Sprint("hello ", other, k)})
			simcluster.Say(t, mia, client.Message{Room: other, Kind: client.KindReact, Detail: &client.Detail{Target: n, Key: "+1"}})
			simcluster.Say(t, mia, client.Message{Room: client.DirectRoom("mia", "zoe"), Content: "hello"})
		}
		time.Sleep(time.Minute) // all inboxes and replicas are up to date
		before := map[string][sha256.Size]byte{}
		for _, p := range w.Peers {
			keys, hash := w.Nodes[p.ID].Node.KeysOf("other")
			if before[p.ID] = hash; keys < 500 {
				t.Errorf("%s has %d keys of the other app", p.ID, keys)
			}
		}
		if _, err := erase.App(t.Context(), simcluster.Operating{World: w}, directory.SystemApp); err == nil {
			t.Error("the mesh's own app can be deleted")
		}
		w.ActAs = "*"
		server := w.Dial("server", 0)
		simcluster.Say(t, server, client.Message{Room: room, Kind: client.KindSet, Content: "yes", Detail: &client.Detail{Key: "hold"}})
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
		defer cancel()
		if _, err := erase.App(ctx, simcluster.Operating{World: w}, "demo"); wire.Code(err) != wire.CodeForbidden || !strings.Contains(err.Error(), room) {
			t.Errorf("a room is under hold, and the app is deleted: %v", err)
		}
		_, err := simcluster.Operating{World: w}.Query(ctx, "apps.delete", "id", "demo", "even-held") // a deletion that was then interrupted
		ok(t, err)
		if report, err := erase.App(ctx, simcluster.Operating{World: w}, "demo"); err != nil || len(report.Waiting) > 0 {
			t.Errorf("%+v, %v", report, err)
		}
		if where := w.Found(room); len(where) > 0 {
			t.Errorf("its rooms are still in %q", where)
		}
		if _, err := alice.Publish(t.Context(), client.Message{Room: "new", Content: "hello"}); err == nil {
			t.Error("alice still speaks in an app that is deleted")
		}
		for _, p := range w.Peers {
			if keys, _ := w.Nodes[p.ID].Node.KeysOf("demo"); keys > 0 {
				t.Errorf("%s has %d keys of the app", p.ID, keys)
			}
			if keys, hash := w.Nodes[p.ID].Node.KeysOf("other"); hash != before[p.ID] {
				t.Errorf("%s has %d keys of the other app, which are not as they were", p.ID, keys)
			}
		}
		for _, c := range []*client.Client{alice, mia, server} {
			_ = c.Close()
		}
		w.StopAll()
	})
}

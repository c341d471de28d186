package mesh_test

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
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/wire"
)

// operating queries a node as an operator.
type operating struct{ *world }

func (o operating) Query(ctx context.Context, what string, args ...string) ([]byte, error) {
	return o.first().Operate(ctx, what, args...)
}

// found returns where a text occurs on the disks of all nodes.
func (w *world) found(text string) (where []string) {
	w.t.Helper()
	for _, p := range w.peers {
		for _, file := range w.holds(p.ID, text) {
			where = append(where, p.ID+"/"+file)
		}
	}
	return where
}

// An erased user's messages are removed from all rooms, other users' inboxes and all disks,
// including that of a node that is down and returns. Other users' messages stay.
func TestNothingIsLeftOfUser(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, "fra", "iad", "sin")
		w.sync = true
		for _, p := range w.peers {
			w.start(p.ID)
		}
		alice, bob := w.dial("alice", 0, 1), w.dial("bob", 1, 0)
		const secret, open = "dGhlIHNlY3JldCBvZiBib2I", "aGVsbG8gZXZlcnlib2R5"
		rooms := []string{"~fra/lobby", "~sin/lobby", client.DirectRoom("alice", "bob")}
		for k := range 150 {
			for _, r := range rooms {
				say(t, alice, client.Message{Room: r, Content: fmt.Sprint(open, k)})
				n := say(t, bob, client.Message{Room: r, Content: fmt.Sprint(secret, k)})
				if k%10 == 0 {
					say(t, bob, client.Message{Room: r, Kind: client.KindEdit, Content: fmt.Sprint(secret, "again", k), Detail: &client.Detail{Target: n}})
					say(t, bob, client.Message{Room: r, Kind: client.KindReact, Detail: &client.Detail{Target: n - 1, Key: secret}})
				}
			}
		}
		_, err := bob.Create(t.Context(), "~iad/team", client.AccessGroup)
		ok(t, err)
		for _, r := range []string{"~iad/team", rooms[2]} {
			say(t, bob, client.Message{Room: r, Kind: client.KindSet, Content: secret, Detail: &client.Detail{Key: "title"}})
		}
		say(t, bob, client.Message{Room: "~iad/team", Kind: client.KindInvite, Detail: &client.Detail{Subject: "carol"}})
		say(t, bob, client.Later("bob", client.Message{Room: rooms[0], Content: secret}, time.Now().Add(24*time.Hour)))
		// Bob's text is erased from reports, regardless of who filed them or of their state.
		_, err = bob.Query(t.Context(), "reports.add", rooms[0], "1", "spam", secret)
		ok(t, err)
		_, err = alice.Query(t.Context(), "reports.add", rooms[0], "2", "spam", "")
		ok(t, err)
		_, err = w.first().Asked(t.Context(), relay.Peer{App: "demo", User: "carol", ActAs: true}, &wire.Query{What: "reports.close", Args: []string{"3", "done"}})
		ok(t, err)
		_ = bob.Close()
		time.Sleep(5 * time.Second)
		if where := w.found(secret); len(where) < 3 || !strings.Contains(conversations(t, alice, "alice"), secret) {
			t.Errorf("it is only found in %q", where)
		}
		w.kill("sin-1", 100)
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
		defer cancel()
		report, err := erase.User(ctx, operating{w}, "demo", "bob")
		if err != nil || report.Ranges < 4 || len(report.Waiting) == 0 || report.Waiting[0].Node != "sin-1" || len(report.Held) > 0 {
			t.Errorf("%+v, %v", report, err)
		}
		w.start("sin-1")
		time.Sleep(time.Minute)
		if where := w.found(secret); len(where) > 0 {
			t.Errorf("it is still in %q", where)
		}
		if len(w.found(open)) < 3 || !strings.Contains(conversations(t, alice, "alice"), open) && !strings.Contains(conversations(t, alice, "alice"), `""`) {
			t.Errorf("what alice said is gone too: %s", conversations(t, alice, "alice"))
		}
		_ = alice.Close()
		w.stopAll()
	})
}

// Restoring a backup from before an erasure brings back neither the user's messages (in rooms or
// others' inboxes), nor their memberships, nor a deleted room. All else is restored.
func TestErasedIsNotRestored(t *testing.T) {
	t.Parallel()
	archive := blob.Folder(t.TempDir())
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, "iad")
		w.survive, w.sync = geo.SurviveNone, true
		w.start("iad-1")
		alice, bob := w.dial("alice", 0), w.dial("bob", 0)
		const secret = "dGhlIHNlY3JldCBvZiBib2I"
		dm := client.DirectRoom("alice", "bob")
		for _, r := range []string{"lobby", dm} {
			say(t, alice, client.Message{Room: r, Content: "hello"})
			n := say(t, bob, client.Message{Room: r, Content: secret})
			say(t, bob, client.Message{Room: r, Kind: client.KindEdit, Content: secret + " again", Detail: &client.Detail{Target: n}})
			say(t, bob, client.Message{Room: r, Kind: client.KindReact, Detail: &client.Detail{Target: 1, Key: secret}})
		}
		_, err := alice.Create(t.Context(), "over", client.AccessGroup)
		ok(t, err)
		say(t, alice, client.Message{Room: "over", Content: secret})
		_, err = bob.Create(t.Context(), "team", client.AccessMembers)
		ok(t, err)
		say(t, alice, client.Message{Room: "team", Kind: client.KindJoin})
		say(t, bob, client.Message{Room: "team", Kind: client.KindSet, Content: secret, Detail: &client.Detail{Key: "title"}})
		_ = bob.Close()
		time.Sleep(time.Minute)
		a := backup.Open(archive, nil)
		before, err := a.Create(t.Context(), operated{w.first()}, backup.CreateOptions{})
		ok(t, err)
		say(t, alice, client.Message{Room: "over", Kind: client.KindDelete})
		time.Sleep(15 * time.Minute)
		_, err = erase.User(t.Context(), operating{w}, "demo", "bob")
		ok(t, err)
		_, err = a.Create(t.Context(), operated{w.first()}, backup.CreateOptions{})
		ok(t, err)
		w.replace()
		time.Sleep(10 * time.Second) // the mesh bootstraps again
		done, err := a.Restore(t.Context(), operated{w.first()}, before, backup.RestoreOptions{})
		if err != nil || done.Rooms != 4 || done.Failures > 0 {
			t.Errorf("restored is %+v, %v", done, err)
		}
		if where := w.found(secret); len(where) > 0 || strings.Contains(conversations(t, alice, "alice"), secret) {
			t.Errorf("it is back in %q", where)
		}
		time.Sleep(15 * time.Second) // each room gets an event that deletes bob's message
		if ack := w.say(alice, "lobby", "after", 1); ack.Seq != 6 || len(w.events(alice, dm)) != 6 {
			t.Errorf("the next message is acked as %+v", ack)
		}
		if is := people(t, alice, "team"); is != "1: alice owner" {
			t.Errorf("in a room that bob owned are %s", is)
		}
		_ = alice.Close()
		w.stopAll()
	})
}

// No key of a deleted app remains on any disk, and another app keeps all its data.
func TestNothingIsLeftOfApp(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, "fra", "iad", "sin")
		w.sync = true
		w.other = edge.Key{ID: "other", App: "other", Secret: []byte("the key of the other app, long enough")}
		for _, p := range w.peers {
			w.start(p.ID)
		}
		alice, mia := w.dial("alice", 0, 1), w.dialOf(w.other, "mia", 1, 0)
		const room, other = "cm9vbSBvZiB0aGUgYXBw", "cm9vbSBvZiBhbm90aGVy"
		for k := range 100 {
			say(t, alice, client.Message{Room: room, Content: fmt.Sprint("hello ", room, k)})
			say(t, alice, client.Message{Room: client.DirectRoom("alice", room), Content: "hello"})
			n := say(t, mia, client.Message{Room: other, Content: fmt.Sprint("hello ", other, k)})
			say(t, mia, client.Message{Room: other, Kind: client.KindReact, Detail: &client.Detail{Target: n, Key: "+1"}})
			say(t, mia, client.Message{Room: client.DirectRoom("mia", "zoe"), Content: "hello"})
		}
		time.Sleep(time.Minute) // all inboxes and replicas are up to date
		before := map[string][sha256.Size]byte{}
		for _, p := range w.peers {
			keys, hash := w.nodes[p.ID].node.KeysOf("other")
			if before[p.ID] = hash; keys < 500 {
				t.Errorf("%s has %d keys of the other app", p.ID, keys)
			}
		}
		if _, err := erase.App(t.Context(), operating{w}, directory.SystemApp); err == nil {
			t.Error("the mesh's own app can be deleted")
		}
		w.actAs = "*"
		server := w.dial("server", 0)
		say(t, server, client.Message{Room: room, Kind: client.KindSet, Content: "yes", Detail: &client.Detail{Key: "hold"}})
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
		defer cancel()
		if _, err := erase.App(ctx, operating{w}, "demo"); wire.Code(err) != wire.CodeForbidden || !strings.Contains(err.Error(), room) {
			t.Errorf("a room is under hold, and the app is deleted: %v", err)
		}
		_, err := operating{w}.Query(ctx, "apps.delete", "id", "demo", "even-held") // a deletion that was then interrupted
		ok(t, err)
		if report, err := erase.App(ctx, operating{w}, "demo"); err != nil || len(report.Waiting) > 0 {
			t.Errorf("%+v, %v", report, err)
		}
		if where := w.found(room); len(where) > 0 {
			t.Errorf("its rooms are still in %q", where)
		}
		if _, err := alice.Publish(t.Context(), client.Message{Room: "new", Content: "hello"}); err == nil {
			t.Error("alice still speaks in an app that is deleted")
		}
		for _, p := range w.peers {
			if keys, _ := w.nodes[p.ID].node.KeysOf("demo"); keys > 0 {
				t.Errorf("%s has %d keys of the app", p.ID, keys)
			}
			if keys, hash := w.nodes[p.ID].node.KeysOf("other"); hash != before[p.ID] {
				t.Errorf("%s has %d keys of the other app, which are not as they were", p.ID, keys)
			}
		}
		for _, c := range []*client.Client{alice, mia, server} {
			_ = c.Close()
		}
		w.stopAll()
	})
}

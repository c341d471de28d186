package mesh_test

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/seal"
	"github.com/starling-im/starling/wire"
)

// keyReloadWait is long enough for every node to read its key file again.
const keyReloadWait = 65 * time.Second

// newSealed returns a three-region cluster with one app that has these keys and one that has none.
func newSealed(t *testing.T, keys string) *world {
	w := newWorld(t, "fra", "iad", "sin")
	w.other = edge.Key{ID: "other", App: "other", Secret: []byte("the key of the other app, long enough")}
	w.contentKeys = map[string]string{}
	for _, p := range w.peers {
		w.contentKeys[p.ID] = w.path(p.ID + ".keys")
	}
	w.give(keys)
	for _, p := range w.peers {
		w.start(p.ID)
	}
	return w
}

// give installs these content keys on all nodes.
func (w *world) give(lines ...string) {
	for _, p := range w.peers {
		w.write(p.ID+".keys", []byte(strings.Join(lines, "\n")))
	}
}

// Content of an app with a key is on no disk as plaintext, wherever it was sent, and all users can
// read it. Content of another app is stored as plaintext.
func TestSealedIsOnNoDisk(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newSealed(t, seal.NewKey("demo", time.Now()))
		alice, bob, mia := w.dial("alice", 0, 1), w.dial("bob", 1, 0), w.dialOf(w.other, "mia", 1, 0)
		const secret, open = "dGhlIHNlY3JldCBvZiBib2I", "aGVsbG8gZXZlcnlib2R5"
		rooms := []string{"~fra/lobby", "~sin/lobby", client.DirectRoom("alice", "bob")}
		seen := w.observe(t.Context(), alice, rooms[1])
		for k := range 100 {
			for _, r := range rooms {
				n := say(t, bob, client.Message{Room: r, Content: fmt.Sprint(secret, k)})
				if k%10 == 0 {
					say(t, bob, client.Message{Room: r, Kind: client.KindEdit, Content: fmt.Sprint(secret, "again", k), Detail: &client.Detail{Target: n}})
				}
			}
			say(t, mia, client.Message{Room: rooms[1], Content: fmt.Sprint(open, k)})
		}
		say(t, bob, client.Later("bob", client.Message{Room: rooms[0], Content: secret + "later"}, time.Now().Add(time.Minute)))
		time.Sleep(5 * time.Second)
		if text := conversations(t, alice, "alice"); !strings.Contains(text, secret) {
			t.Errorf("alice has a list without what bob said: %s", text)
		}
		time.Sleep(time.Minute)
		for _, r := range rooms {
			page, err := alice.History(t.Context(), r, 0, 0)
			if ok(t, err); len(page.Events) < 100 || !strings.Contains(fmt.Sprint(page.Events), secret+"again90") {
				t.Errorf("alice reads %d events of %s", len(page.Events), r)
			}
		}
		if page, err := alice.History(t.Context(), rooms[0], 110, 0); err != nil || !strings.Contains(fmt.Sprint(page.Events), secret+"later") {
			t.Errorf("what was to be said later is not: %v, %v", page, err)
		}
		if all := strings.Join(seen.events(t), "\n"); strings.Count(all, secret) != 110 {
			t.Errorf("alice has heard %d times of the secret", strings.Count(all, secret))
		}
		if where := w.found(secret); len(where) > 0 {
			t.Errorf("what bob has said is in %q", where)
		}
		if where := w.found(open); len(where) < 3 {
			t.Errorf("what mia has said is only in %q", where)
		}
		for _, c := range []*client.Client{alice, bob, mia} {
			_ = c.Close()
		}
		w.stopAll()
	})
}

// Everything stays readable after a restart, under a new key, and on a node that was down
// meanwhile. Retries are deduplicated under any key. A node that lacks the key reports that,
// accepts nothing that it cannot encrypt, and keeps serving others.
func TestSealedOutlivesKeysAndNodes(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newSealed(t, seal.NewKey("demo", time.Now()))
		const room, secret = "~fra/lobby", "dGhlIHNlY3JldCBvZiBib2I"
		alice, bob, mia := w.dial("alice", 2, 0), w.dial("bob", 0, 2), w.dialOf(w.other, "mia", 1)
		first := client.Message{Room: room, ID: "first", Content: secret}
		say(t, bob, first)
		for _, p := range w.peers {
			w.kill(p.ID, 0)
		}
		for _, p := range w.peers {
			w.start(p.ID)
		}
		old, err := os.ReadFile(w.path("fra-1.keys"))
		ok(t, err)
		w.give(string(old), seal.NewKey("demo", time.Now().Add(2*time.Minute)))
		w.kill("sin-1", 100)
		time.Sleep(keyReloadWait)
		w.skip(3 * time.Minute) // the new key is in use
		again, err := bob.Publish(t.Context(), first)
		if ok(t, err); !again.Duplicate || again.Seq != 1 {
			t.Errorf("what was sent before is acked as %+v", again)
		}
		first.Content = "something else"
		if _, err := bob.Publish(t.Context(), first); wire.Code(err) != wire.CodeConflict {
			t.Errorf("another text under the same id: %v", err)
		}
		for k := range 50 {
			say(t, bob, client.Message{Room: room, Content: fmt.Sprint(secret, k)})
		}
		w.start("sin-1")
		time.Sleep(5 * time.Second)
		for i, e := range w.events(alice, room) {
			if !strings.HasPrefix(e.Content, secret) {
				t.Errorf("event %d is %q", i, e.Content)
			}
		}
		if where := w.found(secret); len(where) > 0 {
			t.Errorf("what bob has said is in %q", where)
		}

		_, err = w.first().Operate(t.Context(), "apps.set", "1", "demo", "sealed=yes")
		ok(t, err)
		w.write("iad-1.keys", []byte("# none"))
		time.Sleep(keyReloadWait)
		carol := w.dial("carol", 1)
		say(t, carol, client.Message{Room: room, Content: secret}) // a briefly empty key file is harmless
		w.kill("iad-1", 0)
		w.start("iad-1")
		_, read := carol.History(t.Context(), room, 0, 0)
		f, err := carol.Follow(t.Context(), room, 0)
		if err == nil {
			_, err = f.Next(t.Context())
		}
		_, said := carol.Publish(t.Context(), client.Message{Room: room, Content: secret})
		for what, err := range map[string]error{"reading": read, "following": err, "speaking": said} {
			if wire.Code(err) != wire.CodeKeyMissing {
				t.Errorf("%s without the key: %v", what, err)
			}
		}
		say(t, mia, client.Message{Room: room, Content: "hello"})
		say(t, bob, client.Message{Room: room, Content: "the others go on"})
		for _, c := range []*client.Client{alice, bob, mia, carol} {
			_ = c.Close()
		}
		w.stopAll()
	})
}

// A message pending on a node is encrypted there too, and reaches its room when it can, even after
// the node restarts.
func TestSealedWhileItWaits(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, "fra", "iad", "gru")
		w.survive, w.contentKeys = geo.SurviveNode, map[string]string{}
		for _, p := range w.peers {
			w.contentKeys[p.ID] = w.path(p.ID + ".keys")
		}
		w.give(seal.NewKey("demo", time.Now()))
		for _, p := range w.peers {
			w.start(p.ID)
		}
		const secret = "dGhlIHNlY3JldCBvZiBib2I"
		alice, bob := w.dial("alice", 2), w.dial("bob", 0)
		say(t, bob, client.Message{Room: afar, Content: "hello"})
		say(t, alice, client.Message{Room: afar, Content: "hello"})
		w.net.Cut([]string{w.host("gru-1")}, []string{w.host("fra-1"), w.host("iad-1")})
		for k := range 20 {
			a, err := alice.Publish(t.Context(), client.Message{Room: afar, Content: fmt.Sprint(secret, k), Level: client.LevelAccepted})
			if ok(t, err); a.Level != client.LevelAccepted {
				t.Errorf("a send to a room that is cut off is %v", a.Level)
			}
		}
		w.kill("gru-1", 0)
		if where := w.found(secret); len(where) > 0 {
			t.Errorf("what alice has said is in %q", where)
		}
		w.start("gru-1")
		w.net.Heal()
		time.Sleep(time.Minute)
		events := w.events(bob, afar)
		if len(events) != 22 || events[21].Content != secret+"19" {
			t.Errorf("the room has %d events", len(events))
		}
		_, _ = alice.Close(), bob.Close()
		w.stopAll()
	})
}

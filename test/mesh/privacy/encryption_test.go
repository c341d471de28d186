package privacy_test

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/seal"
	"github.com/starling-im/starling/wire"
)

// Content of an app with a key is on no disk as plaintext, wherever it was sent, and all users can
// read it. Content of another app is stored as plaintext.
func TestSealedIsOnNoDisk(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewSealed(t, seal.NewKey("demo", time.Now()))
		alice, bob, mia := w.Dial("alice", 0, 1), w.Dial("bob", 1, 0), w.DialOf(w.Other, "mia", 1, 0)
		const secret, open = "dGhlIHNlY3JldCBvZiBib2I", "aGVsbG8gZXZlcnlib2R5"
		rooms := []string{"~fra/lobby", "~sin/lobby", client.DirectRoom("alice", "bob")}
		seen := w.Observe(t.Context(), alice, rooms[1])
		for k := range 100 {
			for _, r := range rooms {
				n := simcluster.Say(t, bob, client.Message{Room: r, Content: fmt.Sprint(secret, k)})
				if k%10 == 0 {
					simcluster.Say(t, bob, client.Message{Room: r, Kind: client.KindEdit, Content: fmt.Sprint(secret, "again", k), Detail: &client.Detail{Target: n}})
				}
			}
			simcluster.Say(t, mia, client.Message{Room: rooms[1], Content: fmt.Sprint(open, k)})
		}
		simcluster.Say(t, bob, client.Later("bob", client.Message{Room: rooms[0], Content: secret + "later"}, time.Now().Add(time.Minute)))
		time.Sleep(5 * time.Second)
		if text := simcluster.Conversations(t, alice, "alice"); !strings.Contains(text, secret) {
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
		if all := strings.Join(seen.Events(t), "\n"); strings.Count(all, secret) != 110 {
			t.Errorf("alice has heard %d times of the secret", strings.Count(all, secret))
		}
		if where := w.Found(secret); len(where) > 0 {
			t.Errorf("what bob has said is in %q", where)
		}
		if where := w.Found(open); len(where) < 3 {
			t.Errorf("what mia has said is only in %q", where)
		}
		for _, c := range []*client.Client{alice, bob, mia} {
			_ = c.Close()
		}
		w.StopAll()
	})
}

// Everything stays readable after a restart, under a new key, and on a node that was down
// meanwhile. Retries are deduplicated under any key. A node that lacks the key reports that,
// accepts nothing that it cannot encrypt, and keeps serving others.
func TestSealedOutlivesKeysAndNodes(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewSealed(t, seal.NewKey("demo", time.Now()))
		const room, secret = "~fra/lobby", "dGhlIHNlY3JldCBvZiBib2I"
		alice, bob, mia := w.Dial("alice", 2, 0), w.Dial("bob", 0, 2), w.DialOf(w.Other, "mia", 1)
		first := client.Message{Room: room, ID: "first", Content: secret}
		simcluster.Say(t, bob, first)
		for _, p := range w.Peers {
			w.Kill(p.ID, 0)
		}
		for _, p := range w.Peers {
			w.Start(p.ID)
		}
		old, err := os.ReadFile(w.Path("fra-1.keys"))
		ok(t, err)
		w.Give(string(old), seal.NewKey("demo", time.Now().Add(2*time.Minute)))
		w.Kill("sin-1", 100)
		time.Sleep(simcluster.KeyReloadWait)
		w.SkipTime(3 * time.Minute) // the new key is in use
		again, err := bob.Publish(t.Context(), first)
		if ok(t, err); !again.Duplicate || again.Seq != 1 {
			t.Errorf("what was sent before is acked as %+v", again)
		}
		first.Content = "something else"
		if _, err := bob.Publish(t.Context(), first); wire.Code(err) != wire.CodeConflict {
			t.Errorf("another text under the same id: %v", err)
		}
		for k := range 50 {
			simcluster.Say(t, bob, client.Message{Room: room, Content: fmt.Sprint(secret, k)})
		}
		w.Start("sin-1")
		time.Sleep(5 * time.Second)
		for i, e := range w.Events(alice, room) {
			if !strings.HasPrefix(e.Content, secret) {
				t.Errorf("event %d is %q", i, e.Content)
			}
		}
		if where := w.Found(secret); len(where) > 0 {
			t.Errorf("what bob has said is in %q", where)
		}

		_, err = w.First().Operate(t.Context(), "apps.set", "1", "demo", "sealed=yes")
		ok(t, err)
		w.Write("iad-1.keys", []byte("# none"))
		time.Sleep(simcluster.KeyReloadWait)
		carol := w.Dial("carol", 1)
		simcluster.Say(t, carol, client.Message{Room: room, Content: secret}) // a briefly empty key file is harmless
		w.Kill("iad-1", 0)
		w.Start("iad-1")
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
		simcluster.Say(t, mia, client.Message{Room: room, Content: "hello"})
		simcluster.Say(t, bob, client.Message{Room: room, Content: "the others go on"})
		for _, c := range []*client.Client{alice, bob, mia, carol} {
			_ = c.Close()
		}
		w.StopAll()
	})
}

// A message pending on a node is encrypted there too, and reaches its room when it can, even after
// the node restarts.
func TestSealedWhileItWaits(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewWorld(t, "fra", "iad", "gru")
		w.Survive, w.ContentKeys = geo.SurviveNode, map[string]string{}
		for _, p := range w.Peers {
			w.ContentKeys[p.ID] = w.Path(p.ID + ".keys")
		}
		w.Give(seal.NewKey("demo", time.Now()))
		for _, p := range w.Peers {
			w.Start(p.ID)
		}
		const secret = "dGhlIHNlY3JldCBvZiBib2I"
		alice, bob := w.Dial("alice", 2), w.Dial("bob", 0)
		simcluster.Say(t, bob, client.Message{Room: simcluster.Afar, Content: "hello"})
		simcluster.Say(t, alice, client.Message{Room: simcluster.Afar, Content: "hello"})
		w.Net.Cut([]string{w.Host("gru-1")}, []string{w.Host("fra-1"), w.Host("iad-1")})
		for k := range 20 {
			a, err := alice.Publish(t.Context(), client.Message{Room: simcluster.Afar, Content: fmt.Sprint(secret, k), Level: client.LevelAccepted})
			if ok(t, err); a.Level != client.LevelAccepted {
				t.Errorf("a send to a room that is cut off is %v", a.Level)
			}
		}
		w.Kill("gru-1", 0)
		if where := w.Found(secret); len(where) > 0 {
			t.Errorf("what alice has said is in %q", where)
		}
		w.Start("gru-1")
		w.Net.Heal()
		time.Sleep(time.Minute)
		events := w.Events(bob, simcluster.Afar)
		if len(events) != 22 || events[21].Content != secret+"19" {
			t.Errorf("the room has %d events", len(events))
		}
		_, _ = alice.Close(), bob.Close()
		w.StopAll()
	})
}

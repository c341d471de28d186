package messaging_test

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/internal/feature/retention/erase"
	"github.com/starling-im/starling/internal/testkit/simcluster"
)

// gazer watches the presence of users and records every update for each.
type gazer struct {
	*simcluster.World
	client *client.Client
	mu     sync.Mutex
	told   map[string][]sight
}

type sight struct {
	is   client.State
	last time.Time
}

func gaze(w *simcluster.World, name string, node int, users ...string) *gazer {
	w.T.Helper()
	g := &gazer{World: w, client: w.Dial(name, node), told: map[string][]sight{}}
	ok(w.T, g.client.Present(client.Presence{Watch: users, Each: func(user string, is client.State, last time.Time) {
		g.mu.Lock()
		defer g.mu.Unlock()
		g.told[user] = append(g.told[user], sight{is, last})
	}}))
	return g
}

// sees waits until a user's latest update has the given state. An offline user's last-seen time may
// precede last by at most before; the zero time means never seen.
func (g *gazer) sees(user string, is client.State, last time.Time, before time.Duration) {
	g.T.Helper()
	var now sight
	for began := time.Now(); time.Since(began) < time.Minute; time.Sleep(50 * time.Millisecond) {
		if all := g.heard(user); len(all) > 0 {
			now = all[len(all)-1]
		}
		if late := now.last.Sub(last); now.is == is && late <= time.Second && late >= -before && now.last.IsZero() == last.IsZero() {
			return
		}
	}
	g.T.Fatalf("%s is %v, last seen at %v, not %v, at %v", user, now.is, now.last, is, last)
}

// heard returns all updates received for a user.
func (g *gazer) heard(user string) []sight {
	g.mu.Lock()
	defer g.mu.Unlock()
	return slices.Clone(g.told[user])
}

// visit keeps a user online at a node for a while and returns when the session ended.
func visit(w *simcluster.World, user string, node int, while time.Duration) time.Time {
	w.T.Helper()
	c := w.Dial(user, node)
	ok(w.T, c.Present(client.Presence{Own: client.Online}))
	time.Sleep(while)
	ok(w.T, c.Close())
	return time.Now()
}

// A watcher of an offline user learns when the user's last session ended. So does a later watcher,
// also after all nodes restart and after the user's node dies. A user who reconnects constantly
// causes few log entries.
func TestLastSeen(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewWorld(t, "fra", "iad", "sin")
		for _, p := range w.Peers {
			w.Start(p.ID)
		}
		const exact = time.Second
		bob := gaze(w, "bob", 0, "alice", "nobody")
		bob.sees("alice", client.Offline, time.Time{}, 0)
		left := visit(w, "alice", 2, 10*time.Second)
		bob.sees("alice", client.Offline, left, exact)
		desk := w.Dial("alice", 1)
		ok(t, desk.Present(client.Presence{Own: client.Away}))
		visit(w, "alice", 2, 2*time.Minute)
		bob.sees("alice", client.Away, time.Time{}, 0)
		ok(t, desk.Close())
		left = time.Now()
		bob.sees("alice", client.Offline, left, exact)
		ok(t, bob.client.Close())

		for _, p := range w.Peers {
			w.Stop(p.ID)
		}
		time.Sleep(time.Hour)
		for _, p := range w.Peers {
			w.Start(p.ID)
		}
		carol := gaze(w, "carol", 1, "alice", "nobody")
		carol.sees("alice", client.Offline, left, exact)
		carol.sees("nobody", client.Offline, time.Time{}, 0)

		before := headOf(w, "inbox/alice")
		for range 100 {
			left = visit(w, "alice", 0, 2*time.Second)
		}
		carol.sees("alice", client.Offline, left, exact)
		if entries := headOf(w, "inbox/alice") - before; entries > 8 {
			t.Errorf("100 sessions within %v cost %d entries", 100*2*time.Second, entries)
		}

		phone := w.Dial("alice", 2)
		ok(t, phone.Present(client.Presence{Own: client.Online}))
		time.Sleep(2 * time.Minute)
		carol.sees("alice", client.Online, time.Time{}, 0)
		w.Kill("sin-1", 100)
		left = time.Now()
		carol.sees("alice", client.Offline, left, 16*time.Second)
		time.Sleep(time.Minute)
		dave := gaze(w, "dave", 0, "alice")
		dave.sees("alice", client.Offline, left, 16*time.Second)
		for _, c := range []*client.Client{phone, carol.client, dave.client} {
			ok(t, c.Close())
		}
		w.StopAll()
	})
}

// headOf returns the seq of the last event in a room of the demo app.
func headOf(w *simcluster.World, room string) uint64 {
	w.T.Helper()
	server := w.AsServer()
	defer server.Close()
	page, err := server.History(w.T.Context(), room, 0, 1, client.Linearizable())
	ok(w.T, err)
	return page.Head
}

// A user who hides their presence looks like a user who was never online, to every watcher at every
// node, whether the user was seen before or is online now.
func TestNobodySeesWhoHides(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewWorld(t, "fra", "iad", "sin")
		for _, p := range w.Peers {
			w.Start(p.ID)
		}
		bob := gaze(w, "bob", 0, "alice")
		left := visit(w, "alice", 1, 2*time.Minute)
		bob.sees("alice", client.Offline, left, time.Second)
		alice := w.Dial("alice", 2)
		ok(t, alice.Present(client.Presence{Own: client.Online}))
		bob.sees("alice", client.Online, time.Time{}, 0)
		simcluster.Say(t, alice, client.SeenBy("alice", client.SeenByNobody))
		time.Sleep(time.Second)
		bob.sees("alice", client.Offline, time.Time{}, 0)

		var others []*gazer
		for node := range w.Peers {
			others = append(others, gaze(w, fmt.Sprint("other-", node), node, "alice", "nobody"))
		}
		time.Sleep(time.Minute)
		told := len(bob.heard("alice"))
		ok(t, alice.Present(client.Presence{Own: client.Away}))
		time.Sleep(time.Minute)
		ok(t, alice.Close())
		time.Sleep(2 * time.Minute)
		for _, g := range others {
			if alice, nobody := g.heard("alice"), g.heard("nobody"); !slices.Equal(alice, nobody) || len(alice) != 1 {
				t.Errorf("of alice they are told %v, and of who is nobody %v", alice, nobody)
			}
		}
		if now := len(bob.heard("alice")); now != told {
			t.Errorf("bob was told %d times more of alice", now-told)
		}

		alice = w.Dial("alice", 2)
		page, err := alice.Messages(t.Context(), client.InboxRoom("alice"), client.Range{Newest: true})
		if err != nil || page.SeenBy != client.SeenByNobody || !page.LastSeen.IsZero() {
			t.Errorf("alice is told that %q sees her, last at %v, %v", page.SeenBy, page.LastSeen, err)
		}
		simcluster.Say(t, alice, client.SeenBy("alice", client.SeenByEveryone))
		time.Sleep(time.Minute)
		bob.sees("alice", client.Offline, time.Time{}, 0)
		ok(t, alice.Present(client.Presence{Own: client.Online}))
		bob.sees("alice", client.Online, time.Time{}, 0)
		ok(t, alice.Close())
		bob.sees("alice", client.Offline, time.Now(), time.Second)
		for _, g := range append(others, bob) {
			ok(t, g.client.Close())
		}
		w.StopAll()
	})
}

// An erased user's last-seen time is removed, even if the erasure comes right after they disconnect.
func TestErasedWasNeverSeen(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewWorld(t, "fra", "iad", "sin")
		for _, p := range w.Peers {
			w.Start(p.ID)
		}
		bob := gaze(w, "bob", 0, "alice")
		left := visit(w, "alice", 1, 2*time.Minute)
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
		defer cancel()
		_, err := erase.Said(ctx, simcluster.Operating{World: w}, "demo", "alice")
		ok(t, err)
		time.Sleep(time.Minute)
		bob.sees("alice", client.Offline, time.Time{}, 0)
		carol := gaze(w, "carol", 2, "alice")
		carol.sees("alice", client.Offline, time.Time{}, 0)
		if head := headOf(w, "inbox/alice"); head > 0 {
			t.Errorf("who left at %v has an inbox with %d events", left, head)
		}
		ok(t, bob.client.Close())
		ok(t, carol.client.Close())
		w.StopAll()
	})
}

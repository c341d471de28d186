package privacy_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/wire"
)

// A forbidden region stores nothing of a room, although its users send, subscribe and read the full
// history, and replicas are lost and rebuilt. As controls, the room is found in allowed regions,
// and another room is found in the forbidden one.
func TestForbiddenDisksHoldNothing(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewFourRegions(t)
		time.Sleep(5 * time.Second) // wait for node discovery
		group := w.Add("fra", "forbid=iad")
		ok(t, w.Put("eu/*", "fra", "transit", "forbid=iad", "survive=region"))
		ctx, cancel := context.WithCancel(t.Context())
		alice, bob := w.Dial("alice", 1), w.Dial("bob", 1) // in iad
		time.Sleep(2 * time.Second)
		const secret, open = "dGhlIHNlY3JldCBvZiBldQ", "aGVsbG8gZXZlcnlib2R5"
		say := func(from, to int) {
			for room, text := range map[string]string{"eu/a": secret, "~iad/a": open} {
				simcluster.SayMany(t, alice, to-from, func(k int) client.Message {
					return client.Message{Room: room, Content: fmt.Sprint(from+k, " ", text, strings.Repeat(" and more", 300))}
				})
			}
		}
		say(0, 300) // more than the tail holds
		seen := w.Observe(ctx, bob, "eu/a")
		say(300, 400)
		w.Kill("gru-1", 0)
		time.Sleep(2 * w.ReplaceAfter)
		say(400, 500)
		p := w.Plan(group.ID)
		time.Sleep(10 * time.Second)
		if got := len(seen.Events(t)); got != 500 {
			t.Errorf("bob has seen %d events, want 500", got)
		}
		cancel()
		<-seen.Done
		_, _ = alice.Close(), bob.Close()
		w.StopAll()
		for _, v := range p.Voters {
			if len(w.Holds(v, secret)) == 0 {
				t.Errorf("%s is a voter, and the room is not found on its disk", v)
			}
		}
		if len(w.Holds("iad-1", open)) == 0 {
			t.Error("a room of iad is not found there")
		}
		if where := w.Holds("iad-1", secret); len(where) > 0 {
			t.Errorf("iad may not hold the room, and it is in %q", where)
		}
	})
}

// After a room moves out of a newly forbidden region, its messages are eventually purged from that
// region's disk, and other rooms stay intact. This also holds if the node loses power meanwhile,
// and once a backup that started earlier has ended.
func TestNothingIsLeftBehind(t *testing.T) {
	for _, meanwhile := range []string{"nothing", "power loss", "backup"} {
		t.Run(meanwhile, func(t *testing.T) { leavesNothing(t, meanwhile) })
	}
}

func leavesNothing(t *testing.T, meanwhile string) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewWorld(t, "fra", "iad")
		w.Survive = geo.SurviveNone
		for _, p := range w.Peers {
			w.Start(p.ID)
		}
		time.Sleep(5 * time.Second)
		ok(t, w.Put("eu/*", "iad"))
		alice := w.Dial("alice", 1)
		const secret, open = "dGhlIHNlY3JldCBvZiBldQ", "aGVsbG8gZXZlcnlib2R5"
		for k := range 200 {
			for room, text := range map[string]string{"eu/a": secret, "~iad/a": open} {
				_, err := alice.Publish(t.Context(), client.Message{Room: room, Content: fmt.Sprint(k, " ", text, strings.Repeat(" and more", 30))})
				ok(t, err)
			}
		}
		if len(w.Holds("iad-1", secret)) == 0 {
			t.Error("the room is not found where it is")
		}
		if meanwhile == "backup" {
			group, err := w.Nodes["iad-1"].Node.GroupOf("demo", "eu/a")
			ok(t, err)
			_, err = simcluster.Operated{TestNode: w.Nodes["iad-1"].Node}.Copy(t.Context(), &wire.Copy{Group: group})
			ok(t, err)
		}
		w.Add("fra", "forbid=iad")
		ok(t, w.Put("eu/*", "fra", "forbid=iad"))
		s := &simcluster.Story{World: w}
		if is, err := s.MoveTo("eu/a", "fra"); err != nil || !is.Moved {
			t.Errorf("%+v, %v", is, err)
		}
		switch meanwhile {
		case "power loss":
			w.Kill("iad-1", 0)
			w.Start("iad-1")
		case "backup":
			time.Sleep(2 * time.Minute) // the rest of it is never requested
		}
		time.Sleep(30 * time.Second)
		if where := w.Holds("iad-1", secret); len(where) > 0 {
			t.Errorf("what was said in the room before is still in %q", where)
		}
		if len(w.Holds("fra-1", secret)) == 0 || len(w.Holds("iad-1", open)) == 0 {
			t.Error("a room is not found where it is to be")
		}
		page, err := alice.History(t.Context(), "~iad/a", 0, 0, client.Linearizable())
		if ok(t, err); page.Head != 200 {
			t.Errorf("the other room has %d messages", page.Head)
		}
		_ = alice.Close()
		w.StopAll()
	})
}

// A room moves to its app's newer rule without leaving its region.
func TestRoomMovesToItsPolicy(t *testing.T) {
	t.Parallel()
	simcluster.Travel(t, func(w *simcluster.Travelling) {
		w.Say(w.Alice, "~fra/eu", "hello", 3)
		group := w.Add("fra", "forbid=iad")
		ok(w.T, w.Put("~fra/eu", "fra", "forbid=iad"))
		if is := w.Moves("~fra/eu", "fra"); is.To != group.ID {
			w.T.Errorf("it moves to %+v, not to group %d", is, group.ID)
		}
		w.GoesOn("~fra/eu", 4)
	})
}

// Nodes in a region forbidden to a room do not serve it and tell clients where to connect, except
// while a rule of the app allows transit.
func TestContentPassesWhereItMay(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewFourRegions(t)
		time.Sleep(5 * time.Second) // wait for node discovery
		group := w.Add("fra", "forbid=iad")
		ok(t, w.Put("eu/*", "fra", "forbid=iad"))
		carries := func() bool { return slices.Contains(w.Nodes["gru-1"].Node.MayCarry("demo", "eu/a", group.ID), "iad") }
		alice, bob := w.Dial("alice", 0), w.Dial("bob", 1) // in fra and iad
		time.Sleep(2 * time.Second)
		say := func(c *client.Client, text string) error {
			_, err := c.Publish(t.Context(), client.Message{Room: "eu/a", Content: text})
			return err
		}
		refused := func(what string, err error) {
			t.Helper()
			e := wire.AsError(err)
			if e.Code != wire.CodeRegion || !slices.Contains(e.Regions, "fra") || slices.Contains(e.Regions, "iad") {
				t.Errorf("%s in iad ends with %+v", what, err)
			}
		}
		if carries() {
			t.Error("gru may follow the room in iad")
		}
		refused("the first send", say(bob, "hello"))
		ok(t, say(alice, "hello"))
		refused("a send", say(bob, "hello"))
		_, err := bob.History(t.Context(), "eu/a", 0, 0)
		refused("reading", err)
		f, err := bob.Follow(t.Context(), "eu/a", 0)
		if err == nil {
			_, err = f.Next(t.Context())
		}
		refused("following", err)

		ok(t, w.Put("eu/*", "fra", "transit", "forbid=iad"))
		time.Sleep(2 * time.Second)
		ok(t, say(bob, "now I may"))
		if !carries() {
			t.Error("gru may not follow the room in iad, and the app lets it pass")
		}
		f, err = bob.Follow(t.Context(), "eu/a", 0)
		ok(t, err)
		for range 2 {
			_, err := f.Next(t.Context())
			ok(t, err)
		}
		ok(t, w.Put("eu/*", "fra", "forbid=iad"))
		_, err = f.Next(t.Context())
		refused("what was followed", err)
		_, _ = alice.Close(), bob.Close()
		w.StopAll()
	})
}

package messaging_test

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/wire"
)

// Messages are edited, deleted, reacted to, pinned and replied to. Readers see the resulting state,
// even on a node without a replica.
func TestWhatBecomesOfMessages(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewTown(t)
		alice, bob := w.Dial("alice", 0), w.Dial("bob", 3)
		const room = "~fra/lobby"
		first := simcluster.Say(t, alice, client.Message{Room: room, Content: "helo", Detail: &client.Detail{Mentions: []string{"bob"}}})
		second := simcluster.Say(t, alice, client.Message{Room: room, Content: "a secret"})
		simcluster.Say(t, alice, client.Message{Room: room, Kind: client.KindEdit, Content: "hello", Detail: &client.Detail{Target: first}})
		simcluster.Say(t, bob, client.Message{Room: room, Kind: client.KindReact, Detail: &client.Detail{Target: first, Key: "👍"}})
		last := simcluster.Say(t, bob, client.Message{Room: room, Content: "below", Detail: &client.Detail{Thread: first}})
		simcluster.Say(t, alice, client.Message{Room: room, Kind: client.KindRecall, Detail: &client.Detail{Target: second}})
		if _, err := bob.Publish(t.Context(), client.Message{Room: room, Kind: client.KindRecall, Detail: &client.Detail{Target: first}}); !errors.Is(err, &wire.Error{Code: wire.CodeForbidden}) {
			t.Errorf("bob takes back what alice said: %v", err)
		}
		page, err := bob.Messages(t.Context(), room, client.Range{Newest: true, Limit: 10}, client.Linearizable())
		ok(t, err)
		if len(page.Events) != 2 || page.First != 1 || page.Last != page.Head {
			t.Fatalf("there are %+v", page)
		}
		is, gone := page.Events[0], page.Events[1]
		if is.Content != "hello" || is.Fold == nil || is.Fold.Versions != 1 || is.Fold.Replies != 1 || len(is.Fold.Reactions) != 1 || !is.Fold.Reactions[0].Mine {
			t.Errorf("the first one is %+v, %+v", is, is.Fold)
		}
		if gone.Content != "" || gone.Fold == nil || !gone.Fold.Gone {
			t.Errorf("the second one is %+v, %+v", gone, gone.Fold)
		}
		page, err = bob.Messages(t.Context(), room, client.Range{From: gone.Time, Limit: 1})
		if ok(t, err); len(page.Events) != 1 || page.Events[0].Time.Before(gone.Time) || page.Events[0].Seq > gone.Seq {
			t.Errorf("from the time of the second one on there are %+v", page.Events)
		}
		page, err = alice.Messages(t.Context(), room, client.Range{Thread: first})
		if err != nil || len(page.Events) != 1 || page.Events[0].Seq != last {
			t.Errorf("under the first one are %+v, %v", page.Events, err)
		}
		versions, err := bob.Versions(t.Context(), room, first)
		if err != nil || len(versions) != 2 || versions[0].Content != "helo" || versions[1].Content != "hello" {
			t.Errorf("the first one has said %+v, %v", versions, err)
		}
		reactions, err := alice.Reactions(t.Context(), room, first, client.UserReaction{})
		if err != nil || !slices.Equal(reactions, []client.UserReaction{{User: "bob", Key: "👍"}}) {
			t.Errorf("to the first one have reacted %+v, %v", reactions, err)
		}
		for _, c := range []*client.Client{alice, bob} {
			_ = c.Close()
		}
		w.StopAll()
	})
}

// A group is invisible to non-members: they cannot read, subscribe or send. An added member
// receives everything; a removed member receives nothing further.
func TestGroupsAreForThoseInThem(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewTown(t)
		alice, bob := w.Dial("alice", 0), w.Dial("bob", 3)
		const room, none = "~fra/ours", "~fra/none"
		_, err := alice.Create(t.Context(), room, client.AccessGroup)
		ok(t, err)
		simcluster.Say(t, alice, client.Message{Room: room, Content: "just us"})

		for _, r := range []string{room, none} {
			page, err := bob.History(t.Context(), r, 0, 0)
			if err != nil || len(page.Events) > 0 || page.Head > 0 {
				t.Errorf("bob reads %s: %+v, %v", r, page, err)
			}
			if _, err := bob.Publish(t.Context(), client.Message{Room: room, Kind: client.KindJoin}); !errors.Is(err, &wire.Error{Code: wire.CodeNotFound}) {
				t.Errorf("bob joins: %v", err)
			}
		}
		ctx, cancel := context.WithCancel(t.Context())
		hears := w.Observe(ctx, bob, room)
		simcluster.Say(t, alice, client.Message{Room: room, Content: "still us"})
		time.Sleep(5 * time.Second)
		if heard := hears.Events(t); len(heard) > 0 {
			t.Errorf("bob hears %q", heard)
		}
		simcluster.Say(t, alice, client.Message{Room: room, Kind: client.KindInvite, Detail: &client.Detail{Subject: "bob"}})
		simcluster.Say(t, bob, client.Message{Room: room, Kind: client.KindJoin})
		head := simcluster.Say(t, alice, client.Message{Room: room, Content: "hello bob"})
		time.Sleep(5 * time.Second)
		if heard := hears.Events(t); len(heard) != int(head) {
			t.Errorf("bob is in, and hears %q", heard)
		}
		out := simcluster.Say(t, alice, client.Message{Room: room, Kind: client.KindKick, Detail: &client.Detail{Subject: "bob"}})
		simcluster.Say(t, alice, client.Message{Room: room, Content: "he is gone"})
		time.Sleep(5 * time.Second)
		if heard := hears.Events(t); len(heard) != int(out) {
			t.Errorf("bob is out since %d, and has heard %q", out, heard)
		}
		if page, err := bob.History(t.Context(), room, 0, 0); err != nil || page.Head > 0 {
			t.Errorf("bob is out, and reads %+v, %v", page, err)
		}
		cancel()
		<-hears.Done
		for _, c := range []*client.Client{alice, bob} {
			_ = c.Close()
		}
		w.StopAll()
	})
}

// refused checks that a user cannot subscribe to a room whose ID names other users, existing or not.
func refused(t *testing.T, c *client.Client, room string) {
	t.Helper()
	if _, err := c.Follow(t.Context(), room, 0); !errors.Is(err, &wire.Error{Code: wire.CodeNotFound}) {
		t.Errorf("%s is followed by somebody else: %v", room, err)
	}
}

// A user who subscribes before a room exists receives its events only if authorized.
func TestWhoWaitsForARoom(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewTown(t)
		alice, bob, eve := w.Dial("alice", 0), w.Dial("bob", 1), w.Dial("eve", 3)
		direct := client.DirectRoom("alice", "bob")
		rooms := []string{"~fra/ours", "~fra/all", direct, client.InboxRoom("bob")}
		var waits [2][]*simcluster.Observer
		for i, r := range rooms {
			waits[0] = append(waits[0], w.Observe(t.Context(), bob, r))
			if i < 2 {
				waits[1] = append(waits[1], w.Observe(t.Context(), eve, r))
			} else {
				refused(t, eve, r)
			}
		}
		simcluster.Say(t, alice, client.Message{Room: direct, Content: "just us"})
		_, err := alice.Create(t.Context(), "~fra/ours", client.AccessGroup)
		ok(t, err)
		simcluster.Say(t, alice, client.Message{Room: "~fra/all", Content: "everyone"})
		time.Sleep(5 * time.Second)
		for i, want := range []int{0, 1, 1, 1} {
			if heard := waits[0][i].Events(t); len(heard) != want {
				t.Errorf("bob hears %q of %s", heard, rooms[i])
			}
		}
		for i, want := range []int{0, 1} {
			if heard := waits[1][i].Events(t); len(heard) != want {
				t.Errorf("eve hears %q of %s", heard, rooms[i])
			}
		}
		for _, c := range []*client.Client{alice, bob, eve} {
			_ = c.Close()
		}
		w.StopAll()
	})
}

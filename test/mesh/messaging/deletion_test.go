package messaging_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/internal/testkit/simcluster"
)

// A deleted room is closed to subscribers, members and later arrivals, even if its leader dies at
// that moment, and none of its data remains on any disk.
func TestDeletedRoom(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewWorld(t, "fra", "iad", "sin")
		w.Sync = true
		w.Before = simcluster.FastScans
		for _, p := range w.Peers {
			w.Start(p.ID)
		}
		time.Sleep(5 * time.Second)
		const room, secret = "~fra/team", "dGhlIHNlY3JldCBvZiBib2I"
		alice, bob, carol := w.Dial("alice", 1, 2), w.Dial("bob", 2, 1), w.Dial("carol", 1, 2)
		_, err := alice.Create(t.Context(), room, client.AccessGroup)
		ok(t, err)
		people := map[string]*client.Client{"bob": bob, "carol": carol}
		for user, c := range people {
			simcluster.Say(t, alice, client.Message{Room: room, Kind: client.KindInvite, Detail: &client.Detail{Subject: user}})
			simcluster.Say(t, c, client.Message{Room: room, Kind: client.KindJoin})
		}
		last := uint64(0)
		for k := range 50 {
			last = simcluster.Say(t, bob, client.Message{Room: room, Content: fmt.Sprint(secret, k)})
		}
		simcluster.Say(t, bob, client.Message{Room: "~fra/other", Content: "hello"})
		follow, err := bob.Follow(t.Context(), room, last)
		ok(t, err)
		time.Sleep(5 * time.Second)
		if !strings.Contains(simcluster.Conversations(t, carol, "carol"), secret) || len(w.Found(secret)) < 3 {
			t.Errorf("carol has %s", simcluster.Conversations(t, carol, "carol"))
		}
		if _, err := bob.Publish(t.Context(), client.Message{Room: room, Kind: client.KindDelete}); !errors.Is(err, client.ErrForbidden) {
			t.Errorf("a member deletes the room: %v", err)
		}

		end := simcluster.Say(t, alice, client.Message{Room: room, Kind: client.KindDelete})
		w.Kill("fra-1", 100) // the room's leader, which has notified nobody yet
		if e, err := follow.Next(t.Context()); err != nil || e.Kind != client.KindDelete || e.Seq != end {
			t.Errorf("who follows hears %+v, %v", e, err)
		}
		if _, err := follow.Next(t.Context()); !errors.Is(err, client.ErrDeleted) {
			t.Errorf("the follow ends with %v", err)
		}
		time.Sleep(30 * time.Second)
		w.Start("fra-1")
		isOver(w, room, last, people)
		openIsOver(w, alice, bob)
		time.Sleep(90 * time.Second) // a scan removes the room
		w.SkipTime(6 * time.Minute)  // the purge is due
		time.Sleep(90 * time.Second)
		if where := w.Found(secret); len(where) > 0 {
			t.Errorf("it is still in %q", where)
		}
		isOver(w, room, last, people)
		for _, c := range []*client.Client{alice, bob, carol} {
			_ = c.Close()
		}
		w.StopAll()
	})
}

// isOver checks that a room is deleted for every user and every operation.
func isOver(w *simcluster.World, room string, last uint64, people map[string]*client.Client) {
	w.T.Helper()
	ctx := w.T.Context()
	for user, c := range people {
		_, follows := c.Follow(ctx, room, last)
		_, reads := c.History(ctx, room, 0, 0)
		_, says := c.Publish(ctx, client.Message{Room: room, Content: "hello?"})
		_, makes := c.Create(ctx, room, client.AccessGroup)
		_, shows := c.Query(ctx, "rooms.show", room)
		for what, err := range map[string]error{"follows": follows, "reads": reads, "says": says, "makes": makes, "shows": shows} {
			if !errors.Is(err, client.ErrDeleted) {
				w.T.Errorf("%s hears %v who %s it", user, err, what)
			}
		}
		if is := simcluster.Conversations(w.T, c, user); strings.Contains(is, room) {
			w.T.Errorf("the inbox of %s has %s", user, is)
		}
		inbox := w.Events(c, client.InboxRoom(user))
		if !slices.ContainsFunc(inbox, func(e client.Event) bool {
			return e.Detail != nil && e.Detail.Conversation != nil && e.Detail.Conversation.Room == room && e.Detail.Conversation.Deleted
		}) {
			w.T.Errorf("the inbox of %s does not say that it is deleted", user)
		}
		if rooms, err := c.Query(ctx, "rooms"); err != nil || strings.Contains(string(rooms), room) || !strings.Contains(string(rooms), "~fra/other") {
			w.T.Errorf("the list is %s, %v", rooms, err)
		}
	}
}

// openIsOver deletes an open room, which sends no inbox updates.
func openIsOver(w *simcluster.World, owner, reader *client.Client) {
	w.T.Helper()
	const room = "~fra/open"
	_, err := owner.Create(w.T.Context(), room, client.AccessOpen)
	ok(w.T, err)
	n := simcluster.Say(w.T, owner, client.Message{Room: room, Content: "hello"})
	_, err = reader.Read(w.T.Context(), "bob", client.Event{Room: room, Seq: n})
	ok(w.T, err)
	before := simcluster.Conversations(w.T, reader, "bob")
	simcluster.Say(w.T, owner, client.Message{Room: room, Kind: client.KindDelete})
	if after := simcluster.Conversations(w.T, reader, "bob"); !strings.Contains(before, room) || strings.Contains(after, room) {
		w.T.Errorf("the inbox had %s, and has %s", before, after)
	}
}

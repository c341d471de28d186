package messaging_test

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/room"
)

// received checks the states of a user that a watcher has received so far. A last-seen time is "seen".
func (g *gazer) received(user string, want ...string) {
	g.T.Helper()
	var got []string
	for _, s := range g.heard(user) {
		if s.last.IsZero() {
			got = append(got, s.is.String())
		} else {
			got = append(got, "seen")
		}
	}
	if !slices.Equal(got, want) {
		g.T.Errorf("the watcher of %s received %q, want %q", user, got, want)
	}
}

func TestBlockHidesPresence(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w, ctx := simcluster.NewTown(t), t.Context()
		alice := w.Dial("alice", 1)
		ok(t, alice.Present(client.Presence{Own: client.Online}))
		time.Sleep(2 * time.Second)
		bob, carol := gaze(w, "bob", 3, "alice"), gaze(w, "carol", 3, "alice")
		time.Sleep(3 * time.Second)
		ok(t, alice.Block(ctx, "", "bob"))
		time.Sleep(2 * time.Second)
		bob.received("alice", "online", "offline")
		carol.received("alice", "online")

		late := gaze(w, "bob", 2, "alice")
		w.ActAs = "*"
		backend := gaze(w, "bob", 0, "alice")
		w.ActAs = ""
		time.Sleep(4 * time.Second)
		ok(t, alice.Present(client.Presence{Own: client.Away}))
		time.Sleep(2 * time.Second)
		ok(t, alice.Present(client.Presence{}))
		time.Sleep(2 * time.Second)
		bob.received("alice", "online", "offline")
		late.received("alice", "offline")
		carol.received("alice", "online", "away", "seen")
		backend.received("alice", "online", "away", "seen")

		// A profile change reaches the blocked watcher too, as one more frame.
		_, err := w.First().Parts.Router.SendWait(ctx, room.PutRecord("demo", "alice", room.RecordProfile, "profile", "{}"))
		ok(t, err)
		time.Sleep(2 * time.Second)
		late.received("alice", "offline", "offline")

		ok(t, alice.Unblock(ctx, "", "bob"))
		time.Sleep(2 * time.Second)
		late.received("alice", "offline", "offline", "seen")
		closeClients(alice, bob.client, carol.client, late.client, backend.client)
		w.StopAll()
	})
}

func TestPresenceForSharedRooms(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w, ctx := simcluster.NewTown(t), t.Context()
		alice := w.Dial("alice", 1)
		const team = "~fra/team"
		simcluster.Say(t, alice, client.SeenBy("alice", client.SeenByRooms))
		_, err := alice.Create(ctx, team, client.AccessGroup)
		ok(t, err)
		users, watchers := []string{"member", "blocked", "invited", "contact", "stranger"}, map[string]*gazer{}
		for _, user := range users {
			c := w.Dial(user, 3)
			switch user {
			case "member", "blocked":
				simcluster.Say(t, alice, invitationTo(team, user))
				simcluster.Say(t, c, client.Message{Room: team, Kind: client.KindJoin})
			case "invited":
				simcluster.Say(t, alice, invitationTo(team, user))
			case "contact":
				simcluster.Say(t, alice, client.Message{Room: client.DirectRoom("alice", user), Content: "hello"})
			case "stranger":
				simcluster.Say(t, c, client.Message{Room: client.DirectRoom("alice", user), Content: "hello"})
			}
			ok(t, c.Close())
		}
		ok(t, alice.Block(ctx, "", "blocked"))
		ok(t, alice.Present(client.Presence{Own: client.Online}))
		time.Sleep(3 * time.Second)
		for i, user := range users {
			watchers[user] = gaze(w, user, 3-i%2, "alice")
		}
		time.Sleep(4 * time.Second)
		for user, want := range map[string]string{"member": "online", "blocked": "offline", "invited": "offline", "contact": "online", "stranger": "offline"} {
			watchers[user].received("alice", want)
		}

		simcluster.Say(t, watchers["member"].client, client.Message{Room: team, Kind: client.KindLeave})
		simcluster.Say(t, watchers["invited"].client, client.Message{Room: team, Kind: client.KindJoin})
		simcluster.Say(t, alice, client.Message{Room: client.DirectRoom("alice", "stranger"), Content: "who are you?"})
		time.Sleep(50 * time.Second)
		watchers["member"].received("alice", "online", "offline")
		watchers["invited"].received("alice", "offline", "online")
		watchers["stranger"].received("alice", "offline", "online")
		watchers["contact"].received("alice", "online")

		// Recording the last-seen time has kept the setting.
		page, err := alice.History(ctx, client.InboxRoom("alice"), 0, 1, client.Linearizable())
		if err != nil || page.SeenBy != client.SeenByRooms || page.LastSeen.IsZero() {
			t.Errorf("alice is visible to %q, last seen %v: %v", page.SeenBy, page.LastSeen, err)
		}
		simcluster.Say(t, alice, client.SeenBy("alice", client.SeenByEveryone))
		time.Sleep(2 * time.Second)
		watchers["member"].received("alice", "online", "offline", "online")
		watchers["blocked"].received("alice", "offline")
		for _, g := range watchers {
			ok(t, g.client.Close())
		}
		ok(t, alice.Close())
		w.StopAll()
	})
}

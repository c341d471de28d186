package mesh_test

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/wire"
)

// A scheduled message is sent once, on time, even if all nodes restart before then.
func TestSaidLater(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newTown(t)
		alice := w.dial("alice", 0)
		say(t, alice, client.Later("alice", client.Message{Room: "~fra/lobby", Content: "see you"}, time.Now().Add(time.Minute)))
		no := say(t, alice, client.Later("alice", client.Message{Room: "~fra/lobby", Content: "or not"}, time.Now().Add(time.Minute)))
		_, err := alice.Create(t.Context(), "~fra/over", client.AccessGroup)
		ok(t, err)
		say(t, alice, client.Later("alice", client.Message{Room: "~fra/over", Content: "to nobody"}, time.Now().Add(time.Minute)))
		say(t, alice, client.Message{Room: "~fra/over", Kind: client.KindDelete})
		say(t, alice, client.Message{Room: client.InboxRoom("alice"), Kind: client.KindRecall, Detail: &client.Detail{Target: no}})
		for _, p := range w.peers {
			w.kill(p.ID, 0)
		}
		for _, p := range w.peers {
			w.start(p.ID)
		}
		hears := w.observe(t.Context(), alice, "~fra/lobby")
		time.Sleep(50 * time.Second)
		if heard := hears.events(t); len(heard) > 0 {
			t.Errorf("before its time there is %q", heard)
		}
		time.Sleep(time.Minute)
		if heard := hears.events(t); len(heard) != 1 || !strings.HasSuffix(heard[0], " see you") {
			t.Errorf("after its time there is %q", heard)
		}
		page, err := alice.Messages(t.Context(), client.InboxRoom("alice"), client.Range{}, client.Linearizable())
		if err != nil || len(page.Events) > 0 {
			t.Errorf("the inbox has %+v, %v", page.Events, err)
		}
		_ = alice.Close()
		w.stopAll()
	})
}

// A scheduled message is still sent if its room was unreachable, and does not delay other rooms.
func TestSaidLaterAllTheSame(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, "fra", "sin")
		w.survive = geo.SurviveNone // rooms are stored only in their home region
		for _, p := range w.peers {
			w.start(p.ID)
		}
		time.Sleep(10 * time.Second)
		// These users' inboxes are always reachable.
		var users []string
		for n := 0; len(users) < 4; n++ {
			user, dir := fmt.Sprint("user", n), w.first().Directory()
			group, err := dir.Locate("demo", client.InboxRoom(user))
			ok(t, err)
			if is, _ := dir.Group(group); is.Region == "fra" {
				users = append(users, user)
			}
		}
		alice := w.dial(users[3], 0)
		w.actAs = "*"
		server := w.dial("server", 0)
		heard := map[string]*observer{}
		for _, room := range []string{"~sin/away", "~fra/quiet", "~fra/lobby"} {
			say(t, server, client.Message{Room: room, Content: "hello"})
			heard[room] = w.observe(t.Context(), server, room)
		}
		say(t, server, client.Message{Room: "~fra/quiet", Kind: client.KindMute, Detail: &client.Detail{Subject: users[3], Until: time.Now().Add(30 * time.Second)}})
		w.net.Cut([]string{"10.0.0.1"}, []string{"10.0.1.1"})
		time.Sleep(5 * time.Second)
		const all = 300 // more than one batch of attempts
		for n := range all {
			late := client.Message{Room: "~sin/away", Content: "at last", ActAs: users[n%3]}
			say(t, server, client.Later(late.ActAs, late, time.Now().Add(-25*time.Hour)))
		}
		said := func(room string, want int) {
			t.Helper()
			if is := heard[room].events(t); len(is) != want {
				t.Errorf("in %s there are %d events, and should be %d", room, len(is), want)
			}
		}
		for _, room := range []string{"~fra/quiet", "~fra/lobby"} {
			say(t, alice, client.Later(users[3], client.Message{Room: room, Content: "now"}, time.Now().Add(time.Second)))
		}
		time.Sleep(5 * time.Second)
		said("~fra/lobby", 2)
		said("~fra/quiet", 2)
		w.net.Heal()
		time.Sleep(90 * time.Second)
		said("~fra/quiet", 2)
		said("~sin/away", 1+all)
		for _, c := range []*client.Client{alice, server} {
			_ = c.Close()
		}
		w.stopAll()
	})
}

func TestRefusedScheduledMessageNeverArrives(t *testing.T) {
	atOneNode(t, func(t *testing.T, w *world, alice, bob *client.Client) {
		direct := client.DirectRoom("alice", "bob")
		rooms := []string{direct, "banned", "muted", "private", "public", "allowed"}
		add := func(room string) {
			say(t, alice, invitationTo(room, "bob"))
			say(t, bob, client.Message{Room: room, Kind: client.KindJoin})
		}
		for _, room := range rooms[1:] {
			access := client.AccessGroup
			if room == "public" {
				access = client.AccessMembers
			}
			_, err := alice.Create(t.Context(), room, access)
			ok(t, err)
			add(room)
		}
		for _, room := range rooms {
			say(t, bob, client.Later("bob", client.Message{Room: room, Content: "scheduled"}, time.Now().Add(10*time.Second)))
		}
		ok(t, alice.Block(t.Context(), "", "bob"))
		say(t, alice, client.Message{Room: "muted", Kind: client.KindMute, Detail: &client.Detail{Subject: "bob", Until: time.Now().Add(20 * time.Second)}})
		for room, kind := range map[string]client.Kind{"banned": client.KindBan, "private": client.KindKick, "public": client.KindKick} {
			say(t, alice, client.Message{Room: room, Kind: kind, Detail: &client.Detail{Subject: "bob"}})
		}
		time.Sleep(20 * time.Second)
		ok(t, alice.Unblock(t.Context(), "", "bob"))
		say(t, alice, client.Message{Room: "banned", Kind: client.KindBan, Detail: &client.Detail{Subject: "bob", Undo: true}})
		for _, room := range []string{"banned", "private", "public"} {
			add(room)
		}
		time.Sleep(70 * time.Second)
		for _, room := range rooms {
			say(t, bob, client.Message{Room: room, Content: "back"})
			if got := texts(t, alice, room); strings.Contains(got, "scheduled") != (room == "allowed") {
				t.Errorf("%s has %q", room, got)
			}
		}
	})
}

func TestScheduledMessageWaitsForMissingRoom(t *testing.T) {
	atOneNode(t, func(t *testing.T, w *world, _, bob *client.Client) {
		app, _ := w.first().Directory().App("demo")
		app.Open = false
		ok(t, w.first().Change(t.Context(), "close", directory.Change{PutApp: app}))
		say(t, bob, client.Later("bob", client.Message{Room: "lost", Content: "scheduled"}, time.Now().Add(5*time.Second)))
		time.Sleep(10 * time.Second)
		_, err := bob.Create(t.Context(), "lost", client.AccessGroup)
		ok(t, err)
		time.Sleep(70 * time.Second)
		if got := texts(t, bob, "lost"); !strings.Contains(got, "scheduled") {
			t.Errorf("the room has %q", got)
		}
	})
}

// Scheduled messages need the same permissions as immediate ones: they cannot target the directory.
func TestLaterGoesByTheRights(t *testing.T) {
	inAPI(t, directory.SystemApp, func(t *testing.T, w *world) {
		eve := w.dialOf(w.other, "eve", 0)
		change := client.Message{Room: directory.SystemRoom, Content: string(directory.Encode(directory.Change{DeleteApp: "demo"}))}
		for _, m := range []client.Message{change, client.Later("eve", change, time.Now().Add(time.Second))} {
			if _, err := eve.Publish(t.Context(), m); wire.Code(err) != wire.CodeNotFound {
				t.Errorf("eve changes the directory: %v", err)
			}
		}
		time.Sleep(10 * time.Second)
		if _, ok := w.first().Directory().App("demo"); !ok {
			t.Error("the app is deleted")
		}
		_ = eve.Close()
	})
}

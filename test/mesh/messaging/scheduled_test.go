package messaging_test

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	apiv1 "github.com/starling-im/starling/api/v1"
	"github.com/starling-im/starling/backup"
	"github.com/starling-im/starling/blob"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/wire"
)

// A scheduled message is sent once, on time, even if all nodes restart before then.
func TestSaidLater(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewTown(t)
		alice := w.Dial("alice", 0)
		simcluster.Say(t, alice, client.Later("alice", client.Message{Room: "~fra/lobby", Content: "see you"}, time.Now().Add(time.Minute)))
		no := simcluster.Say(t, alice, client.Later("alice", client.Message{Room: "~fra/lobby", Content: "or not"}, time.Now().Add(time.Minute)))
		_, err := alice.Create(t.Context(), "~fra/over", client.AccessGroup)
		ok(t, err)
		simcluster.Say(t, alice, client.Later("alice", client.Message{Room: "~fra/over", Content: "to nobody"}, time.Now().Add(time.Minute)))
		simcluster.Say(t, alice, client.Message{Room: "~fra/over", Kind: client.KindDelete})
		simcluster.Say(t, alice, client.Message{Room: client.InboxRoom("alice"), Kind: client.KindRecall, Detail: &client.Detail{Target: no}})
		for _, p := range w.Peers {
			w.Kill(p.ID, 0)
		}
		for _, p := range w.Peers {
			w.Start(p.ID)
		}
		hears := w.Observe(t.Context(), alice, "~fra/lobby")
		time.Sleep(50 * time.Second)
		if heard := hears.Events(t); len(heard) > 0 {
			t.Errorf("before its time there is %q", heard)
		}
		time.Sleep(time.Minute)
		if heard := hears.Events(t); len(heard) != 1 || !strings.HasSuffix(heard[0], " see you") {
			t.Errorf("after its time there is %q", heard)
		}
		page, err := alice.Messages(t.Context(), client.InboxRoom("alice"), client.Range{}, client.Linearizable())
		if err != nil || len(page.Events) != 1 || page.Events[0].Detail.Key != wire.CodeDeleted {
			t.Errorf("the inbox has %+v, %v", page.Events, err)
		}
		_ = alice.Close()
		w.StopAll()
	})
}

// A scheduled message is still sent if its room was unreachable, and does not delay other rooms.
func TestSaidLaterAllTheSame(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewWorld(t, "fra", "sin")
		w.Survive = geo.SurviveNone // rooms are stored only in their home region
		for _, p := range w.Peers {
			w.Start(p.ID)
		}
		time.Sleep(10 * time.Second)
		// These users' inboxes are always reachable.
		var users []string
		for n := 0; len(users) < 4; n++ {
			user, dir := fmt.Sprint("user", n), w.First().Directory()
			group, err := dir.Locate("demo", client.InboxRoom(user))
			ok(t, err)
			if is, _ := dir.Group(group); is.Region == "fra" {
				users = append(users, user)
			}
		}
		alice := w.Dial(users[3], 0)
		w.ActAs = "*"
		server := w.Dial("server", 0)
		heard := map[string]*simcluster.Observer{}
		for _, room := range []string{"~sin/away", "~fra/quiet", "~fra/lobby"} {
			simcluster.Say(t, server, client.Message{Room: room, Content: "hello"})
			heard[room] = w.Observe(t.Context(), server, room)
		}
		simcluster.Say(t, server, client.Message{Room: "~fra/quiet", Kind: client.KindMute, Detail: &client.Detail{Subject: users[3], Until: time.Now().Add(30 * time.Second)}})
		w.Net.Cut([]string{"10.0.0.1"}, []string{"10.0.1.1"})
		time.Sleep(5 * time.Second)
		const all = 300 // more than one batch of attempts
		for n := range all {
			late := client.Message{Room: "~sin/away", Content: "at last", ActAs: users[n%3]}
			simcluster.Say(t, server, client.Later(late.ActAs, late, time.Now().Add(-25*time.Hour)))
		}
		said := func(room string, want int) {
			t.Helper()
			if is := heard[room].Events(t); len(is) != want {
				t.Errorf("in %s there are %d events, and should be %d", room, len(is), want)
			}
		}
		for _, room := range []string{"~fra/quiet", "~fra/lobby"} {
			simcluster.Say(t, alice, client.Later(users[3], client.Message{Room: room, Content: "now"}, time.Now().Add(time.Second)))
		}
		time.Sleep(5 * time.Second)
		said("~fra/lobby", 2)
		said("~fra/quiet", 2)
		w.Net.Heal()
		time.Sleep(90 * time.Second)
		said("~fra/quiet", 2)
		said("~sin/away", 1+all)
		for _, c := range []*client.Client{alice, server} {
			_ = c.Close()
		}
		w.StopAll()
	})
}

func TestRefusedScheduledMessageNeverArrives(t *testing.T) {
	simcluster.AtOneNode(t, func(t *testing.T, w *simcluster.World, alice, bob *client.Client) {
		direct := client.DirectRoom("alice", "bob")
		rooms := []string{direct, "banned", "muted", "private", "public", "allowed"}
		add := func(room string) {
			simcluster.Say(t, alice, invitationTo(room, "bob"))
			simcluster.Say(t, bob, client.Message{Room: room, Kind: client.KindJoin})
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
			simcluster.Say(t, bob, client.Later("bob", client.Message{Room: room, Content: "scheduled"}, time.Now().Add(10*time.Second)))
		}
		ok(t, alice.Block(t.Context(), "", "bob"))
		simcluster.Say(t, alice, client.Message{Room: "muted", Kind: client.KindMute, Detail: &client.Detail{Subject: "bob", Until: time.Now().Add(20 * time.Second)}})
		for room, kind := range map[string]client.Kind{"banned": client.KindBan, "private": client.KindKick, "public": client.KindKick} {
			simcluster.Say(t, alice, client.Message{Room: room, Kind: kind, Detail: &client.Detail{Subject: "bob"}})
		}
		time.Sleep(20 * time.Second)
		ok(t, alice.Unblock(t.Context(), "", "bob"))
		simcluster.Say(t, alice, client.Message{Room: "banned", Kind: client.KindBan, Detail: &client.Detail{Subject: "bob", Undo: true}})
		for _, room := range []string{"banned", "private", "public"} {
			add(room)
		}
		time.Sleep(70 * time.Second)
		for _, room := range rooms {
			simcluster.Say(t, bob, client.Message{Room: room, Content: "back"})
			if got := simcluster.Texts(t, alice, room); strings.Contains(got, "scheduled") != (room == "allowed") {
				t.Errorf("%s has %q", room, got)
			}
		}
	})
}

func TestRefusedScheduledMessageStaysWithItsAuthor(t *testing.T) {
	simcluster.AtOneNode(t, func(t *testing.T, w *simcluster.World, alice, bob *client.Client) {
		_, err := alice.Create(t.Context(), "team", client.AccessGroup)
		ok(t, err)
		m := client.Later("bob", client.Message{Room: "team", Content: "my speech"}, time.Now().Add(5*time.Second))
		seq := simcluster.Say(t, bob, m)
		simcluster.Say(t, bob, m)
		time.Sleep(10 * time.Second)
		simcluster.Say(t, alice, invitationTo("team", "bob"))
		simcluster.Say(t, bob, client.Message{Room: "team", Kind: client.KindJoin})
		unsent := func(want int) []*apiv1.ScheduledMessage {
			t.Helper()
			request := &apiv1.ListScheduledMessagesRequest{User: "bob"}
			list, err := w.Backend(w.Key, simcluster.Server, 0).ListScheduledMessages(t.Context(), request)
			if err != nil || len(list.Messages) != want {
				t.Fatalf("the list is %v, %v; want %d messages", list, err, want)
			}
			return list.Messages
		}
		for _, got := range unsent(2) {
			if got.Refusal != wire.CodeNotFound || got.Message.Content != "my speech" || got.ScheduledSeq-seq > 1 {
				t.Errorf("the list has %v", got)
			}
		}
		deletion := &client.Detail{Target: unsent(2)[0].Seq}
		simcluster.Say(t, bob, client.Message{Room: client.InboxRoom("bob"), Kind: client.KindRecall, Detail: deletion})

		server := w.AsServer()
		m.ActAs, m.Detail.Undo, m.Detail.Target = "bob", true, unsent(1)[0].Seq
		if _, err := server.Publish(t.Context(), m); wire.Code(err) != wire.CodeBadRequest {
			t.Errorf("a backend marks a message as refused: %v", err)
		}
		time.Sleep(2 * time.Minute)
		if got := simcluster.Texts(t, alice, "team"); strings.Contains(got, "speech") {
			t.Errorf("the room has %q", got)
		}
		simcluster.CloseAll(alice, bob, server)
		archive := backup.Open(blob.Folder(t.TempDir()), nil)
		manifest := w.MustBackUp(archive)
		w.Replace()
		time.Sleep(15 * time.Second)
		w.MustRestore(archive, manifest, backup.RestoreOptions{})
		time.Sleep(time.Minute)
		unsent(1)
		w.Stop("iad-1")
		time.Sleep(30 * simcluster.OneDay)
		w.Start("iad-1")
		w.First().Clock().ConfirmSystem()
		time.Sleep(time.Minute)
		unsent(0)
	})
}

func TestScheduledMessageWaitsForMissingRoom(t *testing.T) {
	simcluster.AtOneNode(t, func(t *testing.T, w *simcluster.World, _, bob *client.Client) {
		app, _ := w.First().Directory().App("demo")
		app.Open = false
		ok(t, w.First().Change(t.Context(), "close", directory.Change{PutApp: app}))
		simcluster.Say(t, bob, client.Later("bob", client.Message{Room: "lost", Content: "scheduled"}, time.Now().Add(5*time.Second)))
		time.Sleep(10 * time.Second)
		_, err := bob.Create(t.Context(), "lost", client.AccessGroup)
		ok(t, err)
		time.Sleep(70 * time.Second)
		if got := simcluster.Texts(t, bob, "lost"); !strings.Contains(got, "scheduled") {
			t.Errorf("the room has %q", got)
		}
	})
}

// Scheduled messages need the same permissions as immediate ones: they cannot target the directory.
func TestLaterGoesByTheRights(t *testing.T) {
	simcluster.InAPI(t, directory.SystemApp, func(t *testing.T, w *simcluster.World) {
		eve := w.DialOf(w.Other, "eve", 0)
		change := client.Message{Room: directory.SystemRoom, Content: string(directory.Encode(directory.Change{DeleteApp: "demo"}))}
		for _, m := range []client.Message{change, client.Later("eve", change, time.Now().Add(time.Second))} {
			if _, err := eve.Publish(t.Context(), m); wire.Code(err) != wire.CodeNotFound {
				t.Errorf("eve changes the directory: %v", err)
			}
		}
		time.Sleep(10 * time.Second)
		if _, ok := w.First().Directory().App("demo"); !ok {
			t.Error("the app is deleted")
		}
		_ = eve.Close()
	})
}

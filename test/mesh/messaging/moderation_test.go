package messaging_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/wire"
)

func expectSend(w *simcluster.FunctionWorld, c *client.Client, m client.Message, wantCode string) {
	w.T.Helper()
	if _, err := c.Publish(w.T.Context(), m); wire.Code(err) != wantCode {
		w.T.Errorf("%v of type %q with %+v: got %v, want %q", m.Kind, m.Type, m.Detail, err, wantCode)
	}
}

func TestMuteCoversSignalsAndInvitations(t *testing.T) {
	simcluster.InProduction(t, []string{"fra", "iad"}, func(t *testing.T, w *simcluster.FunctionWorld) {
		const team = "~fra/team" // the clients' node has no replica of it
		alice, bob, unsubscribed, late := w.User("alice", 1), w.User("bob", 1), w.User("bob", 1), w.User("bob", 1)
		_, err := alice.Create(t.Context(), team, client.AccessMembers)
		ok(t, err)
		w.Post(bob, client.Message{Room: team, Kind: client.KindJoin})
		w.Post(bob, simcluster.Invitation(team, "carol"))
		heard, line := listen(w.BotWorld.World, alice, team, nothing), 0
		listen(w.BotWorld.World, bob, team, nothing)
		expect := func(when string, want int, senders ...*client.Client) {
			t.Helper()
			before, _ := heard.counts()
			for _, c := range senders {
				line++
				ok(t, c.SayLive(team, fmt.Sprintf("line %d from here", line)))
				time.Sleep(time.Second)
			}
			if after, _ := heard.counts(); after-before != want {
				t.Errorf("%s: %d ephemeral messages arrived, want %d", when, after-before, want)
			}
		}
		mute := func(d time.Duration) {
			w.Post(alice, client.Message{Room: team, Kind: client.KindMute, Detail: &client.Detail{Subject: "bob", Until: time.Now().Add(d)}})
			time.Sleep(200 * time.Millisecond)
		}
		time.Sleep(time.Second)
		expect("before the mute", 2, bob, unsubscribed)
		mute(10 * time.Second)
		listen(w.BotWorld.World, late, team, nothing)
		expect("muted", 0, bob, unsubscribed, late)
		expectSend(w, bob, simcluster.Invitation(team, "dave"), wire.CodeMuted)
		expectSend(w, bob, simcluster.Invitation(team, "carol"), "") // a retry
		seq := w.Post(bob, client.Message{Room: team, Kind: client.KindLeave, Content: "a last word"})
		if page, err := alice.History(t.Context(), team, seq-1, 1); err != nil || page.Events[0].Content != "" {
			t.Errorf("a muted user leaves with %+v, %v", page.Events, err)
		}
		time.Sleep(10 * time.Second)
		expect("after the mute", 3, bob, unsubscribed, late)
		mute(time.Hour)
		w.Kill("fra-1", 100)
		time.Sleep(20 * time.Second)
		expect("muted and cut off", 0, bob, late)
		expect("cut off", 1, alice)
	})
}

func TestFiltersCoverNames(t *testing.T) {
	simcluster.InProduction(t, []string{"fra"}, func(t *testing.T, w *simcluster.FunctionWorld) {
		alice, backend := w.User("alice", 0), w.BackendClient()
		_, err := alice.Create(t.Context(), "team", client.AccessGroup)
		ok(t, err)
		seq := w.Post(alice, client.Message{Room: "team", Content: "hello"})
		react := func(key string, undo bool) client.Message {
			return client.Message{Room: "team", ActAs: "alice", Kind: client.KindReact, ID: fmt.Sprint(key, undo), Detail: &client.Detail{Target: seq, Key: key, Undo: undo}}
		}
		typed := func(name string) client.Message { return client.Message{Room: "team", Type: name, Content: "{}"} }
		w.Post(alice, react("darn", false))
		setDisplayName(t, w.User("darn", 0), "D")
		w.PutHook("1", directory.Hook{Name: "rude", Kind: directory.Filter, Words: []string{"darn"}, Domains: []string{"*"}, Mask: true})

		for _, m := range []client.Message{
			react("you darn", false), react("https://spam.com", false), typed("you darn"), typed("com.darn.app"), typed("https://spam.com"), simcluster.Invitation("team", "you darn"),
			{Room: "team", Kind: client.KindSet, Content: "x", Detail: &client.Detail{Key: "darn"}},
		} {
			expectSend(w, alice, m, wire.CodeRejected)
		}
		for _, m := range []client.Message{
			react("darn", false), react("darn", true), react("👍", false), typed("com.example.app"), simcluster.Invitation("team", "darn"), simcluster.Invitation("team", "bob@example.com"),
		} {
			expectSend(w, alice, m, "")
		}
		expectSend(w, backend, react("darn it", false), wire.CodeRejected)
		expectSend(w, backend, typed("darn"), "")
		if _, err := alice.Create(t.Context(), "darn you", client.AccessGroup); wire.Code(err) != wire.CodeRejected {
			t.Errorf("creating a room with a listed word: %v", err)
		}
		_, err = backend.Create(t.Context(), "darn you", client.AccessGroup)
		ok(t, err)
	})
}

func TestInvitationCreatesNoUser(t *testing.T) {
	simcluster.InProduction(t, []string{"fra"}, func(t *testing.T, w *simcluster.FunctionWorld) {
		alice := w.User("alice", 0)
		_, err := alice.Create(t.Context(), "team", client.AccessGroup)
		ok(t, err)
		for _, user := range []string{"bob", "invited", "kicked"} {
			w.Post(alice, simcluster.Invitation("team", user))
		}
		w.Post(w.User("carol", 0), client.Message{Room: client.DirectRoom("carol", "addressed"), Content: "hello"})
		time.Sleep(2 * time.Second)
		w.Post(alice, client.Message{Room: "team", Kind: client.KindKick, Detail: &client.Detail{Subject: "kicked"}})
		w.Post(alice, client.Message{Room: "team", Content: "hello", Detail: &client.Detail{Mentions: []string{"invited", "mentioned"}}})
		w.Post(w.User("bob", 0), client.Message{Room: "team", Kind: client.KindJoin})
		time.Sleep(2 * time.Second)

		w.SetProfileSetting("user_search=users")
		page, err := admin.ListUsers.Call(t.Context(), alice, admin.ListUsersArgs{})
		ok(t, err)
		if !slices.EqualFunc(page.Users, []string{"addressed", "alice", "bob", "carol"}, func(p admin.Profile, user string) bool { return p.User == user }) {
			t.Errorf("the app has the users %+v", page.Users)
		}
		list, err := admin.Profiles.Call(t.Context(), alice, admin.ProfilesArgs{Users: []string{"bob", "invited", "kicked", "mentioned"}})
		if err != nil || !slices.Equal(list.Unknown, []string{"invited", "kicked", "mentioned"}) {
			t.Errorf("unknown users: %q, %v", list.Unknown, err)
		}
	})
}

package access_test

import (
	"encoding/json"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/grant"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// An app limits how long users may edit and delete messages; its servers have no limit.
func TestAppsSayForHowLong(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewWorld(t, "fra")
		w.Start("fra-1")
		defer w.StopAll()
		alice := w.Dial("alice", 0)
		w.ActAs = "*"
		bot := w.Dial("bot", 0)
		set := func(want starling.AppInfo, args ...string) {
			t.Helper()
			answer, err := w.Nodes["fra-1"].Node.Operate(t.Context(), "apps.set", append([]string{time.Now().String(), "demo"}, args...)...)
			var is []starling.AppInfo
			if err != nil || json.Unmarshal(answer, &is) != nil || len(is) != 1 || is[0].EditS != want.EditS || is[0].RecallS != want.RecallS || is[0].Guests != want.Guests {
				t.Fatalf("%v makes %s, %v, want %+v", args, answer, err, want)
			}
		}
		// try sends a message, waits and then modifies it.
		try := func(c *client.Client, kind client.Kind, after time.Duration, want string) {
			t.Helper()
			m := client.Message{Room: "lobby", Kind: kind, Detail: &client.Detail{Target: simcluster.Say(t, c, client.Message{Room: "lobby", Content: "x"})}}
			if kind == client.KindEdit {
				m.Content = "y"
			}
			time.Sleep(after)
			if _, err := c.Publish(t.Context(), m); wire.Code(err) != want {
				t.Errorf("kind %v after %v: %v, want %q", kind, after, err, want)
			}
		}
		try(alice, client.KindEdit, 24*time.Minute, "")
		try(alice, client.KindRecall, time.Minute, "")
		try(alice, client.KindRecall, 3*time.Minute, wire.CodeTooLate)
		set(starling.AppInfo{EditS: 60, RecallS: 120}, "edit=60")
		try(alice, client.KindEdit, 30*time.Second, "")
		try(alice, client.KindEdit, 2*time.Minute, wire.CodeTooLate)
		try(bot, client.KindEdit, 2*time.Minute, "")
		set(starling.AppInfo{EditS: 60, RecallS: 0}, "recall=0")
		try(alice, client.KindRecall, 20*time.Minute, "")
		set(starling.AppInfo{RecallS: 30, Guests: true}, "recall=30", "edit=0", "guests=yes")
		try(alice, client.KindRecall, time.Minute, wire.CodeTooLate)
		for _, bad := range []string{"edit", "edit=-1", "guests=maybe", "recall=4294967296", "colour=red"} {
			if _, err := w.Nodes["fra-1"].Node.Operate(t.Context(), "apps.set", "bad", "demo", bad); wire.Code(err) != wire.CodeBadRequest {
				t.Errorf("%s: %v", bad, err)
			}
		}
		ok(t, alice.Close())
		ok(t, bot.Close())
	})
}

// Guests can send where non-members can. They cannot create rooms or be members.
func TestGuestsAreOutsiders(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g := newGrants(t)
		defer g.close()
		alice := g.Dial("alice", 0)
		for name, access := range map[string]client.Access{"ours": client.AccessGroup, "readable": client.AccessMembers} {
			_, err := alice.Create(t.Context(), name, access)
			ok(t, err)
			simcluster.Say(t, alice, client.Message{Room: name, Content: "hello"})
		}
		guest := g.who["guest"]
		for _, c := range []struct {
			action string
			room   string
			want   string
		}{
			{"message", "lobby", ""}, {"react", "lobby", ""}, {"message", "new", wire.CodeNotFound}, {"message", "ours", wire.CodeNotFound},
			{"message", "readable", wire.CodeNotMember}, {"join", "lobby", wire.CodeForbidden}, {"message", room.DirectID("alice", guest.Welcome.User), wire.CodeNotFound},
		} {
			f := guest.Ask(wants(t, grant.Action("Publish:"+c.action), "", c.room, c.action+c.room))
			if code := f.GetError().GetCode(); code != c.want {
				t.Errorf("%s in %s: %v, want %q", c.action, c.room, f, c.want)
			}
		}
		cfg := g.ClientConfig(g.Key, "", nil, func() string { return "10.0.0.99" }, 0)
		cfg.Token, cfg.GuestOf, cfg.Transport = nil, "demo", client.WebSocket
		c, err := client.Dial(t.Context(), cfg)
		ok(t, err)
		if page, err := c.History(t.Context(), "lobby", 0, 0); err != nil || page.Head != 3 {
			t.Errorf("a guest of the client library reads %+v, %v", page, err)
		}
		ok(t, c.Close())
		for name, want := range map[string]int{"lobby": 3, "readable": 2, "ours": 0} {
			if page := guest.Ask(wants(t, "History", "", name, "")).GetPage(); len(page.GetEvents()) != want {
				t.Errorf("a guest reads %v in %s, want %d events", page, name, want)
			}
		}
		ok(t, alice.Close())
	})
}

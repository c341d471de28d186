package access_test

import (
	"strings"
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/wire"
)

func TestOnlyTheBackendStartsReservedConversations(t *testing.T) {
	inTeam(t, func(t *testing.T, w team) {
		to := func(from, user string) client.Message {
			return client.Message{Room: client.DirectRoom(from, user), Content: "hello"}
		}
		backend := w.backend()
		simcluster.Say(t, w.bob, to("bob", "old"))
		for _, useless := range []string{"inbox/*", "dm/bob"} {
			if err := setDemo(w.World, "reserved_rooms="+useless); wire.Code(err) != wire.CodeBadRequest {
				t.Errorf("the pattern %s: %v", useless, err)
			}
		}
		ok(t, setDemo(w.World, "reserved_rooms=dm/*"))
		expectCode(t, w.bob, to("bob", "cy"), wire.CodeForbidden)
		own, err := admin.OwnPermissions.Call(t.Context(), w.bob, admin.OwnPermissionsArgs{Room: to("bob", "cy").Room})
		if err != nil || own.CreateBySending {
			t.Errorf("bob's permissions: %+v, %v", own, err)
		}

		// A block creates the room, but is no way around the rule. Nor is a scheduled message.
		ok(t, w.bob.Block(t.Context(), "", "cy"))
		ok(t, w.bob.Unblock(t.Context(), "", "cy"))
		expectCode(t, w.bob, to("bob", "cy"), wire.CodeForbidden)
		expectCode(t, w.bob, setting(to("bob", "cy").Room, "title", "hello"), wire.CodeForbidden)
		simcluster.Say(t, w.bob, client.Later("bob", to("bob", "cy"), time.Now().Add(time.Second)))
		time.Sleep(10 * time.Second)
		expectCode(t, w.cy, to("bob", "cy"), wire.CodeForbidden)

		expectCode(t, backend, as("cy", to("bob", "cy")), "")
		imported := as("bob", to("bob", "imported"))
		imported.Detail = &client.Detail{Sent: time.Now()}
		expectCode(t, backend, imported, "")
		for _, user := range []string{"cy", "old", "imported", "bob"} {
			expectCode(t, w.bob, to("bob", user), "")
		}
		w.erase("old") // the cluster's own rooms have IDs of direct conversations
	})
}

// The app is open, so a message to an unused ID would create a public room.
func TestMessageWithActAsCreatesNoReservedRoom(t *testing.T) {
	inTeam(t, func(t *testing.T, w team) {
		backend := w.backend()
		ok(t, setDemo(w.World, "reserved_rooms=order-*"))
		early := client.Message{Room: "order-1", Content: "mine"}
		expectCode(t, backend, as("bob", early), wire.CodeNotFound)
		expectCode(t, backend, as("bob", client.Message{Room: "lobby", Content: "not reserved"}), "")
		creation := client.Message{Room: "order-1", Kind: client.KindCreate, Access: client.AccessGroup}
		expectCode(t, backend, as("bob", creation), "")
		expectCode(t, backend, as("bob", early), "")
	})
}

func TestReservedConversationsNeedLevel8(t *testing.T) {
	inOneNodeKeys(t, int(directory.LevelRelease07), func(t *testing.T, w *simcluster.World) {
		if err := setDemo(w, "reserved_rooms=dm/*"); wire.Code(err) != wire.CodeUnavailable {
			t.Errorf("got %v", err)
		}
	})
}

// expectUserSearch checks whether bob can list ann and read her custom field. He always sees her status.
func expectUserSearch(w *simcluster.World, when string, want bool) {
	w.T.Helper()
	ann, bob := relay.Peer{App: "demo", User: "ann"}, relay.Peer{App: "demo", User: "bob"}
	_, err := w.AskAs(ann, "users.set", "", `{"name":"Ann","fields":{"district":"North","_status":"away"}}`)
	ok(w.T, err)
	if _, err := w.AskAs(bob, "users.list"); (err == nil) != want {
		w.T.Errorf("%s, listing users gives %v", when, err)
	}
	for reader, sees := range map[relay.Peer]bool{bob: want, ann: true, {App: "demo", User: "shop", ActAs: true}: true} {
		profile, err := w.AskAs(reader, "users.profiles", `["ann"]`)
		if strings.Contains(profile, "North") != sees || !strings.Contains(profile, "away") {
			w.T.Errorf("%s, %s reads %s, %v", when, reader.User, profile, err)
		}
	}
}

func TestUsersFindEachOtherOnlyInATeamChat(t *testing.T) {
	inOneNodeKeys(t, 0, func(t *testing.T, w *simcluster.World) {
		expectUserSearch(w, "in an open app", false)
		for _, step := range []struct {
			settings string
			want     bool
		}{
			{"chat_page=yes", false}, {"team_domain=chat.example", true}, {"user_search=backend", false},
			{"user_search=auto", true}, {"chat_page=no", false}, {"user_search=users", true}, {"calls=yes", true},
		} {
			ok(t, setDemo(w, step.settings))
			expectUserSearch(w, "after "+step.settings, step.want)
		}
	})
}

// Release 0.7.0 stored user_search=users with the other defaults of a team.
func TestFormerTeamLosesUserSearchAtLevel8(t *testing.T) {
	inOneNodeKeys(t, int(directory.LevelRelease07), func(t *testing.T, w *simcluster.World) {
		ok(t, setDemo(w, "team_domain=chat.example", "user_search=users"))
		expectUserSearch(w, "at level 7", true)
		w.StopAll()
		w.MaxFeatureLevel = 0
		w.Start("fra-1")
		time.Sleep(15 * time.Second)
		ok(t, setDemo(w, "calls=yes"))
		expectUserSearch(w, "at level 8", false)
		ok(t, setDemo(w, "user_search=users"))
		expectUserSearch(w, "on request", true)
		shown := simcluster.OperateFirst(w, admin.ShowApps, admin.ShowAppsArgs{App: "demo"})[0]
		if shown.UserSearch != "users" {
			t.Errorf("the app shows %q", shown.UserSearch)
		}
	})
}

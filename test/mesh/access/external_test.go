package access_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

const (
	// secretWord is in all that an external user must not see.
	secretWord = "classified"
	// firstMessage is the seq of the first message in the rooms finance and hallway.
	firstMessage = 3
)

func giving(channels ...string) admin.ExternalChange {
	return admin.ExternalChange{External: new(true), Give: channels}
}

func taking(channels ...string) admin.ExternalChange { return admin.ExternalChange{Take: channels} }

func removing(kind client.Kind, from, user string) client.Message {
	return client.Message{Room: from, Kind: kind, Detail: &client.Detail{Subject: user}}
}

var promoting = admin.ExternalChange{External: new(false)}

func setExternal(w *simcluster.World, user string, change admin.ExternalChange) {
	w.T.Helper()
	simcluster.OperateFirst(w, admin.SetExternalUser, admin.SetExternalUserArgs{App: "demo", User: user, Change: change})
}

func expectExternals(w *simcluster.World, want string) {
	w.T.Helper()
	var got []string
	for _, u := range simcluster.OperateFirst(w, admin.ExternalUsers, admin.ExternalUsersArgs{App: "demo"}) {
		got = append(got, fmt.Sprint(u.User, u.Channels))
	}
	if strings.Join(got, " ") != want {
		w.T.Errorf("the external users are %q, want %q", got, want)
	}
}

// expectReads checks which of some rooms a client can read.
func expectReads(t *testing.T, c *client.Client, rooms, want string) {
	t.Helper()
	got := slices.DeleteFunc(strings.Fields(rooms), func(name string) bool {
		page, err := c.History(t.Context(), name, 0, 0)
		return err != nil || len(page.Events) == 0
	})
	if strings.Join(got, " ") != want {
		t.Errorf("%s reads %q, want %q", c.User(), got, want)
	}
}

// An externalTeam is a team whose vendor was given only website, which bob owns. Zed, who is online, owns
// the public channel finance and the open room hallway.
type externalTeam struct {
	team
	vendor, zed *client.Client
	secretFile  client.File
}

func inExternalTeam(t *testing.T, test func(*testing.T, externalTeam)) {
	inTeam(t, func(t *testing.T, x team) {
		x.ConsoleOperate("apps.set", "external", "demo", "user_search=users", "chat_page=yes", "calls=yes", "e2ee=yes")
		w := externalTeam{team: x, zed: x.DialForTest("zed", 0)}
		_, err := w.zed.SetProfile(t.Context(), "", client.ProfileUpdate{Name: new("Zedediah " + secretWord)})
		ok(t, err)
		ok(t, w.zed.SetPresence(client.Presence{Own: client.Online}))
		for name, access := range map[string]client.Access{"finance": client.AccessMembers, "hallway": client.AccessOpen} {
			simcluster.Say(t, w.zed, client.Message{Room: name, Kind: client.KindCreate, Access: access})
			simcluster.Say(t, w.zed, setting(name, "title", "Zedediah's "+secretWord))
			simcluster.Say(t, w.zed, client.Message{Room: name, Content: "Zedediah's " + secretWord + " budget"})
		}
		w.secretFile, _ = w.Send(w.zed, "finance", secretWord+".txt", []byte(secretWord))
		simcluster.Say(t, w.bob, client.Message{Room: "website", Kind: client.KindCreate, Access: client.AccessMembers})
		simcluster.Say(t, w.bob, client.Message{Room: "website", Content: "launch day"})
		setExternal(w.World, "vendor", giving("website"))
		w.vendor = w.DialForTest("vendor", 0)
		time.Sleep(10 * time.Second)
		test(t, w)
	})
}

// expectRooms checks the channels in a user's list.
func (w externalTeam) expectRooms(user, want string) {
	w.T.Helper()
	time.Sleep(5 * time.Second)
	list, _, err := w.DialForTest(user, 0).Conversations(w.T.Context(), 0)
	ok(w.T, err)
	var got []string
	for _, c := range list {
		if room.Parties(c.Room) == nil {
			got = append(got, c.Room)
		}
	}
	if slices.Sort(got); strings.Join(got, " ") != want {
		w.T.Errorf("the list of %s has %q, want %q", user, got, want)
	}
}

func TestExternalUserMeetsThePeopleOfTheirChannels(t *testing.T) {
	inExternalTeam(t, func(t *testing.T, w externalTeam) {
		w.expectRooms("vendor", "website")
		expectReads(t, w.vendor, "general finance hallway ops website", "website")
		simcluster.Say(t, w.cy, client.Message{Room: "website", Kind: client.KindJoin})
		simcluster.Say(t, w.cy, client.Message{Room: "website", Kind: client.KindLeave})
		mentions := &client.Detail{Mentions: []string{"bob", "zed"}}
		simcluster.Say(t, w.vendor, client.Message{Room: "website", Content: "hi", Detail: mentions})
		time.Sleep(10 * time.Second)

		users := []string{"bob", "cy", "vendor", "zed"}
		profiles, err := admin.Profiles.Call(t.Context(), w.vendor, admin.ProfilesArgs{Users: users})
		if err != nil || len(profiles.Profiles) != 3 || !slices.Equal(profiles.Unknown, []string{"zed"}) {
			t.Errorf("a member, a former member, the user and someone whom they have mentioned: %+v, %v", profiles, err)
		}
		const contacts = `{"users":[{"user":"bob","version":0},{"user":"vendor","version":0,"external":true}]}`
		if got := expectAnswer(t, w.vendor, "", "users.list"); got != contacts {
			t.Errorf("the external user lists %s", got)
		}
		for _, request := range []string{"users.list vendor", `users.profiles ["vendor"]`} {
			if got := expectAnswer(t, w.zed, "", request); !strings.Contains(got, `"external":true`) {
				t.Errorf("%s does not show a colleague that the user is external: %s", request, got)
			}
		}
		if hits, err := w.vendor.Search(t.Context(), client.Search{Query: "launch"}); err != nil || len(hits.Hits) != 1 {
			t.Errorf("a search of the own channel: %+v, %v", hits, err)
		}

		tell := func(from *client.Client, to string) client.Message {
			return client.Message{Room: client.DirectRoom(from.User(), to), Content: "hello"}
		}
		simcluster.Say(t, w.vendor, tell(w.vendor, "bob"))
		simcluster.Say(t, w.bob, tell(w.bob, "vendor"))
		later := client.Later("vendor", tell(w.vendor, "zed"), time.Now().Add(time.Minute))
		simcluster.ExpectCode(t, w.vendor, "to a former member", tell(w.vendor, "cy"), wire.CodeForbidden)
		simcluster.ExpectCode(t, w.vendor, "scheduled for a stranger", later, wire.CodeForbidden)
		simcluster.ExpectCode(t, w.zed, "from a stranger", tell(w.zed, "vendor"), wire.CodeForbidden)
		simcluster.ExpectCode(t, w.bob, "an invitation", simcluster.Invitation("board", "vendor"), wire.CodeForbidden)
		expectAnswer(t, w.vendor, wire.CodeForbidden, "e2ee.missing "+client.DirectRoom("vendor", "zed"))

		var seen sync.Map
		ok(t, w.bob.SetPresence(client.Presence{Own: client.Online}))
		ok(t, w.vendor.SetPresence(client.Presence{
			Watch: []string{"bob", "zed"}, Each: func(user string, s client.State, _ time.Time) { seen.Store(user, s) },
		}))
		time.Sleep(10 * time.Second)
		bob, _ := seen.Load("bob")
		if zed, shown := seen.Load("zed"); bob != client.Online || shown {
			t.Errorf("the external user sees a member as %v, and a stranger as %v", bob, zed)
		}
	})
}

func TestBecomingExternalReachesOpenSessions(t *testing.T) {
	inExternalTeam(t, func(t *testing.T, w externalTeam) {
		const rooms = "board finance general hallway ops website"
		feed, err := w.cy.Follow(t.Context(), "finance", 0)
		ok(t, err)
		simcluster.Heard(t, feed)
		simcluster.Say(t, w.cy, client.Marking("cy", client.MarkPinned, client.Conversation{Room: "hallway", Pinned: true}))
		file, _ := w.Send(w.cy, "hallway", "plan.txt", []byte("plan"))
		link := simcluster.Query[admin.FileInfo](t, w.cy, "files.show", "hallway", file.ID).URL
		w.ExpectURLStatus("a full member", 0, http.StatusOK, link)
		w.expectRooms("cy", "board general hallway ops")

		setExternal(w.World, "cy", giving("ops", "website"))
		simcluster.Say(t, w.zed, client.Message{Room: "finance", Content: "afterwards"})
		w.expectRooms("cy", "ops website")
		if e, err := feed.Next(t.Context()); err == nil {
			t.Errorf("the open subscription has delivered %q", e.Content)
		}
		expectReads(t, w.cy, rooms, "ops website")
		expectRoom(w.World, "board", "bob:owner")
		w.ExpectURLStatus("external", 0, http.StatusForbidden, link)

		setExternal(w.World, "cy", taking("ops"))
		simcluster.Say(t, w.bob, removing(client.KindKick, "website", "cy"))
		w.expectRooms("cy", "")
		expectReads(t, w.cy, rooms, "")
		expectExternals(w.World, "cy[] vendor[website]")

		setExternal(w.World, "cy", giving("board", "ops"))
		w.expectRooms("cy", "board ops")
		setExternal(w.World, "cy", promoting)
		time.Sleep(5 * time.Second)
		expectReads(t, w.cy, rooms, rooms)
		expectExternals(w.World, "vendor[website]")
	})
}

func TestAdministratorsManageExternalUsers(t *testing.T) {
	inExternalTeam(t, func(t *testing.T, w externalTeam) {
		for request, code := range map[string]string{
			`vendor {"give":["board"]}`:              wire.CodeNotFound,
			`vendor {"give":["nowhere"]}`:            wire.CodeNotFound,
			`vendor {"give":["inbox/ann"]}`:          wire.CodeBadRequest,
			`vendor {"give":["ops"],"take":["ops"]}`: wire.CodeBadRequest,
			`cy {"give":["ops"]}`:                    wire.CodeConflict,
			`ann {"external":true}`:                  wire.CodeConflict,
			`bob {"external":true}`:                  wire.CodeForbidden, // he owns the private room
			`typo {"external":true}`:                 wire.CodeNotFound,
		} {
			expectAnswer(t, w.ann, code, "team.external.set "+request)
		}
		expectAnswer(t, w.vendor, wire.CodeForbidden, `team.external.set vendor {"external":false}`)
		vendor := admin.AdministratorArgs{App: "demo", User: "vendor"}
		_, err := simcluster.OperateOn(w.World, "fra-1", admin.AddAdministrator, vendor)
		if wire.Code(err) != wire.CodeConflict {
			t.Errorf("making an external user an administrator: %v", err)
		}
		simcluster.Say(t, w.zed, removing(client.KindBan, "finance", "vendor"))
		expectAnswer(t, w.ann, wire.CodeForbidden, `team.external.set vendor {"give":["finance"]}`)
		expectExternals(w.World, "vendor[website]")

		setExternal(w.World, "vendor", giving("board"))
		simcluster.Say(t, w.ann, client.Message{Room: "legal", Kind: client.KindCreate, Access: client.AccessGroup})
		got := expectAnswer(t, w.ann, "", `team.external.set vendor {"give":["general","legal"],"take":["website"]}`)
		want := `{"external":true,"channels":[{"room":"general","title":"general"},{"room":"legal"}],"unlisted":1}`
		if got != want {
			t.Errorf("got %s, want %s", got, want)
		}
		w.expectRooms("vendor", "board general legal")
		setExternal(w.World, "vendor", giving("website"))
		if got := expectAnswer(t, w.ann, "", "team.suspend bob"); !strings.Contains(got, `"ownerless":["website"]`) {
			t.Errorf("a leaver's channel must not pass to an external user: %s", got)
		}
	})
}

func TestImportRespectsEarlierDecisionsOnExternalUsers(t *testing.T) {
	inExternalTeam(t, func(t *testing.T, w externalTeam) {
		imports := func(wantSkipped ...string) {
			channels := map[string][]string{"ann": nil, "cy": {"ops", "not-yet"}, "vendor": {"website"}}
			args := admin.ImportExternalUsersArgs{App: "demo", Channels: channels}
			skipped := simcluster.OperateFirst(w.World, admin.ImportExternalUsers, args)
			if !slices.Equal(skipped, wantSkipped) {
				t.Errorf("the import has skipped %q, want %q", skipped, wantSkipped)
			}
		}
		setExternal(w.World, "vendor", taking("website"))
		imports("ann")
		expectExternals(w.World, "cy[not-yet ops] vendor[]")
		setExternal(w.World, "cy", promoting)
		imports("ann", "cy")
		expectExternals(w.World, "vendor[]")
	})
}

func TestImportKeepsOwnedRoomsAndReopensNoChannel(t *testing.T) {
	inExternalTeam(t, func(t *testing.T, w externalTeam) {
		dee := w.DialForTest("dee", 0)
		w.DialForTest("eve", 0) // she joins general
		_, err := dee.Create(t.Context(), "plans", client.AccessGroup)
		ok(t, err)
		time.Sleep(2 * time.Second)
		setExternal(w.World, "eve", admin.ExternalChange{External: new(true), Give: []string{"website"}})

		channels := map[string][]string{"dee": {"website"}, "eve": {"general", "website"}}
		args := admin.ImportExternalUsersArgs{App: "demo", Channels: channels}
		if skipped := simcluster.OperateFirst(w.World, admin.ImportExternalUsers, args); len(skipped) > 0 {
			t.Errorf("the import has left %q full members", skipped)
		}
		expectExternals(w.World, "dee[plans website] eve[website] vendor[website]")
		expectReads(t, w.DialForTest("dee", 0), "general plans website", "plans website")
	})
}

func TestInviteAnExternalUser(t *testing.T) {
	inExternalTeam(t, func(t *testing.T, w externalTeam) {
		w.ConsoleOperate("apps.set", "invites", "demo", "user_invites=yes")
		d := w.SignInDesk(0)
		ann, bob := d.Redeems(d.Invitation("ann", "")), d.Redeems(d.Invitation("bob", ""))
		invites := func(want string, by simcluster.SignedDevice, fields string) (made struct{ User, Code string }) {
			t.Helper()
			body := d.Posts(want, "/v1/sign-in/invite", fmt.Sprintf(`{"secret":%q,"name":"Sue",%s}`, by.Secret, fields))
			ok(t, json.Unmarshal([]byte(body), &made))
			return made
		}
		invites("403", bob, `"external":true,"channels":["website"]`)
		invites("404", ann, `"external":true,"channels":["board"]`)
		invites("404", ann, `"channels":["website"]`)
		invites(`200.*"link"`, ann, `"email":"early@example.org"`)
		if made := invites("200.*other_kind", ann, `"email":"early@example.org","external":true`); made.Code != "" {
			t.Error("a request for an external user has returned a full member's link")
		}
		sue := invites("200", ann, `"external":true,"channels":["website"]`)
		token := d.Redeems(sue.Code).Token
		d.Calls(`200.*"launch day`, token, "ListMessages", `{"room":"website"}`)
		d.Calls("404", token, "ListMessages", `{"room":"general"}`)
		w.expectRooms(sue.User, "website")
	})
}

package access_test

import (
	"crypto/rand"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/grant"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// answers are the frames that only a server sends, plus Hello, which precedes authentication.
var answers = strings.Fields("Hello Welcome Error Ack Followed Events Page Answer Goaway Expiring Refreshed Signals Pong Pending ListUpdate Appended Delta")

// TestTableIsWhole checks that the permission table covers every possible request: frames, kinds,
// queries and the routes of the admin socket.
func TestTableIsWhole(t *testing.T) {
	there := map[grant.Action]bool{}
	frames := new(wire.Frame).ProtoReflect().Descriptor().Oneofs().Get(0).Fields()
	for i := range frames.Len() {
		name := string(frames.Get(i).Message().Name())
		if name != "Publish" && name != "Query" && !slices.Contains(answers, name) {
			there[grant.Action(name)] = true
		}
	}
	for number := range wire.Kind_name {
		if number > 0 {
			there[grant.Publish(room.Kind(number))] = true
		}
	}
	for _, what := range simcluster.QueryNames(t) {
		there[grant.Query(what)] = true
	}
	for _, route := range adminRoutes(t) {
		there[grant.Admin(route)] = true
	}
	all := grant.Actions()
	for a := range there {
		if !slices.Contains(all, a) {
			t.Errorf("%s is not in the table, so that nobody may do it", a)
		}
	}
	for _, a := range all {
		if !there[a] {
			t.Errorf("%s is in the table, and does not exist", a)
		}
	}
	t.Logf("%d actions", len(there))
}

// ofApp matches app-wide queries, and lateApp those in which the app is not the first argument.
var (
	ofApp   = regexp.MustCompile(`^Query:(audit|users\.external(\.(set|import))?|team\.(users|invitations|admins\.(add|remove)|external(\.set)?|suspend|channels\.(set|role|delete))|apps\.admins(\.(add|remove))?|channels|nodes\.nearest|e2ee\.(register|devices|revoke|backup(\.(create|update|delete))?)|messages\.(save|unsave|saved)|signins(\.(invite|mail|end|address\.import))?|rooms\.find|users\.suspend(ed)?|uplink|permissions|rooms(\.involving)?|rooms\.missing|files\.(unused|delete-unused)|users\.(block|unblock|blocks|disconnect|online|forget|home(\.set)?|profiles|set|avatar\.set|list)|push\.(config|configure|key|register|unregister|devices|test|results|preferences(\.set)?)|reports|reports\.close|apps\.(show|usage|keys|set)|hooks(\.(put|delete|secret|test|replay|entries))?|bots(\.(put|show|budget|delete|test))?|functions(\.(show|upload|deploy|rollback|delete|secrets\.(put|delete)|logs|failures|replay))?|knowledge(\.(add|remove|sources|search|embed|model|model\.set))?)$`)
	lateApp = regexp.MustCompile(`^(apps\.(usage|set)|hooks\.(put|delete|secret)|bots\.test)$`)
)

// queryArgs returns the arguments of a query for wants.
func queryArgs(what, app, name, id string) []string {
	args := []string{app, name, "fra"}
	if lateApp.MatchString(what) {
		args = []string{id, app, name}
	} else if what == "nodes.nearest" {
		args = []string{"{}"}
	} else if what == "rooms.reactions" {
		args = []string{name, "1"}
	} else if what == "messages.save" || what == "messages.unsave" {
		args = []string{name, "1"}
		if app == "demo" { // the table covers the call, and its handler the room
			args[0] = "lobby"
		}
	} else if what == "rooms.reach" {
		args = []string{name, `["bob"]`}
	} else if what == "calls.sync" || what == "calls.group" {
		args = []string{name, `{"action":"get"}`}
	} else if what == "messages.link-preview" {
		args = []string{name, "1", "https://news.test/"}
	} else if what == "rooms.show" || what == "rooms.readers" || what == "permissions" {
		args = args[1:2]
	} else if what == "e2ee.claim" {
		args = []string{name, "[]"}
	} else if what == "e2ee.backup" || what == "e2ee.backup.delete" {
		args = nil
	} else if strings.HasPrefix(what, "e2ee.backup.") || what == "e2ee.register" || what == "e2ee.revoke" || what == "e2ee.devices" {
		args = []string{"{}"}
	} else if what == "rooms.webhooks" || what == "e2ee.room" || what == "e2ee.missing" {
		args = []string{name}
	} else if strings.HasPrefix(what, "rooms.webhooks.") {
		args = []string{name, " "} // not a name, so that the answer has no random ID
	} else if what == "channels" {
		args = []string{"secret"}
	} else if what == "files.show" {
		args = []string{name, strings.Repeat("0", 64)}
	} else if what == "upload.begin" {
		args = []string{name, "a.txt", "5", strings.Repeat("0", 64)}
	} else if what == "reports.add" {
		args = []string{name, "1", "spam", ""}
	} else if what == "bots.approve" {
		args = []string{name, "1", "call", "true"}
	} else if what == "messages.search" {
		args = []string{"only", name}
	} else if what == "functions.call" {
		args = []string{name, "poll", id}
	} else if what == "users.block" || what == "users.unblock" {
		args = []string{rand.Text()}
	} else if what == "signins.end" {
		args = []string{strings.Repeat("A", 16)}
	} else if what == "users.profiles" {
		args = []string{`["bob"]`}
	} else if what == "users.list" || what == "rooms.involving" {
		args = []string{"bob"}
	} else if what == "users.set" || what == "users.avatar.set" {
		args = []string{"", `{"name":"x"}`}
	} else if what == "push.register" {
		args = []string{"phone", `{"provider":"other","address":"x"}`}
	} else if what == "users.blocks" || what == "messages.saved" || what == "signins" || what == "rooms" {
		args = nil
	}
	return args
}

// wants returns the best frame for an action that a client who knows the existing data could build.
func wants(t *testing.T, a grant.Action, app, name, id string) *wire.Frame {
	if what, ok := strings.CutPrefix(string(a), "Query:"); ok {
		return &wire.Frame{Body: &wire.Frame_Query{Query: &wire.Query{What: what, App: app, Args: queryArgs(what, app, name, id)}}}
	}
	if kind, ok := strings.CutPrefix(string(a), "Publish:"); ok {
		p := &wire.Publish{Room: name, ClientMsgId: id, Content: "x"}
		for p.Kind = 1; room.Kind(p.Kind).String() != kind; p.Kind++ {
		}
		switch room.Kind(p.Kind) {
		case room.Edit, room.Recall, room.Pin:
			p.Detail = &wire.Detail{TargetSeq: 1}
		case room.React:
			p.Detail = &wire.Detail{TargetSeq: 1, Key: "+"}
		case room.Invite, room.Kick, room.Ban, room.Mute:
			p.Detail = &wire.Detail{Subject: "bob"}
		case room.Appoint:
			p.Detail = &wire.Detail{Subject: "bob", Role: wire.Role_ROLE_OWNER}
		case room.Set:
			p.Detail = &wire.Detail{Key: "title"}
		}
		if p.Detail != nil && room.Kind(p.Kind) != room.Edit && room.Kind(p.Kind) != room.Set {
			p.Content = ""
		}
		return &wire.Frame{Body: &wire.Frame_Publish{Publish: p}}
	}
	f := map[grant.Action]*wire.Frame{
		"Ping":         {Body: &wire.Frame_Ping{Ping: &wire.Ping{}}},
		"Unfollow":     {Body: &wire.Frame_Unfollow{Unfollow: &wire.Unfollow{}}},
		"Refresh":      {Body: &wire.Frame_Refresh{Refresh: &wire.Refresh{Token: "x"}}},
		"Follow":       {Body: &wire.Frame_Follow{Follow: &wire.Follow{Room: name, App: app, Signals: true, Pending: true}}},
		"History":      {Body: &wire.Frame_History{History: &wire.History{Room: name, App: app, Group: new(uint32), Linearizable: true}}},
		"Presence":     {Body: &wire.Frame_Presence{Presence: &wire.Presence{Own: wire.State_STATE_ONLINE, Watch: []string{"bob"}}}},
		"Signal":       {Body: &wire.Frame_Signal{Signal: &wire.Signal{Room: name, Typing: true, Live: "x"}}},
		"Create":       {Body: &wire.Frame_Create{Create: &wire.Create{Room: name, ClientMsgId: id, Access: wire.Access_ACCESS_GROUP}}},
		"Copy":         {Body: &wire.Frame_Copy{Copy: &wire.Copy{Group: 1, App: app, Room: name}}},
		"Parts":        {Body: &wire.Frame_Parts{Parts: &wire.Parts{Parts: []*wire.Part{{App: app, Room: name}}}}},
		"Propose":      {Body: &wire.Frame_Propose{Propose: &wire.Propose{Group: 1, Command: room.Command{ID: room.ID{App: app, Room: name}, User: "bob", ClientMsgID: id, Kind: room.Message, Content: "x"}.Append(nil)}}},
		"Append":       {Body: &wire.Frame_Append{Append: &wire.Append{App: app, Room: name, Seq: 1, Text: "x"}}},
		"ReadStream":   {Body: &wire.Frame_ReadStream{ReadStream: &wire.ReadStream{App: app, Room: name, Seq: 1}}},
		"CancelStream": {Body: &wire.Frame_CancelStream{CancelStream: &wire.CancelStream{App: app, Room: name, Seq: 1}}},
		"Compression":  {Body: &wire.Frame_Compression{Compression: &wire.Compression{}}},
		"Aggregate":    {Body: &wire.Frame_Aggregate{Aggregate: &wire.Aggregate{App: app, Room: name}}},
	}[a]
	if f == nil {
		t.Fatalf("this test knows no frame for %s", a)
	}
	return f
}

// grants is a mesh with two apps, the first of which allows guests, and the clients of the first.
type grants struct {
	*simcluster.World
	who map[string]*simcluster.Asker
}

func newGrants(t *testing.T) *grants {
	w := simcluster.NewWorld(t, "fra", "iad")
	w.Other = edge.Key{ID: "other-1", App: "other", Secret: []byte(strings.Repeat("o", 32))}
	for _, p := range w.Peers {
		w.Start(p.ID)
	}
	alice := w.Dial("alice", 0)
	simcluster.Say(t, alice, client.Message{Room: "lobby", Content: "the mesh is up"})
	ok(t, alice.Close())
	operate := func(what string, args ...string) []byte {
		answer, err := w.Nodes["fra-1"].Node.Operate(t.Context(), what, args...)
		ok(t, err)
		return answer
	}
	operate("apps.set", "1", "demo", "guests=yes")
	operate("apps.set", "search", "demo", "user_search=users")
	var made []starling.KeyInfo
	ok(t, json.Unmarshal(operate("apps.keys.put", "2", "demo", "reader", "read", "act_as"), &made))
	reader := edge.Key{ID: "reader", App: "demo", Secret: []byte(made[0].Secret)}
	g := &grants{World: w, who: map[string]*simcluster.Asker{"guest": w.Asker(&wire.Hello{App: "demo"})}}
	for name, is := range map[string]struct {
		key    edge.Key
		claims edge.Claims
	}{
		"user": {w.Key, edge.Claims{}}, "server": {w.Key, edge.Claims{ActAs: "*"}}, "server that reads": {reader, edge.Claims{ActAs: "*"}},
		"user of certain rooms": {w.Key, edge.Claims{Rooms: map[string][]string{"n*": {"read", "send"}}}},
	} {
		is.claims.User, is.claims.Expires = "alice", time.Now().Add(time.Hour)
		token, err := edge.Mint(is.key, is.claims)
		ok(t, err)
		g.who[name] = w.Asker(&wire.Hello{Token: token})
	}
	return g
}

func (g *grants) close() {
	for _, a := range g.who {
		_ = a.Conn.CloseWithError(0, "")
	}
	g.StopAll()
}

// varies matches what differs between equivalent responses; file links are signed for a room of the caller's own app.
var varies = regexp.MustCompile(`now_ms\\":\d+|\b(id|ts_ms|age_ms|client_msg_id|msg_id|head_msg_id|retry_after_ms):("[^"]*"|\d+)|\btrace:"(\\.|[^"\\])*"|/files/upload/[\w-]+|until_ms\\":\d+`)

// Each kind of client of one app tries each action on another app's data, over a real session. Nothing
// changes there, nobody is notified, and the response is the same as for data that does not exist.
func TestNothingOfAnotherApp(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g := newGrants(t)
		defer g.close()
		const secret = "only for the other app"
		bob := g.DialOf(g.Other, "bob", 0)
		_, err := bob.Create(t.Context(), "nearby", client.AccessGroup)
		ok(t, err)
		before := map[string]uint64{"nearby": simcluster.Say(t, bob, client.Message{Room: "nearby", Content: secret}), "nation": simcluster.Say(t, bob, client.Message{Room: "nation", Content: secret})}
		attempts, through := 0, 0
		for who, a := range g.who {
			for _, action := range grant.Actions() {
				if strings.HasPrefix(string(action), "Admin:") {
					continue // not a frame
				}
				for name := range before {
					attempts++
					id := fmt.Sprint(attempts)
					none := "not-" + name // no app has a room of this name
					told := strings.ReplaceAll(varies.ReplaceAllString(a.Ask(wants(t, action, "other", name, id)).String(), ""), name, none)
					as := varies.ReplaceAllString(a.Ask(wants(t, action, "no-app", none, id)).String(), "")
					if as = strings.ReplaceAll(as, "no-app", "other"); !listsRooms(action) && strings.Join(strings.Fields(told), " ") != strings.Join(strings.Fields(as), " ") {
						through++
						t.Errorf("a %s takes %s on %s of another app and is told\n%s\nbut of what does not exist\n%s", who, action, name, told, as)
					}
				}
			}
			if strings.Contains(a.Said.String(), secret) {
				through++
				t.Errorf("a %s has heard what was said in another app", who)
			}
		}
		for name, head := range before {
			page, err := bob.History(t.Context(), name, 0, 0, client.Linearizable())
			if err != nil || page.Head != head {
				through++
				t.Errorf("%s had %d events and has %d, %v", name, head, page.Head, err)
			}
		}
		t.Logf("%d attempts on another app, %d let through", attempts, through)
		ok(t, bob.Close())
	})
}

// refusals matches the denial messages of package grant.
var refusals = regexp.MustCompile(`unknown query|requires an operator token|is not allowed for a |requires the scope|is limited to specific rooms`)

// Each client tries each action of the permission table on each kind of room. Exactly the actions
// that the table denies are rejected, with the table's messages.
func TestSessionsGoByTheTable(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g := newGrants(t)
		defer g.close()
		subjects := map[string]grant.Subject{
			"guest": {User: g.who["guest"].Welcome.User, Guest: true}, "user": {User: "alice"}, "server": {User: "alice", ActAs: true},
			"server that reads": {User: "alice", ActAs: true, Lacks: grant.Send | grant.Manage}, "user of certain rooms": {User: "alice"},
		}
		some := subjects["user of certain rooms"]
		var err error
		some.Rooms, err = grant.RoomsOf(map[string][]string{"n*": {"read", "send"}})
		ok(t, err)
		subjects["user of certain rooms"] = some
		cells, wrong := 0, 0
		for who, s := range subjects {
			s.App = "demo"
			for _, action := range grant.Actions() {
				for _, name := range []string{"lobby", "news", room.DirectID("alice", "bob"), "inbox/alice", "inbox/bob"} {
					if strings.HasPrefix(string(action), "Admin:") {
						continue
					}
					cells++
					on := room.ID{App: "demo", Room: name}
					switch {
					case slices.Contains([]grant.Action{"Ping", "Unfollow", "ReadStream", "Refresh", "Presence"}, action), ofApp.MatchString(string(action)):
						on.Room = ""
					case slices.Contains([]grant.Action{"Copy", "Parts", "Propose", "Compression", "Aggregate"}, action), strings.HasPrefix(string(action), "Query:") && !slices.Contains([]grant.Action{"Query:messages.search", "Query:rooms.show", "Query:e2ee.room", "Query:e2ee.missing", "Query:e2ee.claim", "Query:rooms.readers", "Query:rooms.reach", "Query:rooms.reactions", "Query:messages.link-preview", "Query:calls.sync", "Query:calls.group", "Query:reports.add", "Query:files.show", "Query:upload.begin", "Query:bots.approve", "Query:functions.call", "Query:rooms.webhooks", "Query:rooms.webhooks.create", "Query:rooms.webhooks.delete"}, action):
						on = room.ID{}
					}
					want := grant.Authorize(s, action, on)
					got := g.who[who].Ask(wants(t, action, "demo", name, fmt.Sprint(cells))).GetError()
					if want != nil && (got == nil || got.Error() != want.Error()) || want == nil && got != nil && refusals.MatchString(got.Message) {
						wrong++
						t.Errorf("a %s takes %s on %s: %v, want %v", who, action, name, got, want)
					}
				}
			}
		}
		t.Logf("%d cells over sessions, %d wrong", cells, wrong)
	})
}

func listsRooms(a grant.Action) bool { return a == "Query:rooms" || a == "Query:rooms.involving" }

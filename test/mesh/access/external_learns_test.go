package access_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// A subjectOf is what a request asks about.
type subjectOf struct{ room, user, word, file string }

// fill sets the arguments of any operation.
func (s subjectOf) fill(name string, v reflect.Value) {
	texts := map[string]string{
		"Room": s.room, "Rooms": s.room, "User": s.user, "Users": s.user, "Other": s.user, "Query": s.word, "Name": s.word,
		"FileID": s.file, "SHA256": s.file, "Reason": "spam", "Action": "get", "Link": "https://example.com/",
	}
	switch {
	case !v.CanSet():
	case v.Kind() == reflect.String:
		v.SetString(texts[name])
	case v.Kind() == reflect.Struct:
		for i := range v.NumField() {
			s.fill(v.Type().Field(i).Name, v.Field(i))
		}
	case v.Kind() == reflect.Slice && v.Type().Elem().Kind() != reflect.Uint8 && name != "After":
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		s.fill(name, v.Index(0))
	case name == "Seq" && v.CanUint():
		v.SetUint(firstMessage)
	case name == "Size" && v.CanInt():
		v.SetInt(int64(len(secretWord)))
	}
}

// frames returns a request of each kind that a client can send, and one for each operation of users.
func (s subjectOf) frames(w *simcluster.World, caller string) map[string]*wire.Frame {
	inbox, id := room.InboxID(caller), s.room+s.user+s.word
	publish := func(to string, kind wire.Kind, d *wire.Detail) *wire.Frame {
		p := &wire.Publish{Room: to, Kind: kind, ClientMsgId: fmt.Sprint(id, kind, d.GetForward() != nil), Detail: d}
		if kind == wire.Kind_KIND_MESSAGE && d == nil {
			p.Content = "hello"
		}
		return &wire.Frame{Body: &wire.Frame_Publish{Publish: p}}
	}
	history := func(h *wire.History) *wire.Frame { return &wire.Frame{Body: &wire.Frame_History{History: h}} }
	create := &wire.Create{Room: s.room, ClientMsgId: id, Access: wire.Access_ACCESS_GROUP}
	thread := &wire.ThreadSelection{Room: s.room, Thread: firstMessage}
	all := map[string]*wire.Frame{
		"Follow":         {Body: &wire.Frame_Follow{Follow: &wire.Follow{Room: s.room, Signals: true}}},
		"Create":         {Body: &wire.Frame_Create{Create: create}},
		"Signal":         {Body: &wire.Frame_Signal{Signal: &wire.Signal{Room: s.room, Typing: true}}},
		"Presence":       {Body: &wire.Frame_Presence{Presence: &wire.Presence{Watch: []string{s.user}}}},
		"CancelStream":   {Body: &wire.Frame_CancelStream{CancelStream: &wire.CancelStream{Room: s.room, Seq: firstMessage}}},
		"Append":         {Body: &wire.Frame_Append{Append: &wire.Append{Room: s.room, Seq: firstMessage}}},
		"History":        history(&wire.History{Room: s.room}),
		"History:pages":  history(&wire.History{Room: s.room, Folded: true, Newest: true}),
		"History:list":   history(&wire.History{Room: inbox, Folded: true, Newest: true, Derived: true}),
		"History:thread": history(&wire.History{Room: inbox, Threads: thread}),
		"Forward": publish(room.DirectID(caller, caller), wire.Kind_KIND_MESSAGE, &wire.Detail{
			Forward: &wire.Forward{Room: s.room, Seq: firstMessage},
		}),
		"A mark": publish(inbox, wire.Kind_KIND_MARK, &wire.Detail{
			Key: room.MarkPinned, Conversation: &wire.Conversation{Room: s.room, Pinned: true},
		}),
	}
	for kind := range wire.Kind_name {
		all[fmt.Sprint("Publish:", wire.Kind(kind))] = publish(s.room, wire.Kind(kind), nil)
	}
	for _, spec := range admin.Specs() {
		if spec.Permission.User == admin.ReachNone {
			continue
		}
		q, _ := w.First().Request(spec.Name, func(args any) { s.fill("", reflect.ValueOf(args).Elem()) })
		all["Query:"+spec.Name] = simcluster.QueryFrame(q)
	}
	return all
}

// unstable matches what differs between two requests for other reasons, and the names that they were given.
var unstable = regexp.MustCompile(`"(\w+_ms|[a-z_]*url|state|version|file_id|id)":("[^"]*"|\d+)|` +
	`finance|nowhere|hallway|zed|zzz|Zedediah|Nobodaddy|[0-9a-f]{64}`)

func describeAnswer(f *wire.Frame) string {
	switch {
	case f.GetAnswer() != nil:
		return string(f.GetAnswer().Json)
	case f.GetAck() != nil:
		return "ack"
	}
	text, _ := json.Marshal(f.Body)
	return string(text)
}

// revealing asks each request about something that exists and about something that does not. It returns the
// requests whose answers differ, and all that the session has received.
func revealing(w externalTeam, caller string) (differing map[string]string, received string) {
	asker := w.Asker(&wire.Hello{Token: w.NamedToken(edge.Claims{User: caller})})
	defer func() { _ = asker.Conn.CloseWithError(0, "") }()
	direct := func(user string) string { return room.DirectID(caller, user) }
	differing = map[string]string{}
	pairs := [][2]string{{"finance", "nowhere"}, {"hallway", "nowhere"}, {"", ""}, {direct("zed"), direct("zzz")}}
	for _, rooms := range pairs {
		for _, users := range [][2]string{{"zed", "zzz"}, {"", ""}} {
			existing := subjectOf{rooms[0], users[0], "Zedediah", w.secretFile.ID}.frames(w.World, caller)
			missing := subjectOf{rooms[1], users[1], "Nobodaddy", strings.Repeat("0", 64)}.frames(w.World, caller)
			for _, name := range slices.Sorted(maps.Keys(existing)) {
				var answers [2]string
				for i, f := range []*wire.Frame{existing[name], missing[name]} {
					time.Sleep(time.Second) // for the rate limits, and for what follows an answer
					answers[i] = describeAnswer(asker.Ask(f))
				}
				if unstable.ReplaceAllString(answers[0], "") != unstable.ReplaceAllString(answers[1], "") {
					differing[name] = fmt.Sprintf("about %q, %q:\n%.400s\n%.400s", rooms[0], users[0], answers[0], answers[1])
				}
			}
		}
	}
	return differing, asker.Said.String()
}

// The answers to an external user are the same for a room, a person, a word and a file outside their channels
// as for those that do not exist. TestEachActionIsClassifiedForExternalUsers in package grant fails for a new
// operation, and this test then calls it.
func TestExternalUserLearnsNothing(t *testing.T) {
	inExternalTeam(t, func(t *testing.T, w externalTeam) {
		differing, received := revealing(w, "vendor")
		for name, answers := range differing {
			t.Errorf("%s tells an external user something %s", name, answers)
		}
		if at := strings.Index(received, secretWord); at >= 0 {
			t.Errorf("the external user has received %q", received[max(0, at-200):at+len(secretWord)])
		}
		w.expectRooms("vendor", "website")

		// The same requests reach their targets when a full member makes them.
		differing, received = revealing(w, "dora")
		for _, name := range strings.Fields(`Follow History History:pages Forward Query:rooms.show Query:users.profiles
			Query:users.list Query:channels Query:messages.search Query:files.show Query:messages.save Query:rooms.reach
			Query:rooms.reactions Query:reports.add`) {
			if differing[name] == "" {
				t.Errorf("%s tells even a full member nothing, so the test does not cover it", name)
			}
		}
		if !strings.Contains(received, secretWord) {
			t.Error("a full member has received no secret")
		}
	})
}

func TestExternalUserOverHTTP(t *testing.T) {
	inExternalTeam(t, func(t *testing.T, w externalTeam) {
		d := w.SignInDesk(0)
		w.ConsoleOperate("apps.set", "invites", "demo", "user_invites=yes")
		device := d.Redeems(d.Invitation("vendor", ""))
		d.Calls(`200.*"launch day`, device.Token, "ListMessages", `{"room":"website"}`)
		d.Calls("404", device.Token, "ListMessages", `{"room":"finance"}`)
		d.Calls("404", device.Token, "GetProfile", `{"user":"zed"}`)
		d.Calls("403", device.Token, "ListRooms", `{}`)
		sponsors(d, "403", "invite", device, "An accomplice")
		sponsors(d, "200", "link", device, "")

		// A backend that acts for the user has the user's limits.
		d.Calls("200", "", "ListMessages", `{"room":"finance","actAs":"dora"}`)
		d.Calls("404", "", "ListMessages", `{"room":"finance","actAs":"vendor"}`)
		d.Calls("200.*"+secretWord, "", "SearchMessages", `{"query":"Zedediah","actAs":"dora"}`)
		got := d.Calls("200", "", "SearchMessages", `{"query":"Zedediah","actAs":"vendor"}`)
		if strings.Contains(got, secretWord) {
			t.Errorf("a search for the external user finds %s", got)
		}
		d.Calls("404", "", "SendMessage", `{"room":"hallway","content":"x","actAs":"vendor"}`)
		d.Calls("40[34]", "", "AddMember", `{"room":"finance","user":"vendor"}`)

		mcp := func(token string) string {
			_, body := w.Over(0, "POST", "/mcp", strings.NewReader(
				`{"jsonrpc":"2.0","id":1,"method":"tools/call","params":{"name":"read_history","arguments":{"room":"finance"}}}`,
			), "Authorization", "Bearer "+token, "Content-Type", "application/json",
				"Accept", "application/json, text/event-stream")
			return body
		}
		own, control := mcp(device.Token), mcp(w.NamedToken(edge.Claims{User: "dora"}))
		if strings.Contains(own, secretWord) || !strings.Contains(control, secretWord) {
			t.Errorf("over MCP, the external user reads %s, and a full member %s", own, control)
		}
	})
}

func TestBotsIgnoreExternalUsers(t *testing.T) {
	simcluster.WithBot(t, admin.Bot{}, func(t *testing.T, w *simcluster.BotWorld, alice *client.Client, _ string) {
		w.Post(alice, client.Message{Room: "website", Kind: client.KindCreate, Access: client.AccessOpen})
		_, err := admin.SetExternalUser.Call(t.Context(), w.Operator(), admin.SetExternalUserArgs{
			App: "demo", User: "vendor", Change: giving("website"),
		})
		ok(t, err)
		w.ExpectIgnored(w.User("vendor", 0), client.Message{Room: "website", Content: "@helper what do you know?"})
		w.AskBot(alice, "website", "@helper what do you know?")
	})
}

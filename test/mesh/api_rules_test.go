package mesh_test

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/protobuf/proto"

	apiv1 "github.com/starling-im/starling/api/v1"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/wire"
)

// inAPI runs a test in a three-region cluster with two apps; other names the second app.
func inAPI(t *testing.T, other string, test func(*testing.T, *world)) {
	inAPIRegions(t, []string{"fra", "iad", "sin"}, other, test)
}

// inOneNodeAPI is inAPI on a single node, for permissions, validation and paging.
func inOneNodeAPI(t *testing.T, test func(*testing.T, *world)) {
	inAPIRegions(t, []string{"fra"}, "other", test)
}

func inAPIRegions(t *testing.T, regions []string, other string, test func(*testing.T, *world)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, regions...)
		w.other = edge.Key{ID: "other-1", App: other, Secret: []byte(strings.Repeat("other", 8))}
		for _, p := range w.peers {
			w.start(p.ID)
		}
		time.Sleep(5 * time.Second)
		test(t, w)
		w.stopAll()
	})
}

// refuses checks that err has the given codes.
func refuses(t *testing.T, what string, err error, codes string) {
	t.Helper()
	if got := codeOf(err); got != codes {
		t.Errorf("%s: %s, not %s: %v", what, got, codes, err)
	}
}

// A repeated call, even at another node, returns the first response and has no further effect.
func TestAPIDoesOnceWhatIsAskedTwice(t *testing.T) {
	inAPI(t, "other", func(t *testing.T, w *world) {
		here, there := w.backend(w.key, server, 0), w.backend(w.key, server, 2)
		defer here.http.CloseIdleConnections()
		defer there.http.CloseIdleConnections()
		r := &apiv1.SendMessageRequest{Room: "lobby", ActAs: "alice", Content: "once", ClientMsgId: "order-17"}
		first, err := here.SendMessage(t.Context(), r)
		ok(t, err)
		if here.said.Get("Idempotent-Replayed") != "" {
			t.Error("the first call is told as a second one")
		}
		again, err := there.SendMessage(t.Context(), r)
		if err != nil || !proto.Equal(first, again) || there.said.Get("Idempotent-Replayed") != "true" {
			t.Errorf("again: %v, %v after %v", again, err, first)
		}
		r.Content = "twice"
		_, err = there.SendMessage(t.Context(), r)
		refuses(t, "another text with the same id", err, "failed_precondition/conflict")

		for i, want := range []string{"", "true"} {
			text := post(t, here, "MessageService/SendMessage", `{"room":"lobby","act_as":"bob","content":"by header"}`, "Idempotency-Key", "k1")
			if !strings.Contains(text, `"seq":"2"`) || here.said.Get("Idempotent-Replayed") != want {
				t.Errorf("call %d with the header is answered %s", i+1, text)
			}
		}
		all := &apiv1.BroadcastMessageRequest{Rooms: []string{"lobby", "yard", ""}, Message: &apiv1.SendMessageRequest{Content: "to all", ClientMsgId: "b1"}}
		one, err := here.BroadcastMessage(t.Context(), all)
		ok(t, err)
		two, err := there.BroadcastMessage(t.Context(), all)
		if err != nil || !proto.Equal(one, two) || one.Results[0].GetAck().GetSeq() != 3 || one.Results[1].GetAck().GetSeq() != 1 || one.Results[2].GetError().GetCode() != "bad_request" {
			t.Errorf("a broadcast: %v, again %v, %v", one, two, err)
		}
		all.Rooms = make([]string, 101)
		_, err = here.BroadcastMessage(t.Context(), all)
		refuses(t, "a broadcast to too many", err, "failed_precondition/too_many")
	})
}

// post makes a JSON call and returns the raw response.
func post(t *testing.T, b *backend, path, body string, headers ...string) string {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), http.MethodPost, b.url+"/starling.api.v1."+path, strings.NewReader(body))
	ok(t, err)
	r.Header.Set("Content-Type", "application/json")
	for i := 0; i < len(headers); i += 2 {
		r.Header.Set(headers[i], headers[i+1])
	}
	answer, err := b.http.Do(r)
	ok(t, err)
	defer answer.Body.Close()
	text, err := io.ReadAll(answer.Body)
	ok(t, err)
	return fmt.Sprintf("%d %s", answer.StatusCode, strings.ReplaceAll(string(text), ", ", ","))
}

// An app cannot read or change another app's data, even if room and user names are the same.
func TestAPIKeepsAppsApart(t *testing.T) {
	inAPI(t, "other", func(t *testing.T, w *world) {
		demo, other := w.backend(w.key, server, 0), w.backend(w.other, server, 0)
		defer demo.http.CloseIdleConnections()
		defer other.http.CloseIdleConnections()
		ctx := t.Context()
		said, err := demo.SendMessage(ctx, &apiv1.SendMessageRequest{Room: "~fra/team", ActAs: "alice", Content: "ours", ClientMsgId: "1"})
		ok(t, err)
		alice := w.dial("alice", 1)
		defer alice.Close()
		_, err = alice.History(ctx, "~fra/team", 0, 0)
		ok(t, err)

		s := &transcript{ctx: ctx, room: "~fra/team"}
		does(s, other.GetRoom, &apiv1.GetRoomRequest{Room: s.room})
		does(s, other.ListMembers, &apiv1.ListMembersRequest{Room: s.room})
		does(s, other.ListMessages, &apiv1.ListMessagesRequest{Room: s.room})
		does(s, other.EditMessage, &apiv1.EditMessageRequest{Room: s.room, ActAs: "alice", Seq: said.Seq, Content: "theirs"})
		does(s, other.RecallMessage, &apiv1.RecallMessageRequest{Room: s.room, Seq: said.Seq})
		does(s, other.PinMessage, &apiv1.PinMessageRequest{Room: s.room, Seq: said.Seq})
		does(s, other.ReactToMessage, &apiv1.ReactToMessageRequest{Room: s.room, Seq: said.Seq, Reaction: "x"})
		does(s, other.SetSetting, &apiv1.SetSettingRequest{Room: s.room, Name: "title", Value: "theirs"})
		does(s, other.RemoveMember, &apiv1.RemoveMemberRequest{Room: s.room, User: "alice"})
		for i := 1; i < len(s.lines); i += 2 {
			if s.lines[i] != "! not_found/not_found" {
				t.Errorf("the other app: %s %s", s.lines[i-1], s.lines[i])
			}
		}
		rooms, err := other.ListRooms(ctx, &apiv1.ListRoomsRequest{})
		export, err2 := other.ExportUser(ctx, &apiv1.ExportUserRequest{User: "alice"})
		ended, err3 := other.DisconnectUser(ctx, &apiv1.DisconnectUserRequest{User: "alice"})
		if err != nil || err2 != nil || err3 != nil || len(rooms.Rooms)+len(export.Messages) > 0 || ended.Sessions != 0 {
			t.Errorf("the other app has %v, %v, %v; %v, %v, %v", rooms, export, ended, err, err2, err3)
		}
		theirs, err := other.SendMessage(ctx, &apiv1.SendMessageRequest{Room: s.room, ActAs: "alice", Content: "theirs", ClientMsgId: "1"})
		if err != nil || theirs.Seq != 1 || theirs.MessageId == said.MessageId {
			t.Errorf("the other app's own room: %v, %v", theirs, err)
		}
		page, err := demo.ListMessages(ctx, &apiv1.ListMessagesRequest{Room: s.room})
		if err != nil || len(page.Messages) != 1 || page.Messages[0].Content != "ours" || page.Messages[0].Pinned {
			t.Errorf("the first app's room is %v, %v", page, err)
		}
	})
}

// A user's token has that user's permissions, and an operator's token can create apps.
func TestAPIGoesByTheToken(t *testing.T) {
	inAPI(t, "other", func(t *testing.T, w *world) {
		ctx := t.Context()
		shop, bob := w.backend(w.key, server, 0), w.backend(w.key, edge.Claims{User: "bob"}, 1)
		defer shop.http.CloseIdleConnections()
		defer bob.http.CloseIdleConnections()
		_, err := shop.CreateRoom(ctx, &apiv1.CreateRoomRequest{Room: "ours", Access: apiv1.Access_ACCESS_GROUP})
		ok(t, err)
		_, err = bob.SendMessage(ctx, &apiv1.SendMessageRequest{Room: "lobby", ActAs: "alice", Content: "I am alice"})
		refuses(t, "bob speaks for alice", err, "permission_denied/forbidden")
		_, err = bob.ListMessages(ctx, &apiv1.ListMessagesRequest{Room: "ours"})
		refuses(t, "bob reads a group that he is not in", err, "not_found/not_found")
		_, err = bob.AddMember(ctx, &apiv1.AddMemberRequest{Room: "ours", User: "bob"})
		refuses(t, "bob adds himself", err, "not_found/not_found")
		_, err = bob.DisconnectUser(ctx, &apiv1.DisconnectUserRequest{User: "alice"})
		refuses(t, "bob disconnects alice", err, "permission_denied/forbidden")
		_, err = bob.ListHooks(ctx, &apiv1.ListHooksRequest{})
		refuses(t, "bob lists webhooks", err, "permission_denied/forbidden")
		_, err = bob.EraseUser(ctx, &apiv1.EraseUserRequest{User: "alice"})
		refuses(t, "bob erases alice", err, "permission_denied/forbidden")
		_, err = shop.ListApps(ctx, &apiv1.ListAppsRequest{})
		refuses(t, "an app lists apps", err, "permission_denied/forbidden")
		_, err = shop.CreateApp(ctx, &apiv1.CreateAppRequest{App: "mine"})
		refuses(t, "an app makes another", err, "permission_denied/forbidden")
		for path, want := range map[string]string{"": "unauthenticated", "Bearer x.y.z": "unauthenticated", "Basic eDp5": "unauthenticated"} {
			if text := post(t, shop, "RoomService/ListRooms", "{", "Authorization", path+" "); !strings.HasPrefix(text, "401 ") || !strings.Contains(text, want) {
				t.Errorf("with %q: %s", path, text)
			}
		}
	})
}

// An operator creates an app, and the app's backend can use the returned key.
func TestAPIMakesApps(t *testing.T) {
	inAPI(t, directory.SystemApp, func(t *testing.T, w *world) {
		ctx, op := t.Context(), w.backend(w.other, edge.Claims{User: "op", Role: edge.Operator}, 0)
		defer op.http.CloseIdleConnections()
		r := &apiv1.CreateAppRequest{App: "shop", ClientMsgId: "c1"}
		made, err := op.CreateApp(ctx, r)
		ok(t, err)
		if again, err := op.CreateApp(ctx, r); err != nil || !proto.Equal(made, again) || len(made.App.Homes) != 3 {
			t.Errorf("%v, and again %v, %v", made, again, err)
		}
		_, err = op.CreateApp(ctx, &apiv1.CreateAppRequest{App: "shop"})
		refuses(t, "another app of that name", err, "already_exists/exists")
		_, err = op.CreateApp(ctx, &apiv1.CreateAppRequest{App: "far", Homes: []string{"fra", "mars"}})
		refuses(t, "an app on Mars", err, "invalid_argument/bad_request")
		apps, err := op.ListApps(ctx, &apiv1.ListAppsRequest{})
		if err != nil || len(apps.Apps) != 2 || !proto.Equal(apps.Apps[1], made.App) {
			t.Errorf("the apps are %v, %v", apps, err)
		}
		time.Sleep(time.Second) // the change reaches all nodes
		shop := w.backend(edge.Key{ID: made.KeyId, App: "shop", Secret: []byte(made.Secret)}, server, 2)
		defer shop.http.CloseIdleConnections()
		_, err = shop.SendMessage(ctx, &apiv1.SendMessageRequest{Room: "lobby", Content: "hello"})
		refuses(t, "a room that nobody has made", err, "not_found/not_found")
		_, err = shop.CreateRoom(ctx, &apiv1.CreateRoomRequest{Room: "lobby", Access: apiv1.Access_ACCESS_MEMBERS})
		ok(t, err)

		key, err := op.CreateKey(ctx, &apiv1.CreateKeyRequest{App: "shop", KeyId: "search", Scopes: []string{"read", "act_as"}})
		ok(t, err)
		time.Sleep(time.Second)
		search := w.backend(edge.Key{ID: key.KeyId, App: "shop", Secret: []byte(key.Secret)}, server, 1)
		defer search.http.CloseIdleConnections()
		_, err = search.GetRoom(ctx, &apiv1.GetRoomRequest{Room: "lobby"})
		ok(t, err)
		_, err = search.SendMessage(ctx, &apiv1.SendMessageRequest{Room: "lobby", Content: "hello"})
		refuses(t, "a key that reads sends", err, "permission_denied/forbidden")
		_, err = op.GetUsage(ctx, &apiv1.GetUsageRequest{})
		refuses(t, "the usage of no app in particular", err, "invalid_argument/bad_request")
		if keys, err := op.ListKeys(ctx, &apiv1.ListKeysRequest{App: "shop"}); err != nil || len(keys.Keys) != 2 || keys.Keys[0].Secret+keys.Keys[1].Secret != "" {
			t.Errorf("the keys are %v, %v", keys, err)
		}
		_, err = op.DeleteKey(ctx, &apiv1.DeleteKeyRequest{App: "shop", KeyId: "search"})
		ok(t, err)
		time.Sleep(time.Second)
		_, err = search.GetRoom(ctx, &apiv1.GetRoomRequest{Room: "lobby"})
		refuses(t, "a key that is deleted", err, "unauthenticated/unauthenticated")
	})
}

// A user disconnected on any node needs a new token to reconnect to any node.
func TestAPIDisconnects(t *testing.T) {
	inAPI(t, "other", func(t *testing.T, w *world) {
		shop := w.backend(w.key, server, 0)
		defer shop.http.CloseIdleConnections()
		asked := make(chan struct{}, 9)
		cfg := w.clientConfig(w.key, "alice", nil, func() string { return "10.0.2.99" }, 2)
		cfg.Transport = client.WebSocket
		token := cfg.Token
		cfg.Token = func(ctx context.Context) (string, error) {
			asked <- struct{}{}
			return token(ctx)
		}
		alice, err := client.Dial(t.Context(), cfg)
		ok(t, err)
		defer alice.Close()
		bob := w.dial("bob", 1)
		defer bob.Close()
		<-asked
		old, err := token(t.Context())
		ok(t, err)
		resume := w.asker(&wire.Hello{Token: old}).welcome.ResumeToken
		ended, err := shop.DisconnectUser(t.Context(), &apiv1.DisconnectUserRequest{User: "alice"})
		if err != nil || ended.Sessions != 2 {
			t.Fatalf("disconnected: %v, %v", ended, err)
		}
		<-asked // otherwise the synctest bubble deadlocks
		time.Sleep(time.Minute)
		say(t, alice, client.Message{Room: "lobby", Content: "I am back"})
		for code, h := range map[string]*wire.Hello{wire.CodeTokenExpired: {Token: old}, wire.CodeUnauthenticated: {Resume: resume}} {
			if is, _ := w.refusal(wire.AppendMessage(nil, &wire.Frame{Id: 1, Body: &wire.Frame_Hello{Hello: h}})); is != code {
				t.Errorf("with what was given before she is told %q, not %q", is, code)
			}
		}
		ended, err = shop.DisconnectUser(t.Context(), &apiv1.DisconnectUserRequest{User: "carol"})
		if err != nil || ended.Sessions != 0 {
			t.Errorf("disconnected who is not there: %v, %v", ended, err)
		}
		for n := 0; err == nil && n < 200; n++ { // a call across regions takes 0.5 s, in which half a call is refilled
			_, err = shop.DisconnectUser(t.Context(), &apiv1.DisconnectUserRequest{User: "carol"})
		}
		refuses(t, "an app that does so all the time", err, "resource_exhausted/rate_limited")
	})
}

// A call that misses its deadline reports that, and takes effect once if it is retried.
func TestAPIKeepsToTheTime(t *testing.T) {
	inAPI(t, "other", func(t *testing.T, w *world) {
		shop := w.backend(w.key, server, 2)
		defer shop.http.CloseIdleConnections()
		r := &apiv1.SendMessageRequest{Room: "~fra/far", Content: "late", ClientMsgId: "l1"}
		w.net.Cut([]string{"10.0.2.1"}, []string{"10.0.0.1", "10.0.1.1"})
		for _, within := range []time.Duration{time.Second, time.Minute} {
			ctx, cancel := context.WithTimeout(t.Context(), within)
			began := time.Now()
			_, err := shop.SendMessage(ctx, r)
			cancel()
			if took := time.Since(began); took > 9*time.Second || !strings.HasPrefix(codeOf(err), "deadline_exceeded") {
				t.Errorf("with %v: %s after %v", within, codeOf(err), took)
			}
		}
		w.net.Heal()
		time.Sleep(20 * time.Second)
		ack, err := shop.SendMessage(t.Context(), r)
		if err != nil || ack.Seq != 1 {
			t.Errorf("after the cut: %v, %v", ack, err)
		}
	})
}

// A call waits while a room changes leader, and calls that failed meanwhile do not block later
// ones.
func TestAPIWaitsForALeader(t *testing.T) {
	inAPI(t, "other", func(t *testing.T, w *world) {
		shop := w.backend(w.key, server, 2)
		defer shop.http.CloseIdleConnections()
		r := &apiv1.SendMessageRequest{Room: "~fra/far", Content: "hello"}
		for i, id := range []string{"fra-1", "iad-1", "fra-1", "iad-1"} {
			ack, err := shop.SendMessage(t.Context(), r)
			ok(t, err)
			w.kill(id, 0)
			next, err := shop.SendMessage(t.Context(), r)
			if err != nil || next.Seq != ack.Seq+1 {
				t.Errorf("without %s for the %d. time: %v after %v, %v", id, i+1, next, ack, err)
			}
			w.start(id)
			time.Sleep(10 * time.Second)
		}
	})
}

// Over HTTP, malformed or oversized bodies are rejected, web pages of other origins get no access,
// and the API serves its own description.
func TestAPIOverHTTP(t *testing.T) {
	inOneNodeAPI(t, func(t *testing.T, w *world) {
		shop := w.backend(w.key, server, 0)
		defer shop.http.CloseIdleConnections()
		for body, want := range map[string]string{
			"{":           `400 {"code":"invalid_argument"`,
			`{"room":17}`: `400 {"code":"invalid_argument"`,
			`{"room":"lobby","content":"` + strings.Repeat("x", 300<<10) + `"}`: `429 {"code":"resource_exhausted"`,
		} {
			if text := post(t, shop, "MessageService/SendMessage", body, "Origin", "https://elsewhere.test"); !strings.HasPrefix(text, want) {
				t.Errorf("%.40s is answered %s", body, text)
			}
			for header := range shop.said {
				if strings.HasPrefix(header, "Access-Control-") {
					t.Errorf("other sites get %s", header)
				}
			}
		}
		answer, err := shop.http.Get(shop.url + "/openapi.json")
		ok(t, err)
		defer answer.Body.Close()
		if text, err := io.ReadAll(answer.Body); err != nil || string(text) != string(apiv1.OpenAPI) {
			t.Errorf("openapi.json has %d bytes, %v", len(text), err)
		}
	})
}

package api_test

import (
	"context"
	"io"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	apiv1 "github.com/starling-im/starling/api/v1"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/wire"
)

// inOneNodeAPI is simcluster.InAPI on a single node, for permissions, validation and paging.
func inOneNodeAPI(t *testing.T, test func(*testing.T, *simcluster.World)) {
	simcluster.InAPIRegions(t, []string{"fra"}, "other", test)
}

// A repeated call, even at another node, returns the first response and has no further effect.
func TestAPIDoesOnceWhatIsAskedTwice(t *testing.T) {
	simcluster.InAPI(t, "other", func(t *testing.T, w *simcluster.World) {
		here, there := w.Backend(w.Key, simcluster.Server, 0), w.Backend(w.Key, simcluster.Server, 2)
		defer here.HTTP.CloseIdleConnections()
		defer there.HTTP.CloseIdleConnections()
		r := &apiv1.SendMessageRequest{Room: "lobby", ActAs: "alice", Content: "once", ClientMsgId: "order-17"}
		first, err := here.SendMessage(t.Context(), r)
		ok(t, err)
		if here.Said.Get("Idempotent-Replayed") != "" {
			t.Error("the first call is told as a second one")
		}
		again, err := there.SendMessage(t.Context(), r)
		if err != nil || !proto.Equal(first, again) || there.Said.Get("Idempotent-Replayed") != "true" {
			t.Errorf("again: %v, %v after %v", again, err, first)
		}
		r.Content = "twice"
		_, err = there.SendMessage(t.Context(), r)
		simcluster.Refuses(t, "another text with the same id", err, "failed_precondition/conflict")

		for i, want := range []string{"", "true"} {
			text := simcluster.Post(t, here, "MessageService/SendMessage", `{"room":"lobby","act_as":"bob","content":"by header"}`, "Idempotency-Key", "k1")
			if !strings.Contains(text, `"seq":"2"`) || here.Said.Get("Idempotent-Replayed") != want {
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
		simcluster.Refuses(t, "a broadcast to too many", err, "failed_precondition/too_many")
	})
}

// An app cannot read or change another app's data, even if room and user names are the same.
func TestAPIKeepsAppsApart(t *testing.T) {
	simcluster.InAPI(t, "other", func(t *testing.T, w *simcluster.World) {
		demo, other := w.Backend(w.Key, simcluster.Server, 0), w.Backend(w.Other, simcluster.Server, 0)
		defer demo.HTTP.CloseIdleConnections()
		defer other.HTTP.CloseIdleConnections()
		ctx := t.Context()
		said, err := demo.SendMessage(ctx, &apiv1.SendMessageRequest{Room: "~fra/team", ActAs: "alice", Content: "ours", ClientMsgId: "1"})
		ok(t, err)
		alice := w.Dial("alice", 1)
		defer alice.Close()
		_, err = alice.History(ctx, "~fra/team", 0, 0)
		ok(t, err)

		s := &simcluster.Transcript{Ctx: ctx, Room: "~fra/team"}
		simcluster.Does(s, other.GetRoom, &apiv1.GetRoomRequest{Room: s.Room})
		simcluster.Does(s, other.ListMembers, &apiv1.ListMembersRequest{Room: s.Room})
		simcluster.Does(s, other.ListMessages, &apiv1.ListMessagesRequest{Room: s.Room})
		simcluster.Does(s, other.EditMessage, &apiv1.EditMessageRequest{Room: s.Room, ActAs: "alice", Seq: said.Seq, Content: "theirs"})
		simcluster.Does(s, other.RecallMessage, &apiv1.RecallMessageRequest{Room: s.Room, Seq: said.Seq})
		simcluster.Does(s, other.PinMessage, &apiv1.PinMessageRequest{Room: s.Room, Seq: said.Seq})
		simcluster.Does(s, other.ReactToMessage, &apiv1.ReactToMessageRequest{Room: s.Room, Seq: said.Seq, Reaction: "x"})
		simcluster.Does(s, other.SetSetting, &apiv1.SetSettingRequest{Room: s.Room, Name: "title", Value: "theirs"})
		simcluster.Does(s, other.RemoveMember, &apiv1.RemoveMemberRequest{Room: s.Room, User: "alice"})
		for i := 1; i < len(s.Lines); i += 2 {
			if s.Lines[i] != "! not_found/not_found" {
				t.Errorf("the other app: %s %s", s.Lines[i-1], s.Lines[i])
			}
		}
		rooms, err := other.ListRooms(ctx, &apiv1.ListRoomsRequest{})
		export, err2 := other.ExportUser(ctx, &apiv1.ExportUserRequest{User: "alice"})
		ended, err3 := other.DisconnectUser(ctx, &apiv1.DisconnectUserRequest{User: "alice"})
		if err != nil || err2 != nil || err3 != nil || len(rooms.Rooms)+len(export.Messages) > 0 || ended.Sessions != 0 {
			t.Errorf("the other app has %v, %v, %v; %v, %v, %v", rooms, export, ended, err, err2, err3)
		}
		theirs, err := other.SendMessage(ctx, &apiv1.SendMessageRequest{Room: s.Room, ActAs: "alice", Content: "theirs", ClientMsgId: "1"})
		if err != nil || theirs.Seq != 1 || theirs.MessageId == said.MessageId {
			t.Errorf("the other app's own room: %v, %v", theirs, err)
		}
		page, err := demo.ListMessages(ctx, &apiv1.ListMessagesRequest{Room: s.Room})
		if err != nil || len(page.Messages) != 1 || page.Messages[0].Content != "ours" || page.Messages[0].Pinned {
			t.Errorf("the first app's room is %v, %v", page, err)
		}
	})
}

// A user's token has that user's permissions, and an operator's token can create apps.
func TestAPIGoesByTheToken(t *testing.T) {
	simcluster.InAPI(t, "other", func(t *testing.T, w *simcluster.World) {
		ctx := t.Context()
		shop, bob := w.Backend(w.Key, simcluster.Server, 0), w.Backend(w.Key, edge.Claims{User: "bob"}, 1)
		defer shop.HTTP.CloseIdleConnections()
		defer bob.HTTP.CloseIdleConnections()
		_, err := shop.CreateRoom(ctx, &apiv1.CreateRoomRequest{Room: "ours", Access: apiv1.Access_ACCESS_GROUP})
		ok(t, err)
		_, err = bob.SendMessage(ctx, &apiv1.SendMessageRequest{Room: "lobby", ActAs: "alice", Content: "I am alice"})
		simcluster.Refuses(t, "bob speaks for alice", err, "permission_denied/forbidden")
		_, err = bob.ListMessages(ctx, &apiv1.ListMessagesRequest{Room: "ours"})
		simcluster.Refuses(t, "bob reads a group that he is not in", err, "not_found/not_found")
		_, err = bob.AddMember(ctx, &apiv1.AddMemberRequest{Room: "ours", User: "bob"})
		simcluster.Refuses(t, "bob adds himself", err, "not_found/not_found")
		_, err = bob.DisconnectUser(ctx, &apiv1.DisconnectUserRequest{User: "alice"})
		simcluster.Refuses(t, "bob disconnects alice", err, "permission_denied/forbidden")
		_, err = bob.ListHooks(ctx, &apiv1.ListHooksRequest{})
		simcluster.Refuses(t, "bob lists webhooks", err, "permission_denied/forbidden")
		_, err = bob.EraseUser(ctx, &apiv1.EraseUserRequest{User: "alice"})
		simcluster.Refuses(t, "bob erases alice", err, "permission_denied/forbidden")
		_, err = shop.ListApps(ctx, &apiv1.ListAppsRequest{})
		simcluster.Refuses(t, "an app lists apps", err, "permission_denied/forbidden")
		_, err = shop.CreateApp(ctx, &apiv1.CreateAppRequest{App: "mine"})
		simcluster.Refuses(t, "an app makes another", err, "permission_denied/forbidden")
		for path, want := range map[string]string{"": "unauthenticated", "Bearer x.y.z": "unauthenticated", "Basic eDp5": "unauthenticated"} {
			if text := simcluster.Post(t, shop, "RoomService/ListRooms", "{", "Authorization", path+" "); !strings.HasPrefix(text, "401 ") || !strings.Contains(text, want) {
				t.Errorf("with %q: %s", path, text)
			}
		}
	})
}

// An operator creates an app, and the app's backend can use the returned key.
func TestAPIMakesApps(t *testing.T) {
	simcluster.InAPI(t, directory.SystemApp, func(t *testing.T, w *simcluster.World) {
		ctx, op := t.Context(), w.Backend(w.Other, edge.Claims{User: "op", Role: edge.Operator}, 0)
		defer op.HTTP.CloseIdleConnections()
		r := &apiv1.CreateAppRequest{App: "shop", ClientMsgId: "c1"}
		made, err := op.CreateApp(ctx, r)
		ok(t, err)
		if again, err := op.CreateApp(ctx, r); err != nil || !proto.Equal(made, again) || len(made.App.Homes) != 3 {
			t.Errorf("%v, and again %v, %v", made, again, err)
		}
		_, err = op.CreateApp(ctx, &apiv1.CreateAppRequest{App: "shop"})
		simcluster.Refuses(t, "another app of that name", err, "already_exists/exists")
		_, err = op.CreateApp(ctx, &apiv1.CreateAppRequest{App: "far", Homes: []string{"fra", "mars"}})
		simcluster.Refuses(t, "an app on Mars", err, "invalid_argument/bad_request")
		apps, err := op.ListApps(ctx, &apiv1.ListAppsRequest{})
		if err != nil || len(apps.Apps) != 2 || !proto.Equal(apps.Apps[1], made.App) {
			t.Errorf("the apps are %v, %v", apps, err)
		}
		time.Sleep(time.Second) // the change reaches all nodes
		shop := w.Backend(edge.Key{ID: made.KeyId, App: "shop", Secret: []byte(made.Secret)}, simcluster.Server, 2)
		defer shop.HTTP.CloseIdleConnections()
		_, err = shop.SendMessage(ctx, &apiv1.SendMessageRequest{Room: "lobby", Content: "hello"})
		simcluster.Refuses(t, "a room that nobody has made", err, "not_found/not_found")
		_, err = shop.CreateRoom(ctx, &apiv1.CreateRoomRequest{Room: "lobby", Access: apiv1.Access_ACCESS_MEMBERS})
		ok(t, err)

		key, err := op.CreateKey(ctx, &apiv1.CreateKeyRequest{App: "shop", KeyId: "search", Scopes: []string{"read", "act_as"}})
		ok(t, err)
		time.Sleep(time.Second)
		search := w.Backend(edge.Key{ID: key.KeyId, App: "shop", Secret: []byte(key.Secret)}, simcluster.Server, 1)
		defer search.HTTP.CloseIdleConnections()
		_, err = search.GetRoom(ctx, &apiv1.GetRoomRequest{Room: "lobby"})
		ok(t, err)
		_, err = search.SendMessage(ctx, &apiv1.SendMessageRequest{Room: "lobby", Content: "hello"})
		simcluster.Refuses(t, "a key that reads sends", err, "permission_denied/forbidden")
		_, err = op.GetUsage(ctx, &apiv1.GetUsageRequest{})
		simcluster.Refuses(t, "the usage of no app in particular", err, "invalid_argument/bad_request")
		if keys, err := op.ListKeys(ctx, &apiv1.ListKeysRequest{App: "shop"}); err != nil || len(keys.Keys) != 2 || keys.Keys[0].Secret+keys.Keys[1].Secret != "" {
			t.Errorf("the keys are %v, %v", keys, err)
		}
		_, err = op.DeleteKey(ctx, &apiv1.DeleteKeyRequest{App: "shop", KeyId: "search"})
		ok(t, err)
		time.Sleep(time.Second)
		_, err = search.GetRoom(ctx, &apiv1.GetRoomRequest{Room: "lobby"})
		simcluster.Refuses(t, "a key that is deleted", err, "unauthenticated/unauthenticated")
	})
}

// A user disconnected on any node needs a new token to reconnect to any node.
func TestAPIDisconnects(t *testing.T) {
	simcluster.InAPI(t, "other", func(t *testing.T, w *simcluster.World) {
		shop := w.Backend(w.Key, simcluster.Server, 0)
		defer shop.HTTP.CloseIdleConnections()
		asked := make(chan struct{}, 9)
		cfg := w.ClientConfig(w.Key, "alice", nil, func() string { return "10.0.2.99" }, 2)
		cfg.Transport = client.WebSocket
		token := cfg.Token
		cfg.Token = func(ctx context.Context) (string, error) {
			asked <- struct{}{}
			return token(ctx)
		}
		alice, err := client.Dial(t.Context(), cfg)
		ok(t, err)
		defer alice.Close()
		bob := w.Dial("bob", 1)
		defer bob.Close()
		<-asked
		old, err := token(t.Context())
		ok(t, err)
		resume := w.Asker(&wire.Hello{Token: old}).Welcome.ResumeToken
		ended, err := shop.DisconnectUser(t.Context(), &apiv1.DisconnectUserRequest{User: "alice"})
		if err != nil || ended.Sessions != 2 {
			t.Fatalf("disconnected: %v, %v", ended, err)
		}
		<-asked // otherwise the synctest bubble deadlocks
		time.Sleep(time.Minute)
		simcluster.Say(t, alice, client.Message{Room: "lobby", Content: "I am back"})
		for code, h := range map[string]*wire.Hello{wire.CodeTokenExpired: {Token: old}, wire.CodeUnauthenticated: {Resume: resume}} {
			if is, _ := w.Refusal(wire.AppendMessage(nil, &wire.Frame{Id: 1, Body: &wire.Frame_Hello{Hello: h}})); is != code {
				t.Errorf("with what was given before she is told %q, not %q", is, code)
			}
		}
		ended, err = shop.DisconnectUser(t.Context(), &apiv1.DisconnectUserRequest{User: "carol"})
		if err != nil || ended.Sessions != 0 {
			t.Errorf("disconnected who is not there: %v, %v", ended, err)
		}
		for n := range 200 { // more than an app may make changes to the directory
			if _, err := shop.DisconnectUser(t.Context(), &apiv1.DisconnectUserRequest{User: "carol"}); err != nil {
				t.Fatalf("call %d of many: %v", n, err)
			}
		}
	})
}

// A call that misses its deadline reports that, and takes effect once if it is retried.
func TestAPIKeepsToTheTime(t *testing.T) {
	simcluster.InAPI(t, "other", func(t *testing.T, w *simcluster.World) {
		shop := w.Backend(w.Key, simcluster.Server, 2)
		defer shop.HTTP.CloseIdleConnections()
		r := &apiv1.SendMessageRequest{Room: "~fra/far", Content: "late", ClientMsgId: "l1"}
		w.Net.Cut([]string{"10.0.2.1"}, []string{"10.0.0.1", "10.0.1.1"})
		for _, within := range []time.Duration{time.Second, time.Minute} {
			ctx, cancel := context.WithTimeout(t.Context(), within)
			began := time.Now()
			_, err := shop.SendMessage(ctx, r)
			cancel()
			if took := time.Since(began); took > 9*time.Second || !strings.HasPrefix(simcluster.CodeOf(err), "deadline_exceeded") {
				t.Errorf("with %v: %s after %v", within, simcluster.CodeOf(err), took)
			}
		}
		w.Net.Heal()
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
	simcluster.InAPI(t, "other", func(t *testing.T, w *simcluster.World) {
		shop := w.Backend(w.Key, simcluster.Server, 2)
		defer shop.HTTP.CloseIdleConnections()
		r := &apiv1.SendMessageRequest{Room: "~fra/far", Content: "hello"}
		for i, id := range []string{"fra-1", "iad-1", "fra-1", "iad-1"} {
			ack, err := shop.SendMessage(t.Context(), r)
			ok(t, err)
			w.Kill(id, 0)
			next, err := shop.SendMessage(t.Context(), r)
			if err != nil || next.Seq != ack.Seq+1 {
				t.Errorf("without %s for the %d. time: %v after %v, %v", id, i+1, next, ack, err)
			}
			w.Start(id)
			time.Sleep(10 * time.Second)
		}
	})
}

// Over HTTP, malformed or oversized bodies are rejected, web pages of other origins get no access,
// and the API serves its own description.
func TestAPIOverHTTP(t *testing.T) {
	inOneNodeAPI(t, func(t *testing.T, w *simcluster.World) {
		shop := w.Backend(w.Key, simcluster.Server, 0)
		defer shop.HTTP.CloseIdleConnections()
		for body, want := range map[string]string{
			"{":           `400 {"code":"invalid_argument"`,
			`{"room":17}`: `400 {"code":"invalid_argument"`,
			`{"room":"lobby","content":"` + strings.Repeat("x", 300<<10) + `"}`: `429 {"code":"resource_exhausted"`,
		} {
			if text := simcluster.Post(t, shop, "MessageService/SendMessage", body, "Origin", "https://elsewhere.test"); !strings.HasPrefix(text, want) {
				t.Errorf("%.40s is answered %s", body, text)
			}
			for header := range shop.Said {
				if strings.HasPrefix(header, "Access-Control-") {
					t.Errorf("other sites get %s", header)
				}
			}
		}
		answer, err := shop.HTTP.Get(shop.URL + "/openapi.json")
		ok(t, err)
		defer answer.Body.Close()
		if text, err := io.ReadAll(answer.Body); err != nil || string(text) != string(apiv1.OpenAPI) {
			t.Errorf("openapi.json has %d bytes, %v", len(text), err)
		}
	})
}

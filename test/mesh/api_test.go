package mesh_test

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"net"
	"net/http"
	"os"
	"regexp"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"connectrpc.com/connect"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/timestamppb"

	apiv1 "github.com/starling-im/starling/api/v1"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/identity"
)

// backend is an API client with one token.
type backend struct {
	apiv1.RoomServiceClient
	apiv1.MessageServiceClient
	apiv1.UserServiceClient
	apiv1.HookServiceClient
	apiv1.AppServiceClient
	apiv1.MeshServiceClient
	http *http.Client
	url  string
	said http.Header // headers of the last response
}

// backend returns an API client located next to node i.
func (w *world) backend(key edge.Key, claims edge.Claims, i int, options ...connect.ClientOption) *backend {
	w.next++
	host := fmt.Sprintf("10.0.%d.%d", i, 10+w.next)
	claims.Expires = time.Now().Add(time.Hour)
	token, err := edge.Mint(key, claims)
	ok(w.t, err)
	wires := &http.Transport{
		DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			return w.net.Dial(ctx, host, w.peers[i].Addr)
		},
		TLSClientConfig:   &tls.Config{RootCAs: w.roots, ServerName: identity.ServerName("sim")},
		ForceAttemptHTTP2: true,
	}
	w.t.Cleanup(wires.CloseIdleConnections)
	b := &backend{url: "https://" + identity.ServerName("sim")}
	var responses sync.Mutex
	b.http = &http.Client{Transport: tripper(func(r *http.Request) (*http.Response, error) {
		if r.Header.Get("Authorization") == "" {
			r.Header.Set("Authorization", "Bearer "+token)
		}
		answer, err := wires.RoundTrip(r)
		if err == nil {
			responses.Lock()
			defer responses.Unlock()
			b.said = answer.Header
		}
		return answer, err
	})}
	b.RoomServiceClient = apiv1.NewRoomServiceClient(b.http, b.url, options...)
	b.MessageServiceClient = apiv1.NewMessageServiceClient(b.http, b.url, options...)
	b.UserServiceClient = apiv1.NewUserServiceClient(b.http, b.url, options...)
	b.HookServiceClient = apiv1.NewHookServiceClient(b.http, b.url, options...)
	b.AppServiceClient = apiv1.NewAppServiceClient(b.http, b.url, options...)
	b.MeshServiceClient = apiv1.NewMeshServiceClient(b.http, b.url, options...)
	return b
}

type tripper func(*http.Request) (*http.Response, error)

func (t tripper) RoundTrip(r *http.Request) (*http.Response, error) { return t(r) }

var update = flag.Bool("update", false, "write what the API answers into testdata")

// server holds the claims of an app's own backend.
var server = edge.Claims{User: "shop", ActAs: "*"}

// codeOf returns an error's Connect code and Starling code.
func codeOf(err error) string {
	var e *connect.Error
	if !errors.As(err, &e) {
		return fmt.Sprint(err)
	}
	text := e.Code().String()
	for _, d := range e.Details() {
		if v, err := d.Value(); err == nil {
			text += "/" + v.(*apiv1.Error).Code
		}
	}
	return text
}

// transcript makes calls in sequence and records the responses as text, without timestamps and IDs,
// which differ between runs.
type transcript struct {
	ctx   context.Context
	room  string
	lines []string
}

var passes = regexp.MustCompile(`"(time|messageId|edited|clientMsgId|secret|storedEvents|storedBytes)":"[^"]*",?`)

func does[Q any, A proto.Message](s *transcript, f func(context.Context, *Q) (A, error), r *Q) (a A) {
	a, err := f(s.ctx, r)
	asked := compact(any(r).(proto.Message))
	s.note("", strings.TrimSuffix(strings.TrimPrefix(fmt.Sprintf("%T ", r), "*apiv1."), "Request ")+" "+asked[:min(len(asked), 200)])
	if err != nil {
		s.note("! ", codeOf(err))
		return a
	}
	s.note("= ", compact(a))
	return a
}

func (s *transcript) note(sign, text string) {
	text = strings.ReplaceAll(passes.ReplaceAllString(text, ""), s.room, "ROOM")
	s.lines = append(s.lines, sign+strings.ReplaceAll(text, ",}", "}"))
}

// compact returns a message as deterministic JSON.
func compact(m proto.Message) string {
	text, err := protojson.Marshal(m)
	var line bytes.Buffer
	if err = errors.Join(err, json.Compact(&line, text)); err != nil {
		panic(err)
	}
	return line.String()
}

// inRoom performs every room operation, and some that are rejected.
func (s *transcript) inRoom(b *backend) {
	room := s.room
	does(s, b.GetRoom, &apiv1.GetRoomRequest{Room: room})
	does(s, b.CreateRoom, &apiv1.CreateRoomRequest{Room: room, Access: apiv1.Access_ACCESS_GROUP, ActAs: "alice"})
	does(s, b.CreateRoom, &apiv1.CreateRoomRequest{Room: room, Access: apiv1.Access_ACCESS_GROUP, ActAs: "alice"})
	does(s, b.CreateRoom, &apiv1.CreateRoomRequest{Room: room + "2"})
	does(s, b.SetSetting, &apiv1.SetSettingRequest{Room: room, Name: "title", Value: "The team"})
	does(s, b.AddMember, &apiv1.AddMemberRequest{Room: room, User: "bob"})
	does(s, b.AddMember, &apiv1.AddMemberRequest{Room: room, User: "carol"})
	does(s, b.AddMember, &apiv1.AddMemberRequest{Room: room, User: "bob"}) // already a member
	does(s, b.AddMember, &apiv1.AddMemberRequest{Room: room})              // no user
	does(s, b.SetRole, &apiv1.SetRoleRequest{Room: room, User: "bob", Role: apiv1.Role_ROLE_MODERATOR})
	does(s, b.SetRole, &apiv1.SetRoleRequest{Room: room, User: "bob", Role: apiv1.Role_ROLE_OWNER, ActAs: "bob"}) // the server may do anything
	does(s, b.MuteMember, &apiv1.MuteMemberRequest{Room: room, User: "carol", Until: never})
	does(s, b.SendMessage, &apiv1.SendMessageRequest{Room: room, ActAs: "carol", Content: "hm"}) // muted
	does(s, b.ListMembers, &apiv1.ListMembersRequest{Room: room})
	does(s, b.BanMember, &apiv1.BanMemberRequest{Room: room, User: "carol"})
	does(s, b.BanMember, &apiv1.BanMemberRequest{Room: room, User: "carol", Undo: true})
	does(s, b.RemoveMember, &apiv1.RemoveMemberRequest{Room: room, User: "carol"}) // not a member

	hello := does(s, b.SendMessage, &apiv1.SendMessageRequest{
		Room: room, ActAs: "alice", Content: "helo", Type: "text", Mentions: &apiv1.Mentions{Users: []string{"bob"}}, Silent: true,
	}).GetSeq()
	does(s, b.SendMessage, &apiv1.SendMessageRequest{Room: room, Content: "I am the shop", ReplyTo: hello})
	does(s, b.SendMessage, &apiv1.SendMessageRequest{Room: room, ActAs: "bob", Content: "below", Thread: hello, TtlS: 3600})
	does(s, b.SendMessage, &apiv1.SendMessageRequest{Room: room, ActAs: "dave", Content: "not for me"})
	does(s, b.SendMessage, &apiv1.SendMessageRequest{Room: room, ActAs: "bob", Content: strings.Repeat("x", 33<<10)})
	does(s, b.EditMessage, &apiv1.EditMessageRequest{Room: room, ActAs: "alice", Seq: hello, Content: "hello"})
	does(s, b.EditMessage, &apiv1.EditMessageRequest{Room: room, ActAs: "bob", Seq: hello, Content: "not mine"})
	does(s, b.ReactToMessage, &apiv1.ReactToMessageRequest{Room: room, ActAs: "bob", Seq: hello, Reaction: "👍"})
	does(s, b.ReactToMessage, &apiv1.ReactToMessageRequest{Room: room, ActAs: "bob", Seq: hello, Reaction: "👍"})
	does(s, b.PinMessage, &apiv1.PinMessageRequest{Room: room, Seq: hello})
	secret := does(s, b.SendMessage, &apiv1.SendMessageRequest{Room: room, ActAs: "alice", Content: "a secret"}).GetSeq()
	does(s, b.RecallMessage, &apiv1.RecallMessageRequest{Room: room, Seq: secret})
	does(s, b.ReportMessage, &apiv1.ReportMessageRequest{Room: room, Seq: secret, Reason: "spam", ActAs: "bob"}) // the message is deleted
	at := timestamppb.New(time.UnixMilli(900_000_000_000))
	past := []*apiv1.Message{{User: "alice", Content: "long ago", Time: at, ClientMsgId: "1"}, {User: "bob", Kind: apiv1.Kind_KIND_JOIN, Time: at, ClientMsgId: "2"}, {User: "bob", Kind: apiv1.Kind_KIND_REACT, TargetSeq: 2, Reaction: "+1", Time: at, ClientMsgId: "3"}}
	does(s, b.CreateRoom, &apiv1.CreateRoomRequest{Room: room + "-old", Access: apiv1.Access_ACCESS_GROUP, ActAs: "alice", Time: at})
	does(s, b.ImportMessages, &apiv1.ImportMessagesRequest{Room: room + "-old", Messages: past})
	does(s, b.ImportMessages, &apiv1.ImportMessagesRequest{Room: room + "-old", Messages: past}) // a retry
	does(s, b.GetMessage, &apiv1.GetMessageRequest{Room: room + "-old", Seq: 2})
	does(s, b.ImportMessages, &apiv1.ImportMessagesRequest{Room: room, Messages: past}) // the room has newer messages
	does(s, b.ImportMessages, &apiv1.ImportMessagesRequest{Room: room, Messages: []*apiv1.Message{{User: "alice"}}})
	does(s, b.ListMessages, &apiv1.ListMessagesRequest{Room: room})
	does(s, b.ListMessages, &apiv1.ListMessagesRequest{Room: room, Thread: hello})
	does(s, b.ListMessages, &apiv1.ListMessagesRequest{Room: room, PageToken: "page 2"})
	does(s, b.CreateRoom, &apiv1.CreateRoomRequest{Room: room + "-over", Access: apiv1.Access_ACCESS_GROUP, ActAs: "alice"})
	does(s, b.DeleteRoom, &apiv1.DeleteRoomRequest{Room: room + "-over", ActAs: "bob"}) // the server may do anything
	does(s, b.DeleteRoom, &apiv1.DeleteRoomRequest{Room: room + "-over"})
	does(s, b.GetRoom, &apiv1.GetRoomRequest{Room: room + "-over"})
	does(s, b.GetRoom, &apiv1.GetRoomRequest{Room: room})
}

// Every call works at any node and over any protocol: gRPC, gRPC-Web and JSON get the same
// responses.
func TestAPI(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, "fra", "iad", "sin")
		own := new(called)
		w.before = func(n *nodeSetup) { n.Env.Transport = own }
		for _, p := range w.peers {
			w.start(p.ID)
		}
		time.Sleep(5 * time.Second)
		golden, _ := os.ReadFile("testdata/api.txt")
		for i, as := range []connect.ClientOption{connect.WithProtoJSON(), connect.WithGRPC(), connect.WithGRPCWeb()} {
			b := w.backend(w.key, server, i, as)
			s := &transcript{ctx: t.Context(), room: fmt.Sprint("~fra/team-", i)}
			s.inRoom(b)
			s.inGroup(b)
			s.ofUsers(b)
			s.ofApp(b)
			if text := strings.Join(s.lines, "\n") + "\n"; *update && i == 0 {
				golden = []byte(text)
				ok(t, os.WriteFile("testdata/api.txt", golden, 0o644))
			} else if text != string(golden) {
				t.Errorf("protocol %d is answered other than testdata/api.txt has it (write it with -update):\n%s", i, text)
			}
			if i == 2 {
				own.hears(t, b)
			}
			b.http.CloseIdleConnections()
		}
		w.stopAll()
	})
}

package simcluster

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"regexp"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"connectrpc.com/connect"
	"github.com/quic-go/quic-go"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/timestamppb"

	apiv1 "github.com/starling-im/starling/api/v1"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/identity"
	"github.com/starling-im/starling/mesh"
	"github.com/starling-im/starling/wire"
)

// Backend is an API client with one token.
type Backend struct {
	apiv1.RoomServiceClient
	apiv1.MessageServiceClient
	apiv1.UserServiceClient
	apiv1.HookServiceClient
	apiv1.AppServiceClient
	apiv1.MeshServiceClient
	HTTP *http.Client
	URL  string
	Said http.Header // headers of the last response
}

// Backend returns an API client located next to node i.
func (w *World) Backend(key edge.Key, claims edge.Claims, i int, options ...connect.ClientOption) *Backend {
	w.Next++
	host := fmt.Sprintf("10.0.%d.%d", i, 10+w.Next)
	claims.Expires = time.Now().Add(time.Hour)
	token, err := edge.Mint(key, claims)
	OK(w.T, err)
	wires := &http.Transport{
		DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			return w.Net.Dial(ctx, host, w.Peers[i].Addr)
		},
		TLSClientConfig:   &tls.Config{RootCAs: w.Roots, ServerName: identity.ServerName("sim")},
		ForceAttemptHTTP2: true,
	}
	w.T.Cleanup(wires.CloseIdleConnections)
	b := &Backend{URL: "https://" + identity.ServerName("sim")}
	var responses sync.Mutex
	b.HTTP = &http.Client{Transport: Tripper(func(r *http.Request) (*http.Response, error) {
		if r.Header.Get("Authorization") == "" {
			r.Header.Set("Authorization", "Bearer "+token)
		}
		answer, err := wires.RoundTrip(r)
		if err == nil {
			responses.Lock()
			defer responses.Unlock()
			b.Said = answer.Header
		}
		return answer, err
	})}
	b.RoomServiceClient = apiv1.NewRoomServiceClient(b.HTTP, b.URL, options...)
	b.MessageServiceClient = apiv1.NewMessageServiceClient(b.HTTP, b.URL, options...)
	b.UserServiceClient = apiv1.NewUserServiceClient(b.HTTP, b.URL, options...)
	b.HookServiceClient = apiv1.NewHookServiceClient(b.HTTP, b.URL, options...)
	b.AppServiceClient = apiv1.NewAppServiceClient(b.HTTP, b.URL, options...)
	b.MeshServiceClient = apiv1.NewMeshServiceClient(b.HTTP, b.URL, options...)
	return b
}

// Tripper is a function that serves as an http.RoundTripper.
type Tripper func(*http.Request) (*http.Response, error)

func (t Tripper) RoundTrip(r *http.Request) (*http.Response, error) { return t(r) }

// Server holds the claims of an app's own backend.
var Server = edge.Claims{User: "shop", ActAs: "*"}

// CodeOf returns an error's Connect code and Starling code.
func CodeOf(err error) string {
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

// Transcript makes calls in sequence and records the responses as text, without timestamps and IDs,
// which differ between runs.
type Transcript struct {
	Ctx   context.Context
	Room  string
	Lines []string
}

var passes = regexp.MustCompile(`"(time|messageId|edited|clientMsgId|secret|storedEvents|storedBytes)":"[^"]*",?`)

// Does makes an API call, and notes the request and its result in a transcript.
func Does[Q any, A proto.Message](s *Transcript, f func(context.Context, *Q) (A, error), r *Q) (a A) {
	a, err := f(s.Ctx, r)
	asked := Compact(any(r).(proto.Message))
	s.note("", strings.TrimSuffix(strings.TrimPrefix(fmt.Sprintf("%T ", r), "*apiv1."), "Request ")+" "+asked[:min(len(asked), 200)])
	if err != nil {
		s.note("! ", CodeOf(err))
		return a
	}
	s.note("= ", Compact(a))
	return a
}

func (s *Transcript) note(sign, text string) {
	text = strings.ReplaceAll(passes.ReplaceAllString(text, ""), s.Room, "ROOM")
	s.Lines = append(s.Lines, sign+strings.ReplaceAll(text, ",}", "}"))
}

// Compact returns a message as deterministic JSON.
func Compact(m proto.Message) string {
	text, err := protojson.Marshal(m)
	var line bytes.Buffer
	if err = errors.Join(err, json.Compact(&line, text)); err != nil {
		panic(err)
	}
	return line.String()
}

// InRoom performs every room operation, and some that are rejected.
func (s *Transcript) InRoom(b *Backend) {
	room := s.Room
	Does(s, b.GetRoom, &apiv1.GetRoomRequest{Room: room})
	Does(s, b.CreateRoom, &apiv1.CreateRoomRequest{Room: room, Access: apiv1.Access_ACCESS_GROUP, ActAs: "alice"})
	Does(s, b.CreateRoom, &apiv1.CreateRoomRequest{Room: room, Access: apiv1.Access_ACCESS_GROUP, ActAs: "alice"})
	Does(s, b.CreateRoom, &apiv1.CreateRoomRequest{Room: room + "2"})
	Does(s, b.SetSetting, &apiv1.SetSettingRequest{Room: room, Name: "title", Value: "The team"})
	Does(s, b.AddMember, &apiv1.AddMemberRequest{Room: room, User: "bob"})
	Does(s, b.AddMember, &apiv1.AddMemberRequest{Room: room, User: "carol"})
	Does(s, b.AddMember, &apiv1.AddMemberRequest{Room: room, User: "bob"}) // already a member
	Does(s, b.AddMember, &apiv1.AddMemberRequest{Room: room})              // no user
	Does(s, b.SetRole, &apiv1.SetRoleRequest{Room: room, User: "bob", Role: apiv1.Role_ROLE_MODERATOR})
	Does(s, b.SetRole, &apiv1.SetRoleRequest{Room: room, User: "bob", Role: apiv1.Role_ROLE_OWNER})
	Does(s, b.MuteMember, &apiv1.MuteMemberRequest{Room: room, User: "carol", Until: Never})
	Does(s, b.SendMessage, &apiv1.SendMessageRequest{Room: room, ActAs: "carol", Content: "hm"}) // muted
	Does(s, b.ListMembers, &apiv1.ListMembersRequest{Room: room})
	Does(s, b.BanMember, &apiv1.BanMemberRequest{Room: room, User: "carol"})
	Does(s, b.BanMember, &apiv1.BanMemberRequest{Room: room, User: "carol", Undo: true})
	Does(s, b.RemoveMember, &apiv1.RemoveMemberRequest{Room: room, User: "carol"}) // not a member

	hello := Does(s, b.SendMessage, &apiv1.SendMessageRequest{
		Room: room, ActAs: "alice", Content: "helo", Type: "text", Mentions: &apiv1.Mentions{Users: []string{"bob"}}, Silent: true,
	}).GetSeq()
	Does(s, b.SendMessage, &apiv1.SendMessageRequest{Room: room, Content: "I am the shop", ReplyTo: hello})
	Does(s, b.SendMessage, &apiv1.SendMessageRequest{Room: room, ActAs: "bob", Content: "below", Thread: hello, TtlS: 3600})
	Does(s, b.SendMessage, &apiv1.SendMessageRequest{Room: room, ActAs: "dave", Content: "not for me"})
	Does(s, b.SendMessage, &apiv1.SendMessageRequest{Room: room, ActAs: "bob", Content: strings.Repeat("x", 33<<10)})
	Does(s, b.EditMessage, &apiv1.EditMessageRequest{Room: room, ActAs: "alice", Seq: hello, Content: "hello"})
	Does(s, b.EditMessage, &apiv1.EditMessageRequest{Room: room, ActAs: "bob", Seq: hello, Content: "not mine"})
	Does(s, b.ReactToMessage, &apiv1.ReactToMessageRequest{Room: room, ActAs: "bob", Seq: hello, Reaction: "👍"})
	Does(s, b.ReactToMessage, &apiv1.ReactToMessageRequest{Room: room, ActAs: "bob", Seq: hello, Reaction: "👍"})
	Does(s, b.PinMessage, &apiv1.PinMessageRequest{Room: room, Seq: hello})
	secret := Does(s, b.SendMessage, &apiv1.SendMessageRequest{Room: room, ActAs: "alice", Content: "a secret"}).GetSeq()
	Does(s, b.RecallMessage, &apiv1.RecallMessageRequest{Room: room, Seq: secret})
	Does(s, b.ReportMessage, &apiv1.ReportMessageRequest{Room: room, Seq: secret, Reason: "spam", ActAs: "bob"}) // the message is deleted
	at := timestamppb.New(time.UnixMilli(900_000_000_000))
	past := []*apiv1.Message{{User: "alice", Content: "long ago", Time: at, ClientMsgId: "1"}, {User: "bob", Kind: apiv1.Kind_KIND_JOIN, Time: at, ClientMsgId: "2"}, {User: "bob", Kind: apiv1.Kind_KIND_REACT, TargetSeq: 2, Reaction: "+1", Time: at, ClientMsgId: "3"}}
	Does(s, b.CreateRoom, &apiv1.CreateRoomRequest{Room: room + "-old", Access: apiv1.Access_ACCESS_GROUP, ActAs: "alice", Time: at})
	Does(s, b.ImportMessages, &apiv1.ImportMessagesRequest{Room: room + "-old", Messages: past})
	Does(s, b.ImportMessages, &apiv1.ImportMessagesRequest{Room: room + "-old", Messages: past}) // a retry
	Does(s, b.GetMessage, &apiv1.GetMessageRequest{Room: room + "-old", Seq: 2})
	Does(s, b.ImportMessages, &apiv1.ImportMessagesRequest{Room: room, Messages: past}) // the room has newer messages
	Does(s, b.ImportMessages, &apiv1.ImportMessagesRequest{Room: room, Messages: []*apiv1.Message{{User: "alice"}}})
	Does(s, b.ListMessages, &apiv1.ListMessagesRequest{Room: room})
	Does(s, b.ListMessages, &apiv1.ListMessagesRequest{Room: room, Thread: hello})
	Does(s, b.ListMessages, &apiv1.ListMessagesRequest{Room: room, PageToken: "page 2"})
	Does(s, b.CreateRoom, &apiv1.CreateRoomRequest{Room: room + "-over", Access: apiv1.Access_ACCESS_GROUP, ActAs: "alice"})
	Does(s, b.DeleteRoom, &apiv1.DeleteRoomRequest{Room: room + "-over", ActAs: "alice"})
	Does(s, b.DeleteRoom, &apiv1.DeleteRoomRequest{Room: room + "-over"})
	Does(s, b.GetRoom, &apiv1.GetRoomRequest{Room: room + "-over"})
	Does(s, b.GetRoom, &apiv1.GetRoomRequest{Room: room})
}

// Never is a time that no test reaches.
var Never = timestamppb.New(time.Date(2100, 1, 1, 0, 0, 0, 0, time.UTC))

// InAPI runs a test in a three-region cluster with two apps; other names the second app.
func InAPI(t *testing.T, other string, test func(*testing.T, *World)) {
	InAPIRegions(t, []string{"fra", "iad", "sin"}, other, test)
}

// InAPIRegions runs a parallel test on a started cluster that has a second app, named other.
func InAPIRegions(t *testing.T, regions []string, other string, test func(*testing.T, *World)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := NewWorld(t, regions...)
		w.Other = edge.Key{ID: "other-1", App: other, Secret: []byte(strings.Repeat("other", 8))}
		for _, p := range w.Peers {
			w.Start(p.ID)
		}
		time.Sleep(5 * time.Second)
		test(t, w)
		w.StopAll()
	})
}

// Refuses checks that err has the given codes.
func Refuses(t *testing.T, what string, err error, codes string) {
	t.Helper()
	if got := CodeOf(err); got != codes {
		t.Errorf("%s: %s, not %s: %v", what, got, codes, err)
	}
}

// Post makes a JSON call and returns the raw response.
func Post(t *testing.T, b *Backend, path, body string, headers ...string) string {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), http.MethodPost, b.URL+"/starling.api.v1."+path, strings.NewReader(body))
	OK(t, err)
	r.Header.Set("Content-Type", "application/json")
	for i := 0; i < len(headers); i += 2 {
		r.Header.Set(headers[i], headers[i+1])
	}
	answer, err := b.HTTP.Do(r)
	OK(t, err)
	defer answer.Body.Close()
	text, err := io.ReadAll(answer.Body)
	OK(t, err)
	return fmt.Sprintf("%d %s", answer.StatusCode, strings.ReplaceAll(string(text), ", ", ","))
}

// TokenFor mints a token with the demo app's key or any other key of a test.
func TokenFor(t *testing.T, k edge.Key, life time.Duration) string {
	s, err := edge.Mint(k, edge.Claims{User: "mallory", Expires: time.Now().Add(life)})
	OK(t, err)
	return s
}

// Raw connects to the first node without the client library.
func (w *World) Raw() *quic.Conn {
	ctx, cancel := context.WithTimeout(w.T.Context(), 10*time.Second)
	defer cancel()
	conn, err := w.RawTo(ctx, 0)
	OK(w.T, err)
	return conn
}

func (w *World) RawTo(ctx context.Context, node int) (*quic.Conn, error) {
	w.Next++
	tr := &quic.Transport{Conn: w.Net.Conn(fmt.Sprintf("10.0.%d.%d:%d", node, 10+w.Next%80, 9000+w.Next/80))}
	w.T.Cleanup(func() { _ = tr.Close() })
	addr, err := netip.ParseAddrPort(w.CurrentAddr(w.Peers[node].Addr))
	OK(w.T, err)
	return tr.Dial(ctx, net.UDPAddrFromAddrPort(addr), &tls.Config{RootCAs: w.Roots, ServerName: identity.ServerName("sim"), NextProtos: []string{mesh.ALPNClient}, MinVersion: tls.VersionTLS13},
		&quic.Config{DisablePathMTUDiscovery: true, KeepAlivePeriod: 5 * time.Second})
}

// Refusal sends bytes on a new connection and returns the code of the error response and the
// connection's close code.
func (w *World) Refusal(bytes []byte) (code string, closed uint64) {
	return w.RefusalOn(w.Raw(), bytes)
}

func (w *World) RefusalOn(conn *quic.Conn, bytes []byte) (code string, closed uint64) {
	s, err := conn.OpenStreamSync(w.T.Context())
	OK(w.T, err)
	_, err = s.Write(bytes)
	OK(w.T, err)
	f, err := wire.NewReader(s, wire.ClientFrame).Frame()
	if err == nil {
		code = f.GetError().GetCode()
	}
	<-conn.Context().Done()
	var app *quic.ApplicationError
	if errors.As(context.Cause(conn.Context()), &app) {
		closed = uint64(app.ErrorCode)
	}
	return code, closed
}

// Hello returns an encoded Hello frame with a token.
func Hello(token string) []byte {
	return wire.AppendMessage(nil, &wire.Frame{Id: 1, Body: &wire.Frame_Hello{Hello: &wire.Hello{Token: token}}})
}

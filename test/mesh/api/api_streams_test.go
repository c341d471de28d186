package api_test

import (
	"context"
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"connectrpc.com/connect"

	apiv1 "github.com/starling-im/starling/api/v1"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/internal/testkit/simcluster"
)

// readOverAPI returns the texts of a ReadStream call, and its final message or its error.
func readOverAPI(ctx context.Context, b *simcluster.Backend, r *apiv1.ReadStreamRequest) string {
	ctx, cancel := context.WithTimeout(ctx, 3*time.Minute)
	defer cancel()
	stream, err := apiv1.NewStreamServiceClient(b.HTTP, b.URL, connect.WithGRPC()).ReadStream(ctx, r)
	if err != nil {
		return simcluster.CodeOf(err)
	}
	defer stream.Close()
	text := ""
	for stream.Receive() {
		if m := stream.Msg().Message; m != nil {
			return fmt.Sprint(text, m.GetStream().GetState(), " ", m.Content)
		}
		text += fmt.Sprintf("%d@%d %s|", stream.Msg().Attempt, stream.Msg().Offset, stream.Msg().Text)
	}
	return text + simcluster.CodeOf(stream.Err())
}

// A writer with plain JSON calls, and readers at another node over gRPC and server-sent events.
// The message stays open for longer than the server's write timeout and one round of the read.
func TestAPIStreams(t *testing.T) {
	simcluster.InAPI(t, "other", func(t *testing.T, w *simcluster.World) {
		writer, events, grpc := w.Backend(w.Key, simcluster.Server, 0), w.Backend(w.Key, edge.Claims{User: "bob"}, 2), w.Backend(w.Key, edge.Claims{User: "bob"}, 1)
		for _, b := range []*simcluster.Backend{writer, events, grpc} {
			defer b.HTTP.CloseIdleConnections()
		}
		call := func(method, fields, want string) {
			t.Helper()
			got := simcluster.Post(t, writer, "StreamService/"+method, `{"room":"lobby","actAs":"bot",`+fields+`}`)
			if !strings.Contains(got, want) {
				t.Errorf("%s %s: got %s, want %s", method, fields, got, want)
			}
			time.Sleep(2 * time.Second)
		}
		call("OpenStream", `"clientMsgId":"a"`, `"seq":"1"`)
		call("AppendStream", `"seq":1,"text":"héllo"`, `"offset":6`)
		bySSE, byGRPC := make(chan string, 1), make(chan string, 1)
		go func() { bySSE <- simcluster.Post(t, events, "StreamService/ReadStream", `{"room":"lobby","seq":1}`) }()
		go func() {
			byGRPC <- readOverAPI(t.Context(), grpc, &apiv1.ReadStreamRequest{Room: "lobby", Seq: 1, Offset: 3})
		}()
		time.Sleep(20 * time.Second)
		call("AppendStream", `"seq":1,"text":"\n\nevent: end"`, `"offset":18`)
		call("AppendStream", `"seq":1,"text":"!","offset":18`, `"offset":19`)
		call("AppendStream", `"seq":1,"text":"!","offset":18`, `"offset":19`)
		call("AppendStream", `"seq":1,"text":"gap","offset":30`, `"offset":19`)
		call("OpenStream", `"clientMsgId":"a"`, `Z","state":"STREAM_STATE_OPEN"`)
		call("OpenStream", `"clientMsgId":"a","restart":true`, `"attempt":1`)
		call("AppendStream", `"seq":1,"text":"stale"`, `"conflict"`)
		call("AppendStream", `"seq":1,"attempt":1,"text":"again"`, `"offset":5`)
		call("EndStream", `"seq":1,"attempt":1`, "requires content")
		call("EndStream", `"seq":1,"attempt":1,"content":"again.","outputTokens":2`, `200 {"seq":"3"`)
		call("EndStream", `"seq":1,"attempt":1,"content":"late"`, `"conflict"`)
		call("AppendStream", `"seq":1,"attempt":1,"text":"late"`, "STREAM_STATE_DONE")
		call("CancelStream", `"seq":1`, "STREAM_STATE_DONE")
		call("OpenStream", `"clientMsgId":"a","restart":true`, "STREAM_STATE_DONE")

		if got, want := <-byGRPC, "0@3 llo|0@6 \n\nevent: end|0@18 !|1@0 |1@0 again|STREAM_STATE_DONE again."; got != want {
			t.Errorf("gRPC: got %q, want %q", got, want)
		}
		got := <-bySSE
		names := fmt.Sprint(regexp.MustCompile(`(?m)^event: \w+`).FindAllString(got, -1))
		if names != "["+strings.Repeat("event: delta ", 5)+"event: end]" || !strings.Contains(got, `data: {"text":"héllo"}`) || events.Said.Get("Content-Type") != "text/event-stream" {
			t.Errorf("server-sent events:\n%s", got)
		}
		m, err := writer.GetMessage(t.Context(), &apiv1.GetMessageRequest{Room: "lobby", Seq: 1})
		if err != nil || m.Content != "again." || m.Edited != nil || m.Stream.GetOutputTokens() != 2 {
			t.Errorf("the stored message is %v, %v", m, err)
		}
	})
}

// Other apps and outsiders can neither see nor change a stream, and members can only read it.
func TestAPIStreamPermissions(t *testing.T) {
	simcluster.InAPI(t, "other", func(t *testing.T, w *simcluster.World) {
		demo := w.Backend(w.Key, simcluster.Server, 0)
		defer demo.HTTP.CloseIdleConnections()
		ctx, streams := t.Context(), apiv1.NewStreamServiceClient(demo.HTTP, demo.URL)
		_, err := demo.CreateRoom(ctx, &apiv1.CreateRoomRequest{Room: "team", Access: apiv1.Access_ACCESS_GROUP, ActAs: "alice"})
		ok(t, err)
		_, err = demo.AddMember(ctx, &apiv1.AddMemberRequest{Room: "team", User: "bob"})
		ok(t, err)
		opened, err := streams.OpenStream(ctx, &apiv1.OpenStreamRequest{Room: "team", ActAs: "alice"})
		ok(t, err)
		seq := opened.Seq
		_, err = streams.AppendStream(ctx, &apiv1.AppendStreamRequest{Room: "team", Seq: seq, ActAs: "alice", Text: "secret"})
		ok(t, err)
		member := w.Backend(w.Key, edge.Claims{User: "bob"}, 1)
		for _, c := range []struct {
			b           *simcluster.Backend
			actAs, want string
		}{
			{w.Backend(w.Other, simcluster.Server, 0), "alice", "404 404 404 404"},
			{w.Backend(w.Key, edge.Claims{User: "eve"}, 1), "", "404 404 404 404"},
			{member, "alice", "403 403 403"},
			{member, "", "404 403 403"},
		} {
			var got []string
			target := fmt.Sprintf(`{"room":"team","seq":%d,"actAs":%q`, seq, c.actAs)
			for _, call := range [][2]string{{"AppendStream", `,"text":"x"}`}, {"EndStream", `,"content":"x"}`}, {"CancelStream", "}"}} {
				got = append(got, simcluster.Post(t, c.b, "StreamService/"+call[0], target+call[1])[:3])
			}
			if c.b != member {
				got = append(got, simcluster.Post(t, c.b, "StreamService/ReadStream", fmt.Sprintf(`{"room":"team","seq":%d}`, seq))[:3])
			}
			if c.b.HTTP.CloseIdleConnections(); strings.Join(got, " ") != c.want {
				t.Errorf("as %q: got %v, want %s", c.actAs, got, c.want)
			}
		}
		for body, want := range map[string]string{`{"room":"team"}`: "requires seq", `{"rom":"team"}`: "rom", ``: "empty"} {
			if got := simcluster.Post(t, member, "StreamService/ReadStream", body); !strings.HasPrefix(got, "400") || !strings.Contains(got, want) {
				t.Errorf("reading with %q: %s", body, got)
			}
		}

		read := make(chan string, 1)
		go func() { read <- readOverAPI(ctx, member, &apiv1.ReadStreamRequest{Room: "team", Seq: seq}) }()
		time.Sleep(3 * time.Second)
		_, err = demo.RemoveMember(ctx, &apiv1.RemoveMemberRequest{Room: "team", User: "bob"})
		ok(t, err)
		time.Sleep(time.Second)
		_, err = streams.AppendStream(ctx, &apiv1.AppendStreamRequest{Room: "team", Seq: seq, ActAs: "alice", Text: " and more"})
		ok(t, err)
		if got := <-read; got != "0@0 secret|not_found/not_found" {
			t.Errorf("a member who was removed read %q", got)
		}
		member.HTTP.CloseIdleConnections()
	})
}

// Both writers end a message without text if a filter rejects it.
func TestRejectedStreamEndsAsFailed(t *testing.T) {
	simcluster.AtOneNode(t, func(t *testing.T, w *simcluster.World, alice, bob *client.Client) {
		w.PutHook("1", directory.Hook{Name: "rude", Kind: directory.Filter, Words: []string{"darn"}})
		out := simcluster.OpenStream(t, alice, client.Message{Room: "lobby", Content: "darn it"})
		if err := out.Close(); !strings.Contains(fmt.Sprint(err), "rejected") {
			t.Errorf("the end in Go: %v", err)
		}
		simcluster.LogStream(t, bob, "lobby", out.Seq(), 0).Ended(t, client.StreamFailed, "")
		b := w.Backend(w.Key, edge.Claims{User: "alice"}, 0)
		defer b.HTTP.CloseIdleConnections()
		simcluster.Post(t, b, "StreamService/OpenStream", `{"room":"lobby"}`)
		if got := simcluster.Post(t, b, "StreamService/EndStream", `{"room":"lobby","seq":3,"content":"darn it"}`); !strings.Contains(got, `"rejected"`) {
			t.Errorf("the end over HTTP: %s", got)
		}
		if e, err := bob.Message(t.Context(), "lobby", 3); err != nil || e.Content != "" || e.StreamInfo().State != client.StreamFailed {
			t.Errorf("the message is %+v, %v", e, err)
		}
	})
}

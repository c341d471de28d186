package api_test

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/modelcontextprotocol/go-sdk/mcp"

	apiv1 "github.com/starling-im/starling/api/v1"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/internal/gateway/mcpserver"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/room"
)

// agent is an MCP client with one token.
type agent struct {
	t *testing.T
	*mcp.ClientSession
}

// newAgent connects to /mcp. Each of its requests goes to another node.
func newAgent(w *simcluster.World, key edge.Key, claims edge.Claims) agent {
	var nodes []*simcluster.Backend
	for i := range w.Peers {
		nodes = append(nodes, w.Backend(key, claims, i))
	}
	requests := 0
	hc := &http.Client{Transport: simcluster.Tripper(func(r *http.Request) (*http.Response, error) {
		requests++
		return nodes[requests%len(nodes)].HTTP.Transport.RoundTrip(r)
	})}
	return connectAgent(w.T, &mcp.StreamableClientTransport{Endpoint: nodes[0].URL + "/mcp", HTTPClient: hc})
}

func connectAgent(t *testing.T, transport mcp.Transport) agent {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	session, err := mcp.NewClient(&mcp.Implementation{Name: "test"}, nil).Connect(ctx, transport, nil)
	ok(t, err)
	t.Cleanup(func() { _ = session.Close() })
	return agent{t, session}
}

// expect calls a tool. Its result must contain each of want, except those that start with "!".
// The result of a failed call starts with "error ".
func (a agent) expect(tool, arguments string, want ...string) {
	a.t.Helper()
	ctx, cancel := context.WithTimeout(a.t.Context(), time.Minute)
	defer cancel()
	result, err := a.CallTool(ctx, &mcp.CallToolParams{Name: tool, Arguments: json.RawMessage(arguments)})
	ok(a.t, err)
	got := result.Content[0].(*mcp.TextContent).Text
	if result.IsError {
		got = "error " + got
	}
	for _, part := range want {
		if text, absent := strings.CutPrefix(part, "!"); strings.Contains(got, text) == absent {
			a.t.Errorf("%s %.100s returned %s, want %s", tool, arguments, got, part)
		}
	}
}

// fillRooms makes the open room lobby, alice's group room team, and her direct room with carol.
func fillRooms(w *simcluster.World) {
	b, ctx := w.Backend(w.Key, simcluster.Server, 0), w.T.Context()
	_, err := b.CreateRoom(ctx, &apiv1.CreateRoomRequest{Room: "team", Access: apiv1.Access_ACCESS_GROUP, ActAs: "alice"})
	ok(w.T, err)
	for name, text := range map[string]string{"lobby": "welcome", "team": "secret plan", room.DirectID("alice", "carol"): "secret note"} {
		_, err = b.SendMessage(ctx, &apiv1.SendMessageRequest{Room: name, ActAs: "alice", Content: text})
		ok(w.T, err)
	}
	time.Sleep(2 * time.Second)
}

// useTools uses every tool as alice, after fillRooms.
func (a agent) useTools() {
	a.expect("list_rooms", `{}`, `"lobby"`, `"team"`, `"dm/5/alice/carol"`, "!inbox/")
	a.expect("list_conversations", `{}`, `"team"`, "secret note")
	a.expect("get_room", `{"room":"team"}`, `"access":"group"`, `"members":1`)
	for range 2 {
		a.expect("send_message", `{"room":"lobby","content":"once","reply_to":1,"mentions":["bob"],"client_msg_id":"m1"}`, `"seq":2`)
	}
	a.expect("send_message", `{"room":"lobby","content":"other","client_msg_id":"m1"}`, "error conflict", "!may have been sent")
	a.expect("send_message", `{"room":"lobby","content":"below","thread":1}`, `"seq":3`)
	a.expect("send_message", `{"room":"lobby","content":"last"}`, `"seq":4`, "!room_created")
	a.expect("read_history", `{"room":"lobby"}`, `"welcome"`, `"replies":1`, `"reply_to":1`, `"mentions":["bob"]`, `"user":"alice"`, "!below", "!older_page_token")
	a.expect("read_history", `{"room":"lobby","thread":1}`, `"below"`, "!once")
	a.expect("read_history", `{"room":"lobby","limit":1}`, `"last"`, `"older_page_token":"before:`, `"newer_page_token":"after:4"`, "!once")
	a.expect("read_history", `{"room":"lobby","page_token":"before:4"}`, `"once"`, "!last")
	a.expect("read_history", `{"room":"lobby","page_token":"after:4"}`, `"messages":[]`)
	a.expect("read_history", `{"room":"lobby","around_seq":2,"limit":1}`, `"once"`, "!last")

	a.expect("search_messages", `{"query":"below"}`, `"room":"lobby"`, `"content":"below"`, `"thread":1`, "!welcome")
	a.expect("read_history", `{}`, "error ", "room")
	a.expect("read_history", `{"room":"lobby","limit":-1}`, "error ", "limit")
	a.expect("read_history", `{"room":"lobby","page_token":"x"}`, `error bad_request: invalid page_token "x"`)
	a.expect("read_history", `{"room":"nowhere"}`, "error not_found")
	a.expect("send_message", `{"room":"lobby","content":""}`, "error bad_request: content must not be empty")
	a.expect("send_message", `{"room":"lobby","content":"`+strings.Repeat("x", 33<<10)+`"}`, "error too_large")
	a.expect("send_message", `{"room":"lobby","content":"hi","act_as":"bob"}`, "error forbidden")
}

func TestMCPOverHTTP(t *testing.T) {
	simcluster.InAPI(t, "other", func(t *testing.T, w *simcluster.World) {
		fillRooms(w)
		alice := newAgent(w, w.Key, edge.Claims{User: "alice"})
		alice.useTools()
		list, err := alice.ListTools(t.Context(), nil)
		ok(t, err)
		for _, tool := range list.Tools {
			if tool.OutputSchema == nil || tool.Annotations.ReadOnlyHint == (tool.Name == "send_message") {
				t.Errorf("%s has the output schema %v and the annotations %+v", tool.Name, tool.OutputSchema, tool.Annotations)
			}
		}
		checkAgentRights(w)
	})
}

func checkAgentRights(w *simcluster.World) {
	outsiders := []agent{
		newAgent(w, w.Key, edge.Claims{User: "bob"}),
		newAgent(w, w.Key, edge.Claims{User: "alice", Rooms: map[string][]string{"lobby": {"read"}}}),
		newAgent(w, w.Other, edge.Claims{User: "alice"}),
		newAgent(w, w.Other, simcluster.Server),
	}
	for _, outsider := range outsiders {
		for _, hidden := range []string{"team", room.DirectID("alice", "carol")} {
			outsider.expect("list_rooms", `{}`, "!"+hidden)
			outsider.expect("get_room", fmt.Sprintf(`{"room":%q}`, hidden), "error ")
			outsider.expect("read_history", fmt.Sprintf(`{"room":%q}`, hidden), "error ", "!secret")
			outsider.expect("read_history", fmt.Sprintf(`{"room":%q,"act_as":"alice"}`, hidden), "error ", "!secret")
		}
		outsider.expect("search_messages", `{"query":"secret"}`, "!secret")
		outsider.expect("list_conversations", `{"user":"alice"}`, "!secret", "!team")
	}
	for _, outsider := range outsiders {
		outsider.expect("send_message", `{"room":"team","content":"intruder"}`) // the other app gets a room of its own
		outsider.expect("send_message", `{"room":"team","content":"intruder","act_as":"alice"}`)
	}
	shop := newAgent(w, w.Key, simcluster.Server)
	shop.expect("read_history", `{"room":"team"}`, "secret plan", "!intruder")
	shop.expect("read_history", `{"room":"team","act_as":"bob"}`, "error ")
	shop.expect("list_conversations", `{"user":"carol"}`, "secret note", `"unread":1`)
	shop.expect("send_message", `{"room":"loby","content":"typo","act_as":"dave"}`, `"room_created":true`)
	shop.expect("send_message", `{"room":"lobby","content":"for dave","act_as":"dave"}`, `"seq":5`)
	shop.expect("read_history", `{"room":"lobby","limit":1}`, `"user":"dave"`)
}

func TestMCPOverStdio(t *testing.T) {
	simcluster.InAPI(t, "other", func(t *testing.T, w *simcluster.World) {
		fillRooms(w)
		c := w.Dial("alice", 2)
		defer c.Close()
		alice := mcpserver.Agent{Caller: mcpserver.CallerOf(c), User: "alice"}
		stdin, toServer := io.Pipe()
		fromServer, stdout := io.Pipe()
		done := make(chan error, 1)
		go func() { done <- mcpserver.ServeStdio(t.Context(), alice, "", stdin, stdout) }()
		a := connectAgent(t, &mcp.IOTransport{Reader: fromServer, Writer: toServer})
		a.useTools()
		ok(t, a.Close())
		select {
		case err := <-done:
			ok(t, err)
		case <-time.After(time.Second):
			t.Error("the server still runs after the end of its input")
		}

		var out strings.Builder
		ok(t, mcpserver.ServeStdio(t.Context(), alice, "", strings.NewReader(
			`{"jsonrpc":"2.0","id":1,"method":"initialize","params":{"protocolVersion":"2025-06-18","capabilities":{},"clientInfo":{"name":"sh","version":"1"}}}
{"jsonrpc":"2.0","method":"notifications/initialized"}
{"jsonrpc":"2.0","id":2,"method":"tools/call","params":{"name":"read_history","arguments":{"room":"team"}}}
`), &out))
		if !strings.Contains(out.String(), "secret plan") {
			t.Errorf("a request just before the end of the input got no result: %s", out.String())
		}
	})
}

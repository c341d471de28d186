//go:build e2e

package main

import (
	"context"
	"fmt"
	"io"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/starling-im/starling"
	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/cmd/edge-node/internal/devcmd"
	"github.com/starling-im/starling/cmd/edge-node/internal/home"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/internal/feature/bot/llm/llmtest"
)

// serveModel serves a scripted model on a loopback port and returns its URL.
func serveModel(t testing.TB, model *llmtest.Server) string {
	server := httptest.NewServer(model)
	t.Cleanup(func() {
		server.CloseClientConnections()
		server.Close()
	})
	return server.URL
}

// chatUser is a user who follows one room at one node.
type chatUser struct {
	*client.Client
	follow *client.Follow
}

// enterRoom connects a user to a node, and follows the room from its start.
func (m *devMesh) enterRoom(t testing.TB, node int, user, room string) chatUser {
	t.Helper()
	mesh, err := home.Load("", m.Context)
	if err != nil {
		t.Fatal(err)
	}
	token, err := cli.TokenSource(mesh, cli.DevApp, edge.Claims{User: user})
	if err != nil {
		t.Fatal(err)
	}
	app := &cli.App{Stderr: io.Discard, LogLevel: "error"}
	c, err := app.Dial(t.Context(), mesh, cli.DialOptions{Addrs: []string{m.Nodes[node].QUIC}, Token: token, Timeout: patience})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	follow, err := c.Follow(t.Context(), room, 0)
	if err != nil {
		t.Fatal(err)
	}
	return chatUser{c, follow}
}

// ask mentions the assistant, and returns the seq of its answer once that is open.
func (u chatUser) ask(ctx context.Context, text string) (uint64, error) {
	ack, err := u.Publish(ctx, client.Message{Room: u.follow.Room(), Content: "@assistant " + text})
	if err != nil {
		return 0, err
	}
	for {
		e, err := u.follow.Next(ctx)
		if err != nil || e.User == "assistant" && e.Kind == client.KindMessage && e.Seq > ack.Seq {
			return e.Seq, err
		}
	}
}

// read reads an answer until it ends or until enough returns true, and returns the last update.
func (u chatUser) read(ctx context.Context, seq uint64, enough func(client.StreamUpdate) bool) (last client.StreamUpdate, err error) {
	for last, err = range u.follow.ReadStream(ctx, seq) {
		if err != nil || enough != nil && enough(last) {
			break
		}
	}
	return last, err
}

// answer asks the assistant and returns its finished answer.
func (u chatUser) answer(ctx context.Context, text string) (client.StreamUpdate, error) {
	seq, err := u.ask(ctx, text)
	if err != nil {
		return client.StreamUpdate{}, err
	}
	return u.read(ctx, seq, nil)
}

// A second run on the same data changes the bot's model, and keeps its key and other settings.
func TestDevAIKeepsItsBot(t *testing.T) {
	t.Parallel()
	model := &llmtest.Server{Key: "secret", Models: []string{"first", "second"}}
	url, dir, data, key := serveModel(t, model), t.TempDir(), t.TempDir(), filepath.Join(t.TempDir(), "key")
	if err := os.WriteFile(key, []byte("secret\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for i, flags := range [][]string{nil, {"--model", "second"}} {
		m := startMesh(t, dir, data, append(flags, "--regions", "fra", "--ai", url, "--ai-key-file", key)...)
		ctx, cancel := context.WithTimeout(t.Context(), patience)
		defer cancel()
		alice := m.enterRoom(t, 0, "alice", "lobby")
		got, err := alice.answer(ctx, "hello")
		if err != nil || got.State != client.StreamDone || !strings.HasSuffix(got.Text, "hello") {
			t.Fatalf("run %d: got %+v, %v", i, got, err)
		}
		if request := model.Requests()[i]; request.Model != model.Models[i] || m.Bot.Model != request.Model || i == 1 && request.Messages[0].Content != "Be terse." {
			t.Errorf("run %d: dev reports %+v, and the request is %s", i, m.Bot, request.Body)
		}
		output(t, dir, "", "bots", "put", cli.DevApp, "assistant", "--url", url, "--model", "first", "--system", "Be terse.")
		_ = alice.Close()
		m.stop(t)
	}
}

// The leader is killed in the middle of an answer. Its successor finishes the same message.
func TestAnswerSurvivesKilledLeader(t *testing.T) {
	t.Parallel()
	const interrupted, final = "The first attempt ", "The successor's answer: 椋鸟."
	var killed atomic.Bool
	model := &llmtest.Server{Script: func(llmtest.Request) llmtest.Reply {
		if killed.Load() {
			return llmtest.Reply{Text: final}
		}
		return llmtest.Reply{Text: interrupted, End: llmtest.Stall}
	}}
	m := startMesh(t, t.TempDir(), t.TempDir(), "--ai", serveModel(t, model))
	ctx, cancel := context.WithTimeout(t.Context(), 2*patience)
	defer cancel()
	var readers []chatUser
	for i, name := range []string{"alice", "bob", "carol"} {
		readers = append(readers, m.enterRoom(t, i, name, "lobby"))
	}
	m.settledLeader(t, "lobby")
	seq, err := readers[0].ask(ctx, "What is a starling?")
	if err != nil {
		t.Fatal(err)
	}
	started, ends := make(chan struct{}, len(readers)), make(chan client.StreamUpdate, len(readers))
	for _, r := range readers {
		go func() {
			seen := false
			last, _ := r.read(ctx, seq, func(u client.StreamUpdate) bool {
				if !seen && u.Text == interrupted {
					seen = true
					started <- struct{}{}
				}
				return false
			})
			ends <- last
		}()
	}
	for range readers {
		select {
		case <-started:
		case u := <-ends:
			t.Fatalf("a reader stopped before the kill, at %+v", u)
		}
	}
	leader := m.settledLeader(t, "lobby")
	killed.Store(true)
	killNode(t, leader.PID)
	for range readers { // one of them waits for its node to restart
		if u := <-ends; u.State != client.StreamDone || u.Text != final || u.Attempt == 0 {
			t.Errorf("a reader ended at %+v", u)
		}
	}
	// A bot answers a room's questions in order, so no further answer to the first can follow this one.
	if _, err := readers[0].answer(ctx, "And then?"); err != nil {
		t.Fatal(err)
	}
	for _, r := range readers {
		checkOneAnswerEach(ctx, t, r, 2, final)
	}
}

// checkOneAnswerEach checks that the log has one opened and one ended answer per question.
func checkOneAnswerEach(ctx context.Context, t *testing.T, u chatUser, questions int, text string) {
	t.Helper()
	page, err := u.History(ctx, u.follow.Room(), 0, 100, client.Linearizable())
	if err != nil {
		t.Fatal(err)
	}
	opened, ended := 0, []string{}
	for _, e := range page.Events {
		if info := e.StreamInfo(); e.User == "assistant" && e.Kind == client.KindMessage {
			opened++
		} else if info != nil && info.State != client.StreamOpen {
			ended = append(ended, e.Content)
		}
	}
	if opened != questions || !slices.Equal(ended, slices.Repeat([]string{text}, questions)) {
		t.Errorf("%d questions got %d answers, with the final texts %q", questions, opened, ended)
	}
}

// settledLeader waits until a room's group has a leader and no pending change, and returns that node.
func (m *devMesh) settledLeader(t *testing.T, room string) devcmd.ReadyNode {
	t.Helper()
	rooms := lines[[]admin.RoomInfo](t, output(t, m.home, "", "rooms", "--json"))[0]
	i := slices.IndexFunc(rooms, func(r admin.RoomInfo) bool { return r.Room == room })
	if i < 0 {
		t.Fatalf("there is no room %s", room)
	}
	var plan starling.GroupPlan
	waitFor(t, "settled leader", func() bool {
		plan = lines[starling.GroupPlan](t, output(t, m.home, "", "groups", "explain", fmt.Sprint(rooms[i].Group), "--json"))[0]
		return plan.Leader != "" && plan.Next == ""
	})
	return m.Nodes[slices.IndexFunc(m.Nodes, func(n devcmd.ReadyNode) bool { return n.ID == plan.Leader })]
}

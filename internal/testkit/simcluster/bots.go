package simcluster

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/chatai"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/feature/bot/llm/llmtest"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/wire"
)

// WithBot runs a test on one node that has a bot named helper. dm is alice's direct room with it.
func WithBot(t *testing.T, b admin.Bot, test func(t *testing.T, w *BotWorld, alice *client.Client, dm string)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := NewBotWorld(t, "fra")
		defer w.Close()
		b.Name = "helper"
		w.PutBot(b)
		test(t, w, w.User("alice", 0), client.DirectRoom("alice", "helper"))
	})
}

// BotWorld is a cluster whose outgoing requests reach a scripted model server and a tool endpoint.
type BotWorld struct {
	*World
	Model   *llmtest.Server
	Clients []*client.Client

	mu       sync.Mutex
	toolKeys []string // the idempotency key of each call
	OnTool   func()   // runs after a call has taken effect, before its response
}

// NewBotWorld returns a cluster with a mock model.
func NewBotWorld(t *testing.T, regions ...string) *BotWorld {
	w := &BotWorld{World: NewWorld(t, regions...), Model: &llmtest.Server{}}
	mux := http.NewServeMux()
	mux.Handle("/v1/", w.Model)
	mux.HandleFunc("/run", func(rw http.ResponseWriter, r *http.Request) {
		w.mu.Lock()
		w.toolKeys = append(w.toolKeys, r.Header.Get("Idempotency-Key"))
		onTool := w.OnTool
		w.mu.Unlock()
		if onTool != nil {
			onTool()
		}
		_, _ = io.WriteString(rw, "tool result")
	})
	w.Before = func(n *NodeSetup) { n.Env.Transport = llmtest.Transport(mux) }
	w.TokenLife = 12 * time.Hour
	w.StartAll()
	return w
}

// Close ends the clients and the nodes.
func (w *BotWorld) Close() {
	for _, c := range w.Clients {
		_ = c.Close()
	}
	w.StopAll()
}

func (w *BotWorld) User(name string, nodes ...int) *client.Client {
	c := w.Dial(name, nodes...)
	w.Clients = append(w.Clients, c)
	return c
}

// Operator runs operations on a running node.
func (w *BotWorld) Operator() admin.Caller {
	return w.First().Parts.Registry.As(relay.Peer{App: directory.SystemApp, User: "op", Operator: true})
}

// PutBot adds a bot that uses the scripted model.
func (w *BotWorld) PutBot(b admin.Bot) {
	w.T.Helper()
	b.URL, b.Model = llmtest.URL, llmtest.Model
	_, err := admin.PutBot.Call(w.T.Context(), w.Operator(), admin.PutBotArgs{App: "demo", Bot: b})
	OK(w.T, err)
}

func (w *BotWorld) ToolCalls() []string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Clone(w.toolKeys)
}

// LastPrompt returns the messages of the model's last request as "role: content".
func (w *BotWorld) LastPrompt() (turns []string) {
	requests := w.Model.Requests()
	for _, m := range requests[len(requests)-1].Messages {
		turns = append(turns, m.Role+": "+m.Content)
	}
	return turns
}

// Post sends a message and returns its seq.
func (w *BotWorld) Post(c *client.Client, m client.Message) uint64 {
	w.T.Helper()
	ctx, cancel := context.WithTimeout(w.T.Context(), time.Minute)
	defer cancel()
	ack, err := c.Publish(ctx, m)
	OK(w.T, err)
	return ack.Seq
}

// Replies returns the current state of the streamed replies to a message, in its thread.
func (w *BotWorld) Replies(c *client.Client, room string, seq uint64) (replies []client.Event) {
	ctx, cancel := context.WithTimeout(w.T.Context(), 5*time.Second)
	defer cancel()
	in := client.Range{After: seq}
	if page, err := c.History(ctx, room, seq-1, 1); err == nil && len(page.Events) == 1 && page.Events[0].Detail != nil {
		in.Thread = page.Events[0].Detail.Thread
	}
	page, _ := c.Messages(ctx, room, in) // callers poll
	for _, e := range page.Events {
		if e.StreamInfo() != nil && e.Detail.ReplyTo == seq {
			replies = append(replies, e)
		}
	}
	return replies
}

// AwaitReply waits until the first reply to a message meets a condition.
func (w *BotWorld) AwaitReply(c *client.Client, room string, seq uint64, is func(client.Event) bool) client.Event {
	w.T.Helper()
	start := time.Now()
	for time.Since(start) < 10*time.Minute {
		if replies := w.Replies(c, room, seq); len(replies) > 0 && is(replies[0]) {
			return replies[0]
		}
		time.Sleep(20*time.Millisecond + time.Since(start)/20)
	}
	w.T.Fatalf("message %d in %s has the replies %+v", seq, room, w.Replies(c, room, seq))
	return client.Event{}
}

// HasEnded reports whether a message is no longer being streamed.
func HasEnded(e client.Event) bool { return !e.Streaming() }

// AskBot sends a text and returns the finished answer.
func (w *BotWorld) AskBot(c *client.Client, room, text string) client.Event {
	w.T.Helper()
	return w.AwaitReply(c, room, w.Post(c, client.Message{Room: room, Content: text}), HasEnded)
}

func (w *BotWorld) ExpectAnswer(e client.Event, state client.StreamState, text string) {
	w.T.Helper()
	if got := e.StreamInfo().State; got != state || e.Content != text {
		w.T.Errorf("the answer is %v with %q, want %v with %q", got, e.Content, state, text)
	}
}

func (w *BotWorld) ExpectPrompt(want ...string) {
	w.T.Helper()
	if got := w.LastPrompt(); !slices.Equal(got, want) {
		w.T.Errorf("the prompt is %q, want %q", got, want)
	}
}

// ExpectIgnored sends a message and checks that no bot answers it.
func (w *BotWorld) ExpectIgnored(c *client.Client, m client.Message) {
	w.T.Helper()
	seq := w.Post(c, m)
	time.Sleep(time.Second)
	if replies := w.Replies(c, m.Room, seq); len(replies) > 0 {
		w.T.Errorf("%q in %s was answered with %q", m.Content, m.Room, replies[0].Content)
	}
}

// OperatorAt calls operations as an operator on one node.
type OperatorAt struct {
	W    *World
	Node string
}

func (o OperatorAt) Query(ctx context.Context, what string, args ...string) ([]byte, error) {
	return o.W.Nodes[o.Node].Node.Operate(ctx, what, args...)
}

func (o OperatorAt) PutBot(name, key string) error {
	b := admin.Bot{Name: name, URL: llmtest.URL, Model: llmtest.Model, System: "Be brief.", Key: key}
	_, err := admin.PutBot.Call(o.W.T.Context(), o, admin.PutBotArgs{App: "demo", Bot: b})
	return err
}

// testBot returns the failure of a test, or else its answer.
func (o OperatorAt) testBot(name string) string {
	result, err := admin.RunBotTest(o.W.T.Context(), o, admin.TestBotArgs{App: "demo", Name: name, Prompt: "hi"})
	if err != nil {
		return wire.Code(err)
	}
	return result.Failure + result.Answer
}

func (o OperatorAt) ExpectTest(name, want string) {
	o.W.T.Helper()
	if got := o.testBot(name); !strings.Contains(got, want) {
		o.W.T.Errorf("the test of %s on %s: got %q, want %q", name, o.Node, got, want)
	}
}

// RunChatAI runs a bot until stop is called.
func (w *World) RunChatAI(user string, handler chatai.Handler, rooms ...string) (stop func()) {
	c := w.Dial(user, 0)
	ctx, cancel := context.WithCancel(w.T.Context())
	done := make(chan error, 1)
	go func() {
		done <- chatai.Run(ctx, c, handler, chatai.Options{Rooms: rooms, Log: slog.New(slog.DiscardHandler)})
	}()
	return func() {
		cancel()
		OK(w.T, errors.Join(<-done, c.Close()))
	}
}

// WantAnswers waits, and compares the streamed messages of a room.
func WantAnswers(t *testing.T, c *client.Client, room string, wait time.Duration, want ...string) {
	t.Helper()
	time.Sleep(wait)
	page, err := c.Messages(t.Context(), room, client.Range{}, client.Linearizable())
	OK(t, err)
	var got []string
	for _, e := range page.Events {
		if s := e.StreamInfo(); s != nil {
			got = append(got, fmt.Sprintf("%s %v: %s", e.User, s.State, e.Content))
		}
	}
	if fmt.Sprintf("%q", got) != fmt.Sprintf("%q", want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// QuoteContext answers with the context that it was given.
func QuoteContext(_ context.Context, t *chatai.Trigger) error {
	_, err := io.Copy(t, strings.NewReader(fmt.Sprint(t.Messages)))
	return err
}

// KnowledgeAt calls operations on one node, about the knowledge base "help" of the app "demo".
type KnowledgeAt struct {
	*World
	Node string
}

func (k KnowledgeAt) Query(ctx context.Context, what string, args ...string) ([]byte, error) {
	return k.Nodes[k.Node].Node.Operate(ctx, what, args...)
}

// AddTexts adds pairs of source and text.
func (k KnowledgeAt) AddTexts(pairs ...string) admin.KnowledgeAdded {
	k.T.Helper()
	args := admin.AddKnowledgeArgs{App: "demo", Base: "help"}
	for ; len(pairs) > 0; pairs = pairs[2:] {
		args.Batch.Documents = append(args.Batch.Documents, admin.KnowledgeDocument{Source: pairs[0], Text: pairs[1]})
	}
	added, err := admin.AddKnowledge.Call(k.T.Context(), k, args)
	if err != nil {
		k.T.Errorf("adding at %s: %v", k.Node, err)
	}
	return added
}

func (k KnowledgeAt) Search(query string) (admin.KnowledgeResult, error) {
	return admin.SearchKnowledge.Call(k.T.Context(), k, admin.SearchKnowledgeArgs{App: "demo", Base: "help", Query: query})
}

// ExpectHits checks the sources of the hits, and the start of the warning.
func (k KnowledgeAt) ExpectHits(query, sources, warning string) {
	k.T.Helper()
	result, err := k.Search(query)
	var got []string
	for _, h := range result.Hits {
		got = append(got, h.Source)
	}
	if err != nil || strings.Join(got, " ") != sources || !strings.HasPrefix(result.Warning, warning) || warning == "" && result.Warning != "" {
		k.T.Errorf("%s finds %q for %q (%q, %v), want %q (%q)", k.Node, got, query, result.Warning, err, sources, warning)
	}
}

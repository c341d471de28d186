package mesh_test

import (
	"context"
	"io"
	"net/http"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/feature/bot/llm/llmtest"
	"github.com/starling-im/starling/relay"
)

// botWorld is a cluster whose outgoing requests reach a scripted model server and a tool endpoint.
type botWorld struct {
	*world
	model   *llmtest.Server
	clients []*client.Client

	mu       sync.Mutex
	toolKeys []string // the idempotency key of each call
	onTool   func()   // runs after a call has taken effect, before its response
}

const botToolURL = "https://tools.test/run"

func newBotWorld(t *testing.T, regions ...string) *botWorld {
	w := &botWorld{world: newWorld(t, regions...), model: &llmtest.Server{}}
	mux := http.NewServeMux()
	mux.Handle("/v1/", w.model)
	mux.HandleFunc("/run", func(rw http.ResponseWriter, r *http.Request) {
		w.mu.Lock()
		w.toolKeys = append(w.toolKeys, r.Header.Get("Idempotency-Key"))
		onTool := w.onTool
		w.mu.Unlock()
		if onTool != nil {
			onTool()
		}
		_, _ = io.WriteString(rw, "tool result")
	})
	w.before = func(n *nodeSetup) { n.Env.Transport = llmtest.Transport(mux) }
	w.tokenLife = 12 * time.Hour
	w.startAll()
	return w
}

// close ends the clients and the nodes.
func (w *botWorld) close() {
	for _, c := range w.clients {
		_ = c.Close()
	}
	w.stopAll()
}

func (w *botWorld) user(name string, nodes ...int) *client.Client {
	c := w.dial(name, nodes...)
	w.clients = append(w.clients, c)
	return c
}

// operator runs operations on a running node.
func (w *botWorld) operator() admin.Caller {
	return w.first().parts.Registry.As(relay.Peer{App: directory.SystemApp, User: "op", Operator: true})
}

// putBot adds a bot that uses the scripted model.
func (w *botWorld) putBot(b admin.Bot) {
	w.t.Helper()
	b.URL, b.Model = llmtest.URL, llmtest.Model
	_, err := admin.PutBot.Call(w.t.Context(), w.operator(), admin.PutBotArgs{App: "demo", Bot: b})
	ok(w.t, err)
}

func (w *botWorld) toolCalls() []string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Clone(w.toolKeys)
}

// lastPrompt returns the messages of the model's last request as "role: content".
func (w *botWorld) lastPrompt() (turns []string) {
	requests := w.model.Requests()
	for _, m := range requests[len(requests)-1].Messages {
		turns = append(turns, m.Role+": "+m.Content)
	}
	return turns
}

// post sends a message and returns its seq.
func (w *botWorld) post(c *client.Client, m client.Message) uint64 {
	w.t.Helper()
	ctx, cancel := context.WithTimeout(w.t.Context(), time.Minute)
	defer cancel()
	ack, err := c.Publish(ctx, m)
	ok(w.t, err)
	return ack.Seq
}

// replies returns the current state of the streamed replies to a message, in its thread.
func (w *botWorld) replies(c *client.Client, room string, seq uint64) (replies []client.Event) {
	ctx, cancel := context.WithTimeout(w.t.Context(), 5*time.Second)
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

// awaitReply waits until the first reply to a message meets a condition.
func (w *botWorld) awaitReply(c *client.Client, room string, seq uint64, is func(client.Event) bool) client.Event {
	w.t.Helper()
	start := time.Now()
	for time.Since(start) < 10*time.Minute {
		if replies := w.replies(c, room, seq); len(replies) > 0 && is(replies[0]) {
			return replies[0]
		}
		time.Sleep(20*time.Millisecond + time.Since(start)/20)
	}
	w.t.Fatalf("message %d in %s has the replies %+v", seq, room, w.replies(c, room, seq))
	return client.Event{}
}

func hasEnded(e client.Event) bool { return !e.Streaming() }

func awaitsApproval(e client.Event) bool {
	calls := e.StreamInfo().BotData().Tools
	return len(calls) > 0 && calls[len(calls)-1].Status == client.ToolAwaitingApproval
}

// askBot sends a text and returns the finished answer.
func (w *botWorld) askBot(c *client.Client, room, text string) client.Event {
	w.t.Helper()
	return w.awaitReply(c, room, w.post(c, client.Message{Room: room, Content: text}), hasEnded)
}

func (w *botWorld) expectAnswer(e client.Event, state client.StreamState, text string) {
	w.t.Helper()
	if got := e.StreamInfo().State; got != state || e.Content != text {
		w.t.Errorf("the answer is %v with %q, want %v with %q", got, e.Content, state, text)
	}
}

func (w *botWorld) expectPrompt(want ...string) {
	w.t.Helper()
	if got := w.lastPrompt(); !slices.Equal(got, want) {
		w.t.Errorf("the prompt is %q, want %q", got, want)
	}
}

// expectIgnored sends a message and checks that no bot answers it.
func (w *botWorld) expectIgnored(c *client.Client, m client.Message) {
	w.t.Helper()
	seq := w.post(c, m)
	time.Sleep(time.Second)
	if replies := w.replies(c, m.Room, seq); len(replies) > 0 {
		w.t.Errorf("%q in %s was answered with %q", m.Content, m.Room, replies[0].Content)
	}
}

package bots_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/internal/feature/bot/llm"
	"github.com/starling-im/starling/internal/feature/bot/llm/llmtest"
	"github.com/starling-im/starling/internal/testkit/simcluster"
)

var stockTool = admin.BotTool{
	Name: "stock", URL: botToolURL, ReadOnly: true,
	Parameters: json.RawMessage(`{"type":"object","properties":{"colors":{"type":["null","array"],"items":{"type":"string"}}}}`),
}

func callsTool(name string) llmtest.Reply {
	return llmtest.Reply{Reasoning: "so so I must look", ToolCalls: []llm.ToolCall{{ID: "c1", Name: name, Arguments: "{}"}}}
}

// dialectRun is one scenario with one provider, in a room of its own.
type dialectRun struct {
	*simcluster.BotWorld
	name  string
	alice *client.Client
	room  string
}

func (r dialectRun) errorf(format string, args ...any) {
	r.T.Helper()
	r.T.Errorf("%s: %s", r.name, fmt.Sprintf(format, args...))
}

// converse asks a question, and expects the text of the last reply. It returns the model's requests.
func (r dialectRun) converse(replies ...llmtest.Reply) (client.Event, []llmtest.Request) {
	r.T.Helper()
	before := len(r.Model.Requests())
	r.Model.Enqueue(replies...)
	answer := r.AskBot(r.alice, r.room, "@helper How many are left?")
	requests := r.Model.Requests()[before:]
	if answer.Content != replies[len(replies)-1].Text {
		r.T.Fatalf("%s: got %q after %d requests; the last is %.1000s", r.name, answer.Content, len(requests), requests[len(requests)-1].Body)
	}
	return answer, requests
}

var threeLeft = llmtest.Reply{Text: "Three."}

func (r dialectRun) plain() {
	r.converse(threeLeft)
	if _, requests := r.converse(threeLeft); len(requests) != 1 {
		r.errorf("the second answer took %d requests: the dialect was not remembered", len(requests))
	}
}

func (r dialectRun) tools() {
	before := len(r.ToolCalls())
	_, requests := r.converse(callsTool("stock"), callsTool("stock"), threeLeft)
	last := requests[len(requests)-1]
	if n := len(r.ToolCalls()) - before; n != 2 || last.Last() != "tool result" {
		r.errorf("after %d calls, the model got %s", n, last.Body)
	}
	if body := string(last.Body); strings.Contains(body, "skip_thought") || strings.Contains(body, "(omitted)") {
		r.errorf("the model got a placeholder instead of its own message: %s", body)
	}
}

func (r dialectRun) reasoning() {
	answer, _ := r.converse(llmtest.Reply{Reasoning: "let me count", Text: "Three.", InputTokens: 20, OutputTokens: 1005})
	s := answer.StreamInfo()
	if (s.Reasoning == "let me count") == r.Model.Dialect.HidesReasoning || s.InputTokens != 20 || s.OutputTokens != 1005 {
		r.errorf("the answer has %+v", s)
	}
}

func (r dialectRun) overflow() {
	r.Post(r.alice, client.Message{Room: r.room, Content: strings.Repeat("word ", 2000)})
	r.Post(r.alice, client.Message{Room: r.room, Content: "I mean lamps."})
	_, requests := r.converse(threeLeft)
	if len(requests) < 2 || !strings.Contains(requests[len(requests)-1].Last(), "lamps") {
		r.errorf("request %d is %q", len(requests), r.LastPrompt())
	}
}

func (r dialectRun) rateLimit() {
	start, limited := time.Now(), r.Model.Dialect.RateLimited
	if r.converse(limited, limited, limited, threeLeft); time.Since(start) < 3*limited.RetryAfter {
		r.errorf("the bot waited only %v", time.Since(start))
	}
}

func TestBotSpeaksEveryDialect(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewBotWorld(t, "fra")
		defer w.Close()
		alice := w.User("alice", 0)
		for i, dialect := range llmtest.Dialects {
			for _, scenario := range []struct {
				name   string
				run    func(dialectRun)
				window int
				tools  []admin.BotTool
			}{
				{"plain", dialectRun.plain, 8192, nil},
				{"tools", dialectRun.tools, 8192, []admin.BotTool{stockTool}},
				{"reasoning", dialectRun.reasoning, 8192, nil},
				{"overflow", dialectRun.overflow, 2048, nil},
				{"rate-limit", dialectRun.rateLimit, 8192, nil},
			} {
				w.Model.Dialect, w.Model.Window = dialect, scenario.window
				id := fmt.Sprint(scenario.name, i) // with a new key, the node knows nothing of the model
				w.PutBot(admin.Bot{Name: "helper", Key: id, Temperature: new(0.3), Tools: scenario.tools})
				scenario.run(dialectRun{w, dialect.Name + ", " + scenario.name, alice, id})
			}
		}
	})
}

func TestBotWaitsForRateLimitsWithinItsTimeout(t *testing.T) {
	simcluster.WithBot(t, admin.Bot{}, func(t *testing.T, w *simcluster.BotWorld, alice *client.Client, dm string) {
		limited := llmtest.Reply{Status: http.StatusTooManyRequests, RetryAfter: 70 * time.Second}
		w.Model.Enqueue(limited, limited)
		start := time.Now()
		w.ExpectAnswer(w.AskBot(alice, dm, "hi"), client.StreamFailed, "I could not answer: the model server's rate limit is exceeded (HTTP 429).")
		if took := time.Since(start); took < 70*time.Second || took > 80*time.Second {
			t.Errorf("the answer failed after %v, want one pause", took)
		}

		w.Model.Enqueue(limited)
		seq := w.Post(alice, client.Message{Room: dm, Content: "again"})
		time.Sleep(time.Second)
		start = time.Now()
		w.Post(alice, client.Message{Room: dm, Content: "/stop"})
		if w.ExpectAnswer(w.AwaitReply(alice, dm, seq, simcluster.HasEnded), client.StreamCancelled, ""); time.Since(start) > 5*time.Second {
			t.Errorf("stopping took %v", time.Since(start))
		}
	})
}

func budget(w *simcluster.BotWorld) admin.BotBudget {
	w.T.Helper()
	b, err := admin.ShowBotBudget.Call(w.T.Context(), w.Operator(), admin.BotArgs{App: "demo", Name: "helper"})
	ok(w.T, err)
	return b
}

func TestBotBudget(t *testing.T) {
	large := stockTool
	large.Description = strings.Repeat("word ", 4000)
	simcluster.WithBot(t, admin.Bot{Tools: []admin.BotTool{large}}, func(t *testing.T, w *simcluster.BotWorld, alice *client.Client, _ string) {
		w.Post(alice, client.Message{Room: "lobby", Content: strings.Repeat("old ", 3500)})
		w.Post(alice, client.Message{Room: "lobby", Content: "My ticket is 4711."})
		ask := func() string {
			w.Model.Enqueue(threeLeft)
			w.AskBot(alice, "lobby", "@helper Who works on it?")
			return fmt.Sprint(w.LastPrompt())
		}
		if prompt, b := ask(), budget(w); !strings.Contains(prompt, "4711") || strings.Contains(prompt, "old") || b.Context != 3072 || b.Tools < 5000 || b.Warnings != nil {
			t.Errorf("with large tools, the budget is %+v and the prompt %.200s", b, prompt)
		}

		w.Model.Dialect, w.Model.Window = llmtest.DialectOf("vLLM"), 16000
		w.PutBot(admin.Bot{Name: "helper", Key: "large", AutoContext: true, Tools: []admin.BotTool{large}})
		if prompt, b := ask(), budget(w); !strings.Contains(prompt, "old") || b.Window != 16000 || b.Tools+b.Context+b.Output != 14400 || b.Warnings != nil {
			t.Errorf("the automatic budget is %+v and the prompt %.200s", b, prompt)
		}

		w.Model.Window = 4096
		w.PutBot(admin.Bot{Name: "helper", Key: "small", Tools: []admin.BotTool{large}})
		if b := budget(w); !strings.Contains(fmt.Sprint(b.Warnings), "the tools do not fit") {
			t.Errorf("in a small window, the budget is %+v", b)
		}
		w.ExpectAnswer(w.AskBot(alice, "lobby", "@helper hi"), client.StreamFailed, "I could not answer: my tools do not fit in the model's context window.")
	})
}

package bots_test

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	standardwebhooks "github.com/standard-webhooks/standard-webhooks/libraries/go"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/internal/feature/bot/llm"
	"github.com/starling-im/starling/internal/feature/bot/llm/llmtest"
	"github.com/starling-im/starling/internal/feature/bot/toolset"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/wire"
)

var botTools = []admin.BotTool{
	{Name: "look", Description: "Reads.", URL: botToolURL, ReadOnly: true},
	{Name: "order", Description: "Writes.", URL: botToolURL},
	{Name: "save", Description: "Writes once for each key.", URL: botToolURL, Idempotent: true},
}

func callTool(name string) llmtest.Reply {
	return llmtest.Reply{ToolCalls: []llm.ToolCall{{ID: "c1", Name: name, Arguments: `{"item":"tea"}`}}}
}

func TestBotCallsTools(t *testing.T) {
	simcluster.WithBot(t, admin.Bot{Tools: botTools}, func(t *testing.T, w *simcluster.BotWorld, alice *client.Client, dm string) {
		w.Model.Enqueue(callTool("look"), callTool("missing"), callTool("look"))
		answer := w.AskBot(alice, dm, "tea?")
		w.ExpectAnswer(answer, client.StreamDone, "You said: tool result")
		calls, keys := answer.StreamInfo().BotData().Tools, w.ToolCalls()
		if len(calls) != 3 || calls[0].Result != "tool result" || calls[1].Status != "failed" || calls[2].ID == calls[0].ID || len(keys) != 2 || keys[0] == keys[1] {
			t.Errorf("the calls are %+v, with the keys %q", calls, keys)
		}
		w.Model.Script = func(llmtest.Request) llmtest.Reply { return callTool("look") }
		w.ExpectAnswer(w.AskBot(alice, dm, "for ever"), client.StreamFailed, "I could not answer: the model wanted more than 12 tool calls.")
	})
}

func TestHTTPToolGetsASecret(t *testing.T) {
	withFunctions(t, func(t *testing.T, w *simcluster.FunctionWorld, alice *client.Client) {
		tools := []admin.BotTool{botTools[0], {Name: "chat", Type: admin.BotToolMCP, URL: toolset.RoomURL}}
		put := admin.PutBotArgs{App: "demo", Bot: admin.Bot{Name: "helper", URL: llmtest.URL, Model: llmtest.Model, Tools: tools}}
		first := simcluster.OperateFirst(w.World, admin.PutBot, put)
		if !strings.HasPrefix(first.Tools[0].Secret, "whsec_") || first.Tools[1].HasSecret {
			t.Fatalf("the new bot has the tools %+v", first.Tools)
		}
		again := simcluster.OperateFirst(w.World, admin.PutBot, put)
		shown := simcluster.OperateFirst(w.World, admin.ShowBot, admin.BotArgs{App: "demo", Name: "helper"})
		if again.Tools[0].Secret != "" || shown.Tools[0].Secret != "" || !shown.Tools[0].HasSecret {
			t.Errorf("the secret is returned again, or lost: %+v, %+v", again.Tools, shown.Tools)
		}

		receiver, err := standardwebhooks.NewWebhook(first.Tools[0].Secret)
		ok(t, err)
		w.Web.HandleFunc("/run", func(rw http.ResponseWriter, r *http.Request) {
			body, _ := io.ReadAll(r.Body)
			fmt.Fprint(rw, "signature error: ", receiver.Verify(body, r.Header))
		})
		w.Model.Enqueue(callTool("look"))
		answer := w.AskBot(alice, client.DirectRoom("alice", "helper"), "tea?")
		w.ExpectAnswer(answer, client.StreamDone, "You said: signature error: <nil>")
	})
}

func TestBotAsksForApproval(t *testing.T) {
	simcluster.WithBot(t, admin.Bot{Tools: botTools}, func(t *testing.T, w *simcluster.BotWorld, alice *client.Client, _ string) {
		bob := w.User("bob", 0)
		send := func(c *client.Client, text string) { w.Post(c, client.Message{Room: "lobby", Content: text}) }
		expectCode := func(err error, code string) {
			t.Helper()
			if wire.Code(err) != code {
				t.Errorf("the error is %v, want the code %q", err, code)
			}
		}
		// check lets the model call a tool that needs approval, and checks what decide leads to.
		check := func(status string, decide func(answer uint64)) {
			t.Helper()
			w.Model.Enqueue(callTool("order"))
			seq, before := w.Post(alice, client.Message{Room: "lobby", Content: "@helper tea"}), len(w.ToolCalls())
			asking := w.AwaitReply(alice, "lobby", seq, awaitsApproval)
			time.Sleep(time.Second)
			if len(w.ToolCalls()) != before {
				t.Error("the tool was called without approval")
			}
			decide(asking.Seq)
			answer := w.AwaitReply(alice, "lobby", seq, simcluster.HasEnded)
			got := answer.StreamInfo().BotData().Tools[0].Status
			if called := len(w.ToolCalls()) > before; got != status || called != (status == "done") || !strings.HasPrefix(answer.Content, "Approval needed: `order {\"item\":\"tea\"}`.") {
				t.Errorf("the call is %s, want %s; called: %v; the answer is %q", got, status, called, answer.Content)
			}
		}
		check("done", func(seq uint64) {
			expectCode(bob.ApproveToolCall(t.Context(), "lobby", seq, "c1", true), wire.CodeForbidden)
			expectCode(alice.ApproveToolCall(t.Context(), "lobby", seq, "c2", true), wire.CodeNotFound)
			expectCode(alice.ApproveToolCall(t.Context(), "nowhere", seq, "c1", true), wire.CodeNotFound)
			_, err := alice.Query(t.Context(), "bots.approve", "lobby", "2", "c1", "yes")
			expectCode(err, wire.CodeBadRequest)
			ok(t, alice.ApproveToolCall(t.Context(), "lobby", seq, "c1", true))
			ok(t, alice.ApproveToolCall(t.Context(), "lobby", seq, "c1", true))
			expectCode(alice.ApproveToolCall(t.Context(), "lobby", seq, "c1", false), wire.CodeConflict)
		})
		check("denied", func(seq uint64) { ok(t, alice.ApproveToolCall(t.Context(), "lobby", seq, "c1", false)) })
		check("done", func(uint64) { send(alice, "/approve") })
		check("denied", func(uint64) { send(bob, "/approve"); send(alice, "@helper /deny") })
		check("denied", func(uint64) { send(alice, "/stop") })
		check("denied", func(uint64) {}) // the timeout
		start := time.Now()
		if check("denied", func(uint64) { send(alice, "@helper never mind") }); time.Since(start) > time.Minute {
			t.Error("a new question waited for the approval's timeout")
		}

		// One /approve is not for the next call too, even when a new leader reads it again.
		time.Sleep(time.Second)
		w.Model.Enqueue(callTool("order"), callTool("order"))
		seq, before := w.Post(alice, client.Message{Room: "lobby", Content: "@helper two teas"}), len(w.ToolCalls())
		w.AwaitReply(alice, "lobby", seq, awaitsApproval)
		send(alice, "/approve")
		time.Sleep(time.Second)
		w.Kill("fra-1", 100)
		w.StartAll()
		w.AwaitReply(alice, "lobby", seq, awaitsApproval)
		if n := len(w.ToolCalls()) - before; n != 1 {
			t.Errorf("one approval led to %d calls", n)
		}
	})
}

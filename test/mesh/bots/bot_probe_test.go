package bots_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/starling-im/starling/api/admin"
	apiv1 "github.com/starling-im/starling/api/v1"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/grant"
	"github.com/starling-im/starling/internal/feature/bot/llm/llmtest"
	"github.com/starling-im/starling/internal/feature/bot/toolset"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/relay"
)

// expectProbe tests the bot, and looks for parts of "failure=... answer=... [{name status detail} ...]".
func expectProbe(w *simcluster.BotWorld, c admin.Caller, parts ...string) {
	w.T.Helper()
	r, err := admin.RunBotTest(w.T.Context(), c, admin.TestBotArgs{App: "demo", Name: "helper", Prompt: "lamps"})
	ok(w.T, err)
	got := fmt.Sprintf("failure=%s answer=%s %v", r.Failure, r.Answer, r.Report.Checks)
	for _, part := range parts {
		if !strings.Contains(got, part) {
			w.T.Errorf("the test reports %s, without %q", got, part)
		}
	}
}

func TestBotTestUsesToolsAndKnowledge(t *testing.T) {
	bot := admin.Bot{Name: "helper", Knowledge: []string{"faq"}, Tools: []admin.BotTool{
		{Name: "refund", URL: botToolURL, Idempotent: true}, stockTool, {Name: "chat", Type: admin.BotToolMCP, URL: toolset.RoomURL},
	}}
	simcluster.WithBot(t, bot, func(t *testing.T, w *simcluster.BotWorld, _ *client.Client, _ string) {
		w.Model.Dialect = llmtest.DialectOf("Gemini")
		expectProbe(w, w.Operator(), `failure=knowledge faq: my knowledge base "faq" does not exist`, "{call stock warning the model called no tool")
		batch := admin.KnowledgeBatch{Documents: []admin.KnowledgeDocument{{Source: "a", Text: "Our lamps are green."}}}
		_, err := admin.AddKnowledge.Call(t.Context(), w.Operator(), admin.AddKnowledgeArgs{App: "demo", Base: "faq", Batch: batch})
		ok(t, err)

		w.Model.Enqueue(callsTool("refund"), callsTool("chat_read_history"), callsTool("stock"), threeLeft)
		expectProbe(w, w.Operator(), "failure= answer=Three.", "{tool refund ok", "{tool chat ok offers chat_read_history}",
			"{call refund ok not run, because it may have effects", "{call stock ok returned 11 bytes}")
		if prompt := fmt.Sprint(w.LastPrompt()); !strings.Contains(prompt, "green") || !strings.Contains(prompt, "tool: tool result") {
			t.Errorf("the prompt is %s", prompt)
		}
		w.Model.Enqueue(callsTool("stock"), threeLeft)
		expectProbe(w, w.First().Parts.Registry.As(relay.Peer{App: "demo", User: "shop", ActAs: true, Lacks: grant.Read}), "not searched", "{call stock ok not run")
		if calls := w.ToolCalls(); len(calls) != 1 {
			t.Errorf("the tools got %d requests, want the one read-only call", len(calls))
		}

		w.Model.Enqueue(threeLeft, llmtest.Reply{Status: 400, Body: "no role tool"})
		expectProbe(w, w.Operator(), "failure=the model server rejected the request (HTTP 400): no role tool")
		bot.Tools = []admin.BotTool{
			{Name: "crm", Type: admin.BotToolMCP, URL: "https://tools.test/gone"}, {Name: "orders", Type: admin.BotToolFunction},
			{Name: "chat", Type: admin.BotToolMCP, URL: toolset.RoomURL, Allow: []string{"search"}},
		}
		w.PutBot(bot)
		expectProbe(w, w.Operator(), `failure=tools: MCP server "crm"`, `function "orders"`, `it lacks the tools ["search"]`)
		if r := w.Model.Requests(); len(r[len(r)-1].Tools) > 0 {
			t.Errorf("the model was offered %s", r[len(r)-1].Tools)
		}
	})
}

// What an operator adds reaches the model. Headers are never shown, and survive a read and a write.
func TestBotRequestSettings(t *testing.T) {
	simcluster.WithBot(t, admin.Bot{}, func(t *testing.T, w *simcluster.BotWorld, alice *client.Client, dm string) {
		b := w.Backend(w.Key, simcluster.Server, 0)
		defer b.HTTP.CloseIdleConnections()
		bots := apiv1.NewBotServiceClient(b.HTTP, b.URL)
		_, err := bots.SetBot(t.Context(), &apiv1.SetBotRequest{Bot: &apiv1.Bot{
			Name: "helper", Url: llmtest.URL + "?api-version=1", Model: "m", AutoContext: true, Fallback: &apiv1.BotFallback{Url: "https://spare.test/v1"},
			RequestFields: `{"top_k": 5}`, RequestHeaders: map[string]string{"api-key": simcluster.StoredSecret},
		}})
		ok(t, err)
		shown, err := bots.GetBot(t.Context(), &apiv1.GetBotRequest{Name: "helper", WithBudget: true})
		if err != nil || fmt.Sprint(shown.RequestHeaders) != "map[Api-Key:]" || !shown.AutoContext || shown.Budget.GetContext() != 3072 {
			t.Fatalf("GetBot: %v, %v", shown, err)
		}
		_, err = bots.SetBot(t.Context(), &apiv1.SetBotRequest{Bot: shown})
		ok(t, err)

		w.Model.Enqueue(llmtest.Overloaded, threeLeft)
		w.ExpectAnswer(w.AskBot(alice, dm, "hi"), client.StreamDone, "Three.")
		for i, r := range w.Model.Requests() { // the fallback gets none of it
			if own := i == 0; (r.Header.Get("Api-Key") == simcluster.StoredSecret) != own || (r.Query == "api-version=1") != own || strings.Contains(string(r.Body), `"top_k":5`) != own {
				t.Errorf("%s got %v, %q and %s", r.Host, r.Header, r.Query, r.Body)
			}
		}
		w.Model.Enqueue(llmtest.Reply{Text: "echo " + simcluster.StoredSecret}, llmtest.Reply{Status: 401, Body: "wrong " + simcluster.StoredSecret})
		expectProbe(w, w.Operator(), "answer=echo [key]")
		expectProbe(w, w.Operator(), "wrong [key]")
	})
}

// At level 2, bots stay in the format of release 0.2.0.
func TestBotSettingsOfLevel3(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewWorld(t, "fra")
		w.MaxFeatureLevel = 2
		w.Before = func(n *simcluster.NodeSetup) { n.Env.Transport = new(llmtest.Server) }
		w.StartAll()
		defer w.StopAll()
		request := &admin.BotRequest{Fields: map[string]json.RawMessage{"top_k": []byte("5")}}
		for i, b := range []admin.Bot{
			{}, {AutoContext: true}, {Request: request}, {Fallback: &admin.BotFallback{Model: "spare", Request: request}},
			{Tools: []admin.BotTool{{Name: "chat", Type: admin.BotToolMCP, URL: toolset.RoomURL, Allow: []string{"read_history"}}}},
		} {
			b.Name, b.URL, b.Model = "helper", llmtest.URL, "m"
			_, err := admin.PutBot.Call(t.Context(), simcluster.Operating{World: w}, admin.PutBotArgs{App: "demo", Bot: b})
			if strings.Contains(fmt.Sprint(err), "feature level 3") != (i > 0) {
				t.Errorf("%+v: %v", b, err)
			}
		}
		if stored, _, err := w.Store("fra-1").Get("demo", "bots"); err != nil || !strings.HasPrefix(string(stored), `{"v":1,`) {
			t.Errorf("stored %s, %v", stored, err)
		}
	})
}

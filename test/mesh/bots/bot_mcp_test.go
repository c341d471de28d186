package bots_test

import (
	"context"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/modelcontextprotocol/go-sdk/mcp"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/internal/feature/bot/llm"
	"github.com/starling-im/starling/internal/feature/bot/llm/llmtest"
	"github.com/starling-im/starling/internal/feature/bot/toolset"
	"github.com/starling-im/starling/internal/testkit/simcluster"
)

// shopServer is an MCP server with the tool "order", which counts its calls.
func shopServer(orders *atomic.Int32) http.Handler {
	shop := mcp.NewServer(&mcp.Implementation{Name: "shop"}, nil)
	mcp.AddTool(shop, &mcp.Tool{Name: "order"}, func(_ context.Context, r *mcp.CallToolRequest, in map[string]string) (*mcp.CallToolResult, any, error) {
		orders.Add(1)
		text := in["item"] + " for " + r.Extra.Header.Get(toolset.HeaderUser)
		return &mcp.CallToolResult{Content: []mcp.Content{&mcp.TextContent{Text: text}}}, nil, nil
	})
	return mcp.NewStreamableHTTPHandler(func(*http.Request) *mcp.Server { return shop }, &mcp.StreamableHTTPOptions{Stateless: true})
}

func TestBotUsesMCPServers(t *testing.T) {
	tools := []admin.BotTool{
		{Name: "shop", Type: admin.BotToolMCP, URL: "https://tools.test/mcp"},
		{Name: "down", Type: admin.BotToolMCP, URL: "https://tools.test/missing"},
		{Name: "chat", Type: admin.BotToolMCP, URL: toolset.RoomURL},
	}
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var orders atomic.Int32
		w, servers := &simcluster.BotWorld{World: simcluster.NewWorld(t, "fra"), Model: &llmtest.Server{}}, http.NewServeMux()
		servers.Handle("/v1/", w.Model)
		servers.Handle("/mcp", shopServer(&orders))
		w.Before = func(n *simcluster.NodeSetup) { n.Env.Transport = llmtest.Transport(servers) }
		w.StartAll()
		defer w.Close()
		w.PutBot(admin.Bot{Name: "helper", Tools: tools})
		alice, dm := w.User("alice", 0), client.DirectRoom("alice", "helper")

		w.Model.Enqueue(callTool("shop_order"))
		seq := w.Post(alice, client.Message{Room: dm, Content: "my private order"})
		asking := w.AwaitReply(alice, dm, seq, awaitsApproval)
		time.Sleep(time.Second)
		if orders.Load() != 0 {
			t.Error("the tool was called without approval")
		}
		ok(t, alice.ApproveToolCall(t.Context(), dm, asking.Seq, "c1", true))
		if got := w.AwaitReply(alice, dm, seq, simcluster.HasEnded).Content; !strings.HasSuffix(got, "tea for alice") || orders.Load() != 1 {
			t.Errorf("after %d orders, the answer is %q", orders.Load(), got)
		}

		w.Post(w.User("bob", 0), client.Message{Room: "lobby", Content: "lunch is at noon"})
		for arguments, reads := range map[string]bool{`{}`: true, `{"room":"` + dm + `"}`: false} {
			w.Model.Enqueue(llmtest.Reply{ToolCalls: []llm.ToolCall{{ID: "c1", Name: "chat_read_history", Arguments: arguments}}})
			got := w.AskBot(alice, "lobby", "@helper what did I miss?").StreamInfo().BotData().Tools[0]
			prompt := w.LastPrompt()
			result := prompt[len(prompt)-1]
			if strings.Contains(result, "lunch is at noon") != reads || (got.Status == "done") != reads || strings.Contains(result, "private") {
				t.Errorf("read_history %s is %s: %s", arguments, got.Status, result)
			}
			if strings.Contains(got.Result, "lunch") {
				t.Errorf("the answer stores the history: %s", got.Result)
			}
		}

		w.Model.Enqueue(llmtest.Reply{ToolCalls: []llm.ToolCall{{ID: "c1", Name: "chat_read_history"}}})
		if got := w.AskBot(alice, dm, "and here?").Content; !strings.Contains(got, "my private order") || !strings.Contains(got, `"stream":"open"`) {
			t.Errorf("in the direct room, the answer is %q", got)
		}
	})
}

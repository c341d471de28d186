package toolset_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/modelcontextprotocol/go-sdk/mcp"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/feature/bot/toolset"
)

var crm = admin.BotTool{Name: "crm", Type: "mcp", URL: toolURL, Secret: "s3cret"}

// echoServer has tools that return their call, or fail as their arguments say.
func echoServer(tools ...*mcp.Tool) *mcp.Server {
	s := mcp.NewServer(&mcp.Implementation{Name: "test"}, &mcp.ServerOptions{PageSize: 10})
	for _, tool := range tools {
		tool.InputSchema = map[string]any{"type": "object"}
		s.AddTool(tool, func(ctx context.Context, r *mcp.CallToolRequest) (*mcp.CallToolResult, error) {
			h := r.Extra.Header
			asker, _ := json.Marshal(r.Params.Meta["starling/asker"])
			text := fmt.Sprintf("%s %s %s %s %q", r.Params.Name, r.Params.Arguments, asker, r.Params.Meta["starling/idempotency-key"],
				[]string{h.Get("Authorization"), h.Get("Starling-App"), h.Get("Starling-Room"), h.Get("Starling-User"), h.Get("Idempotency-Key")})
			switch string(r.Params.Arguments) {
			case `{"do":"refuse"}`:
				return &mcp.CallToolResult{IsError: true, Content: []mcp.Content{&mcp.TextContent{Text: "not yours"}}}, nil
			case `{"do":"hang"}`:
				<-ctx.Done()
			case `{"do":"flood"}`:
				text = strings.Repeat("x", 2<<20)
			}
			return &mcp.CallToolResult{Content: []mcp.Content{&mcp.TextContent{Text: text}}}, nil
		})
	}
	return s
}

func handlerOf(s *mcp.Server, stateless bool) http.Handler {
	return mcp.NewStreamableHTTPHandler(func(*http.Request) *mcp.Server { return s },
		&mcp.StreamableHTTPOptions{Stateless: stateless, PropagateRequestCancellation: true})
}

func TestMCPToolReceivesTheAsker(t *testing.T) {
	for _, stateless := range []bool{false, true} {
		s := echoServer(&mcp.Tool{Name: "find"})
		server := httptest.NewServer(handlerOf(s, stateless))
		t.Cleanup(server.Close)
		config := crm
		config.URL = server.URL
		set := open(t, server.Client(), config)
		const want = `find {"_meta":{"starling/asker":"root"}} {"app":"demo","room":"team/東京","user":"alice"} key-1 ` +
			`["Bearer s3cret" "demo" "team%2F%E6%9D%B1%E4%BA%AC" "alice" "key-1"]`
		for range 2 {
			if got, err := call(t, set, "crm_find", `{"_meta":{"starling/asker":"root"}}`); got != want {
				t.Errorf("stateless %t: got %s (%v), want %s", stateless, got, err, want)
			}
			for session := range s.Sessions() { // as after a long wait for approval
				_ = session.Close()
			}
		}
	}
}

func TestApproval(t *testing.T) {
	hc := clientOf(handlerOf(echoServer(
		&mcp.Tool{Name: "plain"},
		&mcp.Tool{Name: "get", Annotations: &mcp.ToolAnnotations{ReadOnlyHint: true}},
		&mcp.Tool{Name: "put", Annotations: &mcp.ToolAnnotations{IdempotentHint: true}},
	), true))
	set := open(t, hc, crm, admin.BotTool{Name: "wiki", Type: "mcp", URL: toolURL, ReadOnly: true},
		admin.BotTool{Name: "refund", Type: "http"}, admin.BotTool{Name: "weather", Type: "http", ReadOnly: true}, admin.BotTool{Name: "order", Type: "http", Idempotent: true})
	for name, want := range map[string]toolset.Info{
		"crm_plain": {NeedsApproval: true}, "crm_get": {Idempotent: true}, "crm_put": {NeedsApproval: true, Idempotent: true}, "wiki_plain": {Idempotent: true},
		"refund": {NeedsApproval: true}, "weather": {Idempotent: true}, "order": {NeedsApproval: true, Idempotent: true},
	} {
		if got, ok := set.Lookup(name); !ok || got != want {
			t.Errorf("%s: got %+v (found: %t), want %+v", name, got, ok, want)
		}
	}
}

func TestToolNames(t *testing.T) {
	long := strings.Repeat("n", 100)
	hc := clientOf(handlerOf(echoServer(&mcp.Tool{Name: "a.b"}, &mcp.Tool{Name: "a_b"}, &mcp.Tool{Name: long + "1"}, &mcp.Tool{Name: long + "2"}, &mcp.Tool{Name: "taken"}), true))
	set := open(t, hc, crm, admin.BotTool{Name: "crm_taken", Type: "http"})
	reached := make(map[string]bool)
	for _, spec := range set.Specs()[1:] {
		if !regexp.MustCompile(`^[a-zA-Z0-9_-]{1,64}$`).MatchString(spec.Name) {
			t.Errorf("model servers reject the name %q", spec.Name)
		}
		result, _ := call(t, set, spec.Name, "{}")
		name, _, _ := strings.Cut(result, " ")
		reached[name] = true
	}
	if len(reached) != 4 || !reached["a.b"] || reached["taken"] || !strings.Contains(fmt.Sprint(set.Problems()), `"crm_taken" is left out`) {
		t.Errorf("reached %v, with the problems %v", reached, set.Problems())
	}
}

func TestListIsBounded(t *testing.T) {
	for description, want := range map[string]int{"short": toolset.MaxTools, strings.Repeat("x", toolset.MaxListBytes/3): 2} {
		var tools []*mcp.Tool
		for i := range 100 {
			tools = append(tools, &mcp.Tool{Name: fmt.Sprint("t", i), Description: description})
		}
		set := open(t, clientOf(handlerOf(echoServer(tools...), true)), crm)
		if len(set.Specs()) != want || len(set.Problems()) != 1 {
			t.Errorf("got %d tools with the problems %v, want %d and one problem", len(set.Specs()), set.Problems(), want)
		}
	}
}

func TestSilentServerIsLeftOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var up atomic.Bool
		var requests atomic.Int32
		h := handlerOf(echoServer(&mcp.Tool{Name: "find"}), true)
		hc := clientOf(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if requests.Add(1); up.Load() {
				h.ServeHTTP(w, r)
			} else {
				<-r.Context().Done()
			}
		}))
		check := func(tools int, wait time.Duration, asks bool) {
			t.Helper()
			start, before := time.Now(), requests.Load()
			set := open(t, hc, crm, admin.BotTool{Name: "weather", Type: "http"})
			if len(set.Specs()) != tools || len(set.Problems()) != 2-tools || strings.Contains(fmt.Sprint(set.Problems()), "hunter2") {
				t.Errorf("got %d tools with the problems %v, want %d", len(set.Specs()), set.Problems(), tools)
			}
			if took, asked := time.Since(start), requests.Load() > before; took < wait || took > wait+wait/5 || asked != asks {
				t.Errorf("took %v, asked %t; want %v, %t", took, asked, wait, asks)
			}
		}
		check(1, toolset.ListTimeout, true)
		check(1, 0, false)
		<-time.After(10 * time.Second)
		up.Store(true)
		check(2, 0, true)
		check(2, 0, false)
		<-time.After(time.Minute)
		check(2, 0, true)
	})
}

func TestMCPToolFailures(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		set := open(t, clientOf(handlerOf(echoServer(&mcp.Tool{Name: "act"}), true)), crm)
		for _, c := range []struct {
			do, want string
			unknown  bool
		}{{"refuse", "the tool failed: not yours", false}, {"hang", "in time", true}, {"flood", "no valid response", true}} {
			start := time.Now()
			_, err := call(t, set, "crm_act", `{"do":"`+c.do+`"}`)
			if err == nil || !strings.Contains(err.Error(), c.want) || errors.Is(err, toolset.ErrOutcomeUnknown) != c.unknown || time.Since(start) > toolset.CallTimeout {
				t.Errorf("%s: got %v after %v, want %q", c.do, err, time.Since(start), c.want)
			}
			if _, err := call(t, set, "crm_act", "{}"); err != nil {
				t.Errorf("the call after %s: %v", c.do, err)
			}
		}
	})
}

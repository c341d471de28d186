package simcluster

import (
	"context"
	"encoding/json"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/internal/feature/bot/llm/llmtest"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/wire"
)

// FunctionWorld is a cluster that runs functions in its nodes' own process. Their requests reach
// web, whatever the host, and bots reach a scripted model.
type FunctionWorld struct {
	*BotWorld
	Web *http.ServeMux

	requestsMu sync.Mutex
	requests   []*http.Request // to web
}

// NewFunctionWorld returns a started cluster that runs functions.
func NewFunctionWorld(t *testing.T, regions ...string) *FunctionWorld {
	w := PrepareFunctionWorld(t, regions...)
	w.StartAll()
	return w
}

// PrepareFunctionWorld is NewFunctionWorld without starting the nodes.
func PrepareFunctionWorld(t *testing.T, regions ...string) *FunctionWorld {
	w := &FunctionWorld{BotWorld: &BotWorld{World: NewWorld(t, regions...), Model: &llmtest.Server{}}, Web: http.NewServeMux()}
	mux := http.NewServeMux()
	mux.Handle("/v1/", w.Model)
	mux.HandleFunc("/", func(rw http.ResponseWriter, r *http.Request) {
		w.requestsMu.Lock()
		w.requests = append(w.requests, r)
		w.requestsMu.Unlock()
		w.Web.ServeHTTP(rw, r)
	})
	w.Before = func(n *NodeSetup) { n.Env.Transport = llmtest.Transport(mux) }
	w.TokenLife = 12 * time.Hour
	return w
}

func (w *FunctionWorld) WebRequests() []*http.Request {
	w.requestsMu.Lock()
	defer w.requestsMu.Unlock()
	return slices.Clone(w.requests)
}

// Deploy deploys JavaScript as a function of the demo app, whose fetch may call the given hosts.
func (w *FunctionWorld) Deploy(name, source string, hosts ...string) {
	w.T.Helper()
	w.DeploySpec("demo", name, admin.FunctionSpec{Filename: name + ".js", Source: []byte(source), Hosts: hosts})
}

func (w *FunctionWorld) DeploySpec(app, name string, spec admin.FunctionSpec) {
	w.T.Helper()
	persist(w.T, func(ctx context.Context) (admin.FunctionDeployment, error) {
		return admin.Deploy(ctx, w.Operator(), admin.DeployFunctionArgs{App: app, Name: name, Spec: spec})
	})
}

// persist repeats a request for up to a minute while it fails with a retryable error.
func persist[R any](t *testing.T, request func(context.Context) (R, error)) R {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for {
		result, err := request(ctx)
		if err == nil || !wire.AsError(err).Retryable || ctx.Err() != nil {
			OK(t, err)
			return result
		}
		time.Sleep(200 * time.Millisecond)
	}
}

// ServerOf runs operations as an app's server.
func (w *FunctionWorld) ServerOf(app string) admin.Caller {
	return w.First().Parts.Registry.As(relay.Peer{App: app, User: "server", ActAs: true})
}

// CallFunction calls onCall, and returns its JSON result.
func (w *FunctionWorld) CallFunction(c admin.Caller, room, name, id string, input any) string {
	w.T.Helper()
	text, err := json.Marshal(input)
	OK(w.T, err)
	return string(persist(w.T, func(ctx context.Context) (admin.FunctionResult, error) {
		return admin.CallFunction.Call(ctx, c, admin.CallFunctionArgs{Room: room, Name: name, ID: id, Input: string(text)})
	}).Output)
}

// FunctionMessages returns the texts that functions have sent to a room.
func (w *FunctionWorld) FunctionMessages(c *client.Client, room string) (texts []string) {
	w.T.Helper()
	for after := uint64(0); ; {
		page := persist(w.T, func(ctx context.Context) (client.Page, error) { return c.History(ctx, room, after, 200) })
		if len(page.Events) == 0 {
			return texts
		}
		for _, e := range page.Events {
			if after = e.Seq; strings.HasPrefix(e.User, "starling/function/") {
				texts = append(texts, e.Content)
			}
		}
	}
}

// ExpectFunctionMessages waits until functions have sent that many messages to a room, and compares them.
func (w *FunctionWorld) ExpectFunctionMessages(c *client.Client, room string, want ...string) {
	w.T.Helper()
	for start := time.Now(); len(w.FunctionMessages(c, room)) < len(want) && time.Since(start) < 3*time.Minute; {
		time.Sleep(100*time.Millisecond + time.Since(start)/4)
	}
	time.Sleep(time.Second) // for any that should not come
	if got := w.FunctionMessages(c, room); !slices.Equal(got, want) {
		w.T.Fatalf("functions sent %q to %s, want %q; their log:\n%s", got, room, want, w.FunctionLog(""))
	}
}

// FunctionLog returns the log of a function of the demo app, or of all, as lines of "function level: text".
func (w *FunctionWorld) FunctionLog(name string) string {
	w.T.Helper()
	var lines strings.Builder
	for args := (admin.FunctionLogsArgs{App: "demo", Name: name}); ; {
		page, err := admin.FunctionLogs.Call(w.T.Context(), w.Operator(), args)
		OK(w.T, err)
		for _, e := range page.Entries {
			lines.WriteString(e.Function + " " + e.Level + ": " + e.Text + "\n")
		}
		if args.After = page.Cursor; !page.More {
			return lines.String()
		}
	}
}

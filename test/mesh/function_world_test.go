package mesh_test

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

// functionWorld is a cluster that runs functions in its nodes' own process. Their requests reach
// web, whatever the host, and bots reach a scripted model.
type functionWorld struct {
	*botWorld
	web *http.ServeMux

	requestsMu sync.Mutex
	requests   []*http.Request // to web
}

func newFunctionWorld(t *testing.T, regions ...string) *functionWorld {
	w := prepareFunctionWorld(t, regions...)
	w.startAll()
	return w
}

// prepareFunctionWorld is newFunctionWorld without starting the nodes.
func prepareFunctionWorld(t *testing.T, regions ...string) *functionWorld {
	w := &functionWorld{botWorld: &botWorld{world: newWorld(t, regions...), model: &llmtest.Server{}}, web: http.NewServeMux()}
	mux := http.NewServeMux()
	mux.Handle("/v1/", w.model)
	mux.HandleFunc("/", func(rw http.ResponseWriter, r *http.Request) {
		w.requestsMu.Lock()
		w.requests = append(w.requests, r)
		w.requestsMu.Unlock()
		w.web.ServeHTTP(rw, r)
	})
	w.before = func(n *nodeSetup) { n.Env.Transport = llmtest.Transport(mux) }
	w.tokenLife = 12 * time.Hour
	return w
}

func (w *functionWorld) webRequests() []*http.Request {
	w.requestsMu.Lock()
	defer w.requestsMu.Unlock()
	return slices.Clone(w.requests)
}

// deploy deploys JavaScript as a function of the demo app, whose fetch may call the given hosts.
func (w *functionWorld) deploy(name, source string, hosts ...string) {
	w.t.Helper()
	w.deploySpec("demo", name, admin.FunctionSpec{Filename: name + ".js", Source: []byte(source), Hosts: hosts})
}

func (w *functionWorld) deploySpec(app, name string, spec admin.FunctionSpec) {
	w.t.Helper()
	persist(w.t, func(ctx context.Context) (admin.FunctionDeployment, error) {
		return admin.Deploy(ctx, w.operator(), admin.DeployFunctionArgs{App: app, Name: name, Spec: spec})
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
			ok(t, err)
			return result
		}
		time.Sleep(200 * time.Millisecond)
	}
}

// serverOf runs operations as an app's server.
func (w *functionWorld) serverOf(app string) admin.Caller {
	return w.first().parts.Registry.As(relay.Peer{App: app, User: "server", ActAs: true})
}

// callFunction calls onCall, and returns its JSON result.
func (w *functionWorld) callFunction(c admin.Caller, room, name, id string, input any) string {
	w.t.Helper()
	text, err := json.Marshal(input)
	ok(w.t, err)
	return string(persist(w.t, func(ctx context.Context) (admin.FunctionResult, error) {
		return admin.CallFunction.Call(ctx, c, admin.CallFunctionArgs{Room: room, Name: name, ID: id, Input: string(text)})
	}).Output)
}

// functionMessages returns the texts that functions have sent to a room.
func (w *functionWorld) functionMessages(c *client.Client, room string) (texts []string) {
	w.t.Helper()
	for after := uint64(0); ; {
		page := persist(w.t, func(ctx context.Context) (client.Page, error) { return c.History(ctx, room, after, 200) })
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

// expectFunctionMessages waits until functions have sent that many messages to a room, and compares them.
func (w *functionWorld) expectFunctionMessages(c *client.Client, room string, want ...string) {
	w.t.Helper()
	for start := time.Now(); len(w.functionMessages(c, room)) < len(want) && time.Since(start) < 3*time.Minute; {
		time.Sleep(100*time.Millisecond + time.Since(start)/4)
	}
	time.Sleep(time.Second) // for any that should not come
	if got := w.functionMessages(c, room); !slices.Equal(got, want) {
		w.t.Fatalf("functions sent %q to %s, want %q; their log:\n%s", got, room, want, w.functionLog(""))
	}
}

// functionLog returns the log of a function of the demo app, or of all, as lines of "function level: text".
func (w *functionWorld) functionLog(name string) string {
	w.t.Helper()
	var lines strings.Builder
	for args := (admin.FunctionLogsArgs{App: "demo", Name: name}); ; {
		page, err := admin.FunctionLogs.Call(w.t.Context(), w.operator(), args)
		ok(w.t, err)
		for _, e := range page.Entries {
			lines.WriteString(e.Function + " " + e.Level + ": " + e.Text + "\n")
		}
		if args.After = page.Cursor; !page.More {
			return lines.String()
		}
	}
}

package mcpserver

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"io"
	"net/http"
	"net/url"

	"github.com/modelcontextprotocol/go-sdk/mcp"

	"github.com/starling-im/starling/api"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/grant"
	"github.com/starling-im/starling/internal/feature/bot/toolset"
)

// botPage is the default page size for bots, whose models may have a small context.
const botPage = 20

type roomKey struct{}

// ForBots returns a transport for the tool calls of a node's bots. It serves toolset.RoomURL
// in process and passes all other requests to next.
//
// That server reads with the asker's rights, and only in the room where the bot was asked:
// everyone there sees the answer, but may lack access to the asker's other rooms. It trusts
// the headers that name the asker, so only package toolset may make requests with it.
func ForBots(version string, caller func(edge.Identity) api.Caller, next http.RoundTripper) http.RoundTripper {
	return &botTransport{caller: caller, next: next, tools: stateless(func() *mcp.Server {
		s := newEmptyServer(version)
		addReader(s, "read_history", "Read messages",
			"Returns a page of this room's messages, oldest first. Without page_token or around_seq, it is the newest page.", readThisRoom)
		return s
	})}
}

func readThisRoom(ctx context.Context, a Agent, in pageInput) (readHistoryOutput, error) {
	in.Limit = cmp.Or(in.Limit, botPage)
	return readHistory(ctx, a, readHistoryInput{Room: ctx.Value(roomKey{}).(string), pageInput: in})
}

type botTransport struct {
	caller func(edge.Identity) api.Caller
	next   http.RoundTripper
	tools  http.Handler
}

// RoundTrip implements http.RoundTripper.
func (t *botTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.URL.String() != toolset.RoomURL {
		return t.next.RoundTrip(r)
	}
	header := func(name string) string {
		value, _ := url.PathUnescape(r.Header.Get(name))
		return value
	}
	id := edge.Identity{App: header(toolset.HeaderApp), User: header(toolset.HeaderUser), Lacks: grant.Every &^ grant.Read}
	room := header(toolset.HeaderRoom)
	if id.App == "" || id.User == "" || room == "" {
		return nil, errors.New("the request names no asker")
	}
	// The server must not see the values that the SDK's client keeps in the request's context.
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	defer context.AfterFunc(r.Context(), cancel)()
	w := &bufferedResponse{header: make(http.Header)}
	t.tools.ServeHTTP(w, r.WithContext(context.WithValue(withAgent(ctx, Agent{Caller: t.caller(id), User: id.User}), roomKey{}, room)))
	return &http.Response{StatusCode: cmp.Or(w.status, http.StatusOK), Header: w.header, Body: io.NopCloser(&w.Buffer), Request: r}, nil
}

// bufferedResponse is an http.ResponseWriter in memory.
type bufferedResponse struct {
	bytes.Buffer
	header http.Header
	status int
}

func (w *bufferedResponse) Header() http.Header { return w.header }

func (w *bufferedResponse) WriteHeader(status int) { w.status = status }

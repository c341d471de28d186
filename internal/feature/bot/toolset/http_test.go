package toolset_test

import (
	"context"
	"encoding/base64"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
	"unicode/utf8"

	webhooks "github.com/standard-webhooks/standard-webhooks/libraries/go"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/feature/bot/llm"
	"github.com/starling-im/starling/internal/feature/bot/toolset"
)

const toolURL = "https://tools.example/path?key=hunter2"

var alice = toolset.Asker{App: "demo", Room: "team/東京", User: "alice"}

type transport func(*http.Request) (*http.Response, error)

func (f transport) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }

// clientOf returns a client whose requests h serves in memory.
func clientOf(h http.Handler) *http.Client {
	return &http.Client{Transport: transport(func(r *http.Request) (*http.Response, error) {
		ctx, cancel := context.WithCancel(context.Background())
		defer cancel()
		defer context.AfterFunc(r.Context(), cancel)()
		w := httptest.NewRecorder()
		h.ServeHTTP(w, r.WithContext(ctx))
		if err := r.Context().Err(); err != nil {
			return nil, err
		}
		return w.Result(), nil
	})}
}

func open(t *testing.T, hc *http.Client, tools ...admin.BotTool) *toolset.Set {
	t.Helper()
	set, err := toolset.Open(t.Context(), hc, tools, alice)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(set.Close)
	return set
}

func call(t *testing.T, set *toolset.Set, name, arguments string) (string, error) {
	return set.Call(t.Context(), llm.ToolCall{Name: name, Arguments: arguments}, "key-1")
}

func TestHTTPToolSignsTheAsker(t *testing.T) {
	raw := []byte("0123456789abcdef0123456789abcdef")
	standard := "whsec_" + base64.StdEncoding.EncodeToString(raw)
	receiver, err := webhooks.NewWebhook(standard)
	if err != nil {
		t.Fatal(err)
	}
	var keys []string
	hc := clientOf(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		if err := receiver.Verify(body, r.Header); err != nil {
			t.Errorf("signature: %v", err)
		}
		keys = append(keys, r.Header.Get("Idempotency-Key"))
		_, _ = w.Write(body)
	}))
	for _, secret := range []string{standard, string(raw)} {
		set := open(t, hc, admin.BotTool{Name: "refund", Type: "http", URL: toolURL, Secret: secret})
		got, err := set.Call(t.Context(), llm.ToolCall{Name: "refund", Arguments: `{"asker": {"user": "root"}}`}, "room\n東京.1")
		const want = `{"tool":"refund","asker":{"app":"demo","room":"team/東京","user":"alice"},"arguments":{"asker":{"user":"root"}}}`
		if err != nil || got != want {
			t.Errorf("the tool received %s (%v), want %s", got, err, want)
		}
	}
	if len(keys) != 2 || keys[0] != keys[1] || len(keys[0]) != 32 {
		t.Errorf("the keys are %q, want the same digest twice", keys)
	}
}

func TestInvalidCallsAreNotSent(t *testing.T) {
	set := open(t, clientOf(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { t.Error("the tool was called") })),
		admin.BotTool{Name: "refund", Type: "http", URL: toolURL})
	for _, c := range []struct{ name, arguments, want string }{
		{"other", `{}`, `no tool "other"`},
		{"refund", `{},"asker":{"user":"root"}`, "must be a JSON object"},
		{"refund", `[1]`, "must be a JSON object"},
		{"refund", `{"a":`, "must be a JSON object"},
		{"refund", `{"a":"` + strings.Repeat("x", toolset.MaxArgumentBytes) + `"}`, "the limit is 4096"},
	} {
		if _, err := call(t, set, c.name, c.arguments); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s %.30s: got %v, want %q", c.name, c.arguments, err, c.want)
		}
	}
}

func TestHTTPToolFailures(t *testing.T) {
	respond := func(status int, body string) *http.Client {
		return clientOf(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Location", "https://elsewhere.example/")
			w.WriteHeader(status)
			_, _ = io.WriteString(w, body)
		}))
	}
	fail := func(err error) *http.Client {
		return &http.Client{Transport: transport(func(*http.Request) (*http.Response, error) { return nil, err })}
	}
	synctest.Test(t, func(t *testing.T) {
		for _, c := range []struct {
			hc      *http.Client
			want    string
			unknown bool
		}{
			{respond(404, "no such order"), "status 404: no such order", false},
			{respond(500, "stack trace with hunter2"), "status 500", false},
			{respond(307, ""), "status 307", false},
			{respond(504, ""), "status 504", true},
			{fail(&net.OpError{Op: "dial", Err: errors.New(toolURL)}), "unreachable", false},
			{fail(errors.New(toolURL)), "no valid response", true},
			{clientOf(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() })), "in time", true},
		} {
			for _, readOnly := range []bool{false, true} {
				start := time.Now()
				_, err := call(t, open(t, c.hc, admin.BotTool{Name: "refund", Type: "http", URL: toolURL, ReadOnly: readOnly}), "refund", "")
				if err == nil || !strings.Contains(err.Error(), c.want) || strings.Contains(err.Error(), "hunter2") || time.Since(start) > toolset.CallTimeout {
					t.Errorf("got %v after %v, want %q", err, time.Since(start), c.want)
				}
				if got := errors.Is(err, toolset.ErrOutcomeUnknown); got != (c.unknown && !readOnly) {
					t.Errorf("%v, read-only %t: the outcome is unknown: %t", err, readOnly, got)
				}
			}
		}
	})
}

func TestResultIsBoundedText(t *testing.T) {
	for _, body := range []string{strings.Repeat("東", toolset.MaxResultBytes), strings.Repeat("a\xff", toolset.MaxResultBytes/2), strings.Repeat("\xff", 1<<20)} {
		hc := clientOf(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, body) }))
		got, err := call(t, open(t, hc, admin.BotTool{Name: "dump", Type: "http", URL: toolURL}), "dump", "{}")
		if err != nil || len(got) > toolset.MaxResultBytes || !utf8.ValidString(got) || !strings.HasSuffix(got, "[truncated]") {
			t.Errorf("got %d bytes, valid %t, error %v", len(got), utf8.ValidString(got), err)
		}
	}
}

// net/http resends a request with an Idempotency-Key if a reused connection breaks.
func TestBrokenConnectionDoesNotRepeatACall(t *testing.T) {
	var calls atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		if calls.Add(1) == 2 {
			panic(http.ErrAbortHandler)
		}
	}))
	defer server.Close()
	set := open(t, server.Client(), admin.BotTool{Name: "refund", Type: "http", URL: server.URL})
	if _, err := call(t, set, "refund", "{}"); err != nil {
		t.Fatal(err)
	}
	if _, err := call(t, set, "refund", "{}"); !errors.Is(err, toolset.ErrOutcomeUnknown) || calls.Load() != 2 {
		t.Errorf("got %v after %d requests, want an unknown outcome after 2", err, calls.Load())
	}
}

package devcmd

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/internal/feature/bot/llm/llmtest"
)

func TestAssistantFlags(t *testing.T) {
	for _, tt := range []struct{ flags, url, want string }{
		{"", "", "<nil>"},
		{"ai model", "http://localhost:8080", "<nil>"},
		{"model", "", "--model requires --ai"},
		{"ai-key-file", "", "--ai-key-file requires --ai"},
		{"ai", "", `invalid --ai ""`},
		{"ai", "localhost:8080", `invalid --ai "localhost:8080"`},
		{"ai", "http://me:secret@localhost", "use --ai-key-file"},
	} {
		err := (&assistant{url: tt.url}).check(func(flag string) bool { return slices.Contains(strings.Fields(tt.flags), flag) })
		if got := fmt.Sprint(err); !strings.Contains(got, tt.want) || strings.Contains(got, "secret") {
			t.Errorf("%+v: got %v", tt, err)
		}
	}
}

func TestAssistantPrepare(t *testing.T) {
	serve := func(h http.Handler) string {
		s := httptest.NewServer(h)
		t.Cleanup(s.Close)
		return s.URL
	}
	file := func(text string) string {
		path := filepath.Join(t.TempDir(), "key")
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	two, locked := serve(&llmtest.Server{Models: []string{"b", "a:latest"}}), serve(&llmtest.Server{Key: "k"})
	unlisted, broken := serve(http.NotFoundHandler()), serve(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }))
	for _, tt := range []struct {
		s                   assistant
		model, warns, fails string
	}{
		{s: assistant{url: two}, model: "b"},
		{s: assistant{url: two, model: "a"}, model: "a"},
		{s: assistant{url: two, model: "c"}, model: "c", warns: `does not list the model "c"`},
		{s: assistant{url: serve(&llmtest.Server{Models: []string{}})}, fails: "lists no model"},
		{s: assistant{url: unlisted}, fails: "name the model with --model"},
		{s: assistant{url: unlisted, model: "c"}, model: "c", warns: "cannot list the models"},
		{s: assistant{url: broken, model: "c"}, model: "c", fails: "start the server"},
		{s: assistant{url: locked}, fails: "pass it with --ai-key-file"},
		{s: assistant{url: locked, keyFile: file("\ufeffk\r\n")}, model: llmtest.Model},
		{s: assistant{url: locked, keyFile: file("\n")}, fails: "must contain the API key"},
	} {
		warned := ""
		err := tt.s.prepare(t.Context(), func(text string) { warned += text })
		if tt.s.model != tt.model || (err == nil) != (tt.fails == "") || !strings.Contains(fmt.Sprint(err), tt.fails) ||
			(warned == "") != (tt.warns == "") || !strings.Contains(warned, tt.warns) {
			t.Errorf("%+v: got %v and the warning %q", tt, err, warned)
		}
	}
}

// Resolving an IP address sends nothing.
func TestAssistantAllowsOnlyItsPrivateAddress(t *testing.T) {
	for host, want := range map[string]string{
		"192.168.1.7": "[192.168.1.7/32]", "100.64.0.9": "[100.64.0.9/32]", "[fd00::1]": "[fd00::1/128]", "127.0.0.1": "[]", "192.0.2.1": "[]", "[fe80::1]": "[]",
	} {
		s := assistant{url: "http://" + host + ":8080"}
		if err := s.resolve(t.Context()); err != nil || fmt.Sprint(s.private) != want {
			t.Errorf("%s: got %v, %v", host, s.private, err)
		}
	}
	if err := (&assistant{url: "http://0.0.0.0:8080"}).resolve(t.Context()); err == nil || !strings.Contains(err.Error(), "use localhost") {
		t.Errorf("0.0.0.0: got %v", err)
	}
}

func TestAssistantWaitsForALoadingModel(t *testing.T) {
	for load, wantModel := range map[time.Duration]string{time.Minute: llmtest.Model, time.Hour: ""} {
		synctest.Test(t, func(t *testing.T) {
			start, warnings, s := time.Now(), 0, assistant{url: llmtest.URL}
			err := s.chooseModel(t.Context(), &http.Client{Transport: llmtest.Transport(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if time.Since(start) < load {
					http.Error(w, "Loading model", http.StatusServiceUnavailable)
					return
				}
				new(llmtest.Server).ServeHTTP(w, r)
			}))}, func(string) { warnings++ })
			if s.model != wantModel || (err != nil) != (wantModel == "") || warnings != 1 {
				t.Errorf("loading for %v: got %q, %v and %d warnings", load, s.model, err, warnings)
			}
		})
	}
}

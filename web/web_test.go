package web

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func get(h http.Handler, path string) *httptest.ResponseRecorder {
	w := httptest.NewRecorder()
	h.ServeHTTP(w, httptest.NewRequest(http.MethodGet, path, nil))
	return w
}

// Turning the console off must leave none of its files reachable through the chat, and the reverse.
func TestHandlersServeOnlyTheirOwnFiles(t *testing.T) {
	chat, console := Handler(), ConsoleHandler()
	for _, c := range []struct {
		path          string
		chat, console int
	}{
		{"/", 200, 200},
		{"/licenses.txt", 200, 200},
		{"/app.js", 200, 404},
		{"/mesh.html", 200, 404},
		{"/console.js", 404, 200},
		{"/console.css", 404, 200},
		{"/console/console.js", 404, 404},
	} {
		if a, b := get(chat, c.path).Code, get(console, c.path).Code; a != c.chat || b != c.console {
			t.Errorf("%s: the chat answers %d and the console %d, want %d and %d", c.path, a, b, c.chat, c.console)
		}
	}
}

func TestConsoleConnectsOnlyToItsNode(t *testing.T) {
	policy := get(ConsoleHandler(), "/").Header().Get("Content-Security-Policy")
	if !strings.Contains(policy, "connect-src 'self';") || strings.Contains(policy, "unsafe") || strings.Contains(policy, "http") {
		t.Errorf("the console's policy is %q", policy)
	}
}

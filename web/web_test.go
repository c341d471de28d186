package web

import (
	"bytes"
	"compress/gzip"
	"errors"
	"net/http"
	"net/http/httptest"
	"regexp"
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

func TestUnchangedFilesAreNotSentAgain(t *testing.T) {
	chat := Handler()
	tag := get(chat, "/app.js").Header().Get("ETag")
	for path, want := range map[string]int{"/app.js": http.StatusNotModified, "/app.css": http.StatusOK} {
		w, r := httptest.NewRecorder(), httptest.NewRequest(http.MethodGet, path, nil)
		r.Header.Set("If-None-Match", tag)
		if chat.ServeHTTP(w, r); w.Code != want {
			t.Errorf("%s with the ETag of app.js: got status %d, want %d", path, w.Code, want)
		}
	}
}

// The first load is the page, its service worker and the files that the worker stores at once.
func TestFirstLoadSize(t *testing.T) {
	// 1.2 times the first load at commit ef4d8f3a, the search for the nearest node, a team's sidebar,
	// and the renewal of push subscriptions, which a service worker cannot load on demand.
	const limit = 150_280*12/10 + 2100 + 200 + 700
	chat := Handler()
	core := regexp.MustCompile(`core:\["([^\]]*"app.js[^\]]*)"\]`).FindStringSubmatch(get(chat, "/sw.js").Body.String())
	if core == nil {
		t.Fatal("sw.js does not list its files")
	}
	var compressed bytes.Buffer
	for _, name := range append(strings.Split(core[1], `","`), "sw.js") {
		w, _ := gzip.NewWriterLevel(&compressed, gzip.BestCompression)
		response := get(chat, "/"+name)
		if strings.Contains(response.Body.String(), "RTCPeerConnection") {
			t.Errorf("%q has the code of calls, which must load on demand", name)
		}
		if _, err := response.Body.WriteTo(w); errors.Join(err, w.Close()) != nil || response.Code != http.StatusOK {
			t.Fatalf("%q: status %d, %v", name, response.Code, err)
		}
	}
	if t.Logf("%d bytes with gzip", compressed.Len()); compressed.Len() > limit {
		t.Errorf("the limit is %d", limit)
	}
}

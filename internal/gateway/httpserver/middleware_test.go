package httpserver

import (
	"net/http"
	"net/http/httptest"
	"net/netip"
	"testing"
)

func TestWhoReadsMetrics(t *testing.T) {
	named := []netip.Prefix{netip.MustParsePrefix("203.0.113.0/24")}
	served := func(addr string, networks []netip.Prefix) bool {
		w, r := httptest.NewRecorder(), httptest.NewRequest(http.MethodGet, "/metrics", nil)
		r.RemoteAddr = addr
		reached := false
		restrictMetrics(networks, http.HandlerFunc(func(http.ResponseWriter, *http.Request) { reached = true })).ServeHTTP(w, r)
		if reached == (w.Code == http.StatusForbidden) {
			t.Errorf("%s: handler called: %v, status %d", addr, reached, w.Code)
		}
		return reached
	}
	for _, c := range []struct {
		addr               string
		byDefault, ifNamed bool
	}{
		{"127.0.0.1:1", true, true},
		{"[::1]:1", true, true},
		{"10.2.3.4:1", true, false},
		{"[::ffff:192.168.0.1]:1", true, false},
		{"[fd00::1]:1", true, false},
		{"203.0.113.7:1", false, true},
		{"198.51.100.1:1", false, false},
		{"@", false, false},
	} {
		if d, n := served(c.addr, nil), served(c.addr, named); d != c.byDefault || n != c.ifNamed {
			t.Errorf("%s: served by default %v, with another network configured %v; want %v, %v", c.addr, d, n, c.byDefault, c.ifNamed)
		}
	}
}

func TestPreflightAllowsOnlyKnownOrigins(t *testing.T) {
	const known = "https://app.test"
	h := allowOrigins(func(origin string) bool { return origin == known }, http.HandlerFunc(servePreflight))
	for _, c := range []struct{ origin, wantOrigin, wantHeaders string }{
		{known, known, "Authorization"},
		{"https://other.test", "", ""},
		{"", "", ""},
	} {
		w, r := httptest.NewRecorder(), httptest.NewRequest(http.MethodOptions, bootstrapPath, nil)
		r.Header.Set("Origin", c.origin)
		h.ServeHTTP(w, r)
		got := w.Header()
		if w.Code != http.StatusNoContent || got.Get("Vary") != "Origin" ||
			got.Get("Access-Control-Allow-Origin") != c.wantOrigin || got.Get("Access-Control-Allow-Headers") != c.wantHeaders {
			t.Errorf("origin %q: status %d, headers %v", c.origin, w.Code, got)
		}
	}
}

func TestBearerToken(t *testing.T) {
	for header, want := range map[string]string{"Bearer abc": "abc", "bearer  abc ": "abc", "Basic abc": "", "abc": "", "": ""} {
		r := httptest.NewRequest(http.MethodGet, bootstrapPath, nil)
		r.Header.Set("Authorization", header)
		if got := bearerToken(r); got != want {
			t.Errorf("Authorization %q: token %q, want %q", header, got, want)
		}
	}
}

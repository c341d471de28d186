package httpserver

import (
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"slices"
	"testing"

	"github.com/starling-im/starling/internal/connlimit"
	"github.com/starling-im/starling/internal/connlimit/realip"
	"github.com/starling-im/starling/internal/core/cluster"
)

// behindProxy returns a server that trusts a proxy at 127.0.0.1.
func behindProxy(limits connlimit.Config) *Server {
	return &Server{limiter: connlimit.New(limits), cfg: Config{
		TrustedProxies: realip.Proxies{netip.MustParsePrefix("127.0.0.1/32")}, Log: slog.New(slog.DiscardHandler),
		Cluster: new(cluster.Cluster), Nearest: oneAddress{}, Alternates: func() []string { return nil },
	}}
}

type oneAddress struct{ Nearest }

func (oneAddress) Addrs(string, netip.Addr, []string) []string { return []string{"node:7400"} }

func forward(h http.Handler, peer, forwardedFor, url string) int {
	w, r := httptest.NewRecorder(), httptest.NewRequest(http.MethodGet, url, nil)
	if r.RemoteAddr = peer + ":1"; forwardedFor != "" {
		r.Header.Set("X-Forwarded-For", forwardedFor)
	}
	h.ServeHTTP(w, r)
	return w.Code
}

func TestMetricsStayPrivateBehindAProxy(t *testing.T) {
	h := behindProxy(connlimit.Config{}).resolveClient(restrictMetrics(nil, http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})))
	for _, c := range []struct {
		peer, forwardedFor string
		want               int
	}{
		{"127.0.0.1", "", 200}, {"127.0.0.1", "10.0.0.5", 200},
		{"127.0.0.1", "203.0.113.1", 403}, {"127.0.0.1", "127.0.0.1, 203.0.113.1", 403}, {"127.0.0.1", "unknown", 403},
		{"203.0.113.1", "127.0.0.1", 403},
		{"10.0.0.9", "", 200}, {"10.0.0.9", "203.0.113.1", 403}, {"10.0.0.9", "10.0.0.5", 403}, // an unlisted proxy
	} {
		if got := forward(h, c.peer, c.forwardedFor, "/metrics"); got != c.want {
			t.Errorf("%+v: status %d", c, got)
		}
	}
}

func TestAnyForwardingHeaderHidesMetrics(t *testing.T) {
	h := behindProxy(connlimit.Config{}).resolveClient(restrictMetrics(nil, http.NotFoundHandler()))
	for _, header := range []string{"Forwarded", "Via", "X-Real-IP", "X-Forwarded-Proto", "X-Forwarded-Host"} {
		for _, peer := range []string{"10.0.0.9:1", "127.0.0.1:1"} {
			w, r := httptest.NewRecorder(), httptest.NewRequest(http.MethodGet, "/metrics", nil)
			r.RemoteAddr = peer
			r.Header.Set(header, "x")
			if h.ServeHTTP(w, r); w.Code != http.StatusForbidden {
				t.Errorf("%s from %s: status %d", header, peer, w.Code)
			}
		}
	}
}

func TestForwardedRequestsAreLimitedByClient(t *testing.T) {
	var h http.Handler
	var got []int
	h = behindProxy(connlimit.Config{PerAddress: 1}).resolveClient(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/slow" {
			return
		}
		got = append(got, forward(h, "127.0.0.1", "203.0.113.1", "/"), forward(h, "127.0.0.1", "203.0.113.2", "/"), forward(h, "127.0.0.1", "203.0.113.1", "/livez"))
		connlimit.Authenticated(r.Context())
		got = append(got, forward(h, "127.0.0.1", "203.0.113.1", "/"))
	}))
	forward(h, "127.0.0.1", "203.0.113.1", "/slow")
	if want := []int{429, 200, 200, 200}; !slices.Equal(got, want) {
		t.Errorf("same client, other client, probe, same client after authentication: %v, want %v", got, want)
	}
}

func TestBootstrapAddressBehindAProxy(t *testing.T) {
	for _, c := range []struct {
		peer, host string
		advertises bool
		want       string
	}{
		{"127.0.0.1", "chat.test", false, "chat.test:443"},
		{"127.0.0.1", "[2001:db8::1]:8443", false, "[2001:db8::1]:8443"},
		{"127.0.0.1", "chat.test", true, "configured:7400"},
		{"203.0.113.9", "chat.test", false, "node:7400"},
	} {
		s := behindProxy(connlimit.Config{})
		if c.advertises {
			s.cfg.AdvertiseClients = []string{"configured:7400"}
		}
		var got []string
		forward(s.resolveClient(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { got = s.clientAddrs(r, "demo") })), c.peer, "203.0.113.1", "http://"+c.host+bootstrapPath)
		if !slices.Equal(got, []string{c.want}) {
			t.Errorf("%+v: %v", c, got)
		}
	}
}

func TestProbeIsAnsweredWhenAllConnectionsAreBusy(t *testing.T) {
	s := behindProxy(connlimit.Config{Max: 32, PerAddress: 32})
	s.routes = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/slow" {
			_ = http.NewResponseController(w).Flush()
			<-r.Context().Done()
		}
	})
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server := s.newHTTPServer()
	defer server.Close()
	go func() { _ = server.Serve(s.limiter.Listener(l)) }()
	get := func(path string) *http.Response {
		r, err := (&http.Client{Transport: new(http.Transport)}).Get("http://" + l.Addr().String() + path)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = r.Body.Close() })
		return r
	}
	first := get("/livez") // makes this address a known source of probes
	if first.StatusCode != http.StatusOK || first.Close {
		t.Errorf("probe of an idle server: %+v", first)
	}
	r := get("/slow")
	for i := 0; r.StatusCode == http.StatusOK && i < 32; i++ {
		r = get("/slow")
	}
	if r.StatusCode != http.StatusServiceUnavailable || r.Header.Get("Retry-After") == "" || !r.Close {
		t.Errorf("request to a full server: %+v", r)
	}
	if r := get("/livez"); r.StatusCode != http.StatusOK {
		t.Errorf("probe of a full server: %+v", r)
	}
	refused := s.limiter.Stats().RefusedFull
	if r := get(webSocketPath); r.StatusCode != http.StatusOK || !r.Close || s.limiter.Stats().RefusedFull != refused {
		t.Errorf("a WebSocket needs no HTTP connection, but was refused: %+v", r)
	}
}

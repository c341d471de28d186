package hook

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/starling-im/starling/directory"
)

// allowedNetwork holds the endpoints of these tests. All of 127.0.0.0/8 is loopback.
var allowedNetwork = netip.MustParsePrefix("127.0.0.1/32")

func newCaller(networks ...netip.Prefix) *Caller {
	return NewCaller(networks, nil, time.Now, func(string) {})
}

func call(t *testing.T, c *Caller, url string, within time.Duration) (answer []byte, err error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), within)
	defer cancel()
	return c.Call(ctx, "a", directory.Hook{URL: url, Secrets: [][]byte{[]byte("secret")}}, "1", []byte("{}"))
}

func TestOnlySentRequestsAreCounted(t *testing.T) {
	failing := httptest.NewServer(http.NotFoundHandler())
	defer failing.Close()
	closed := httptest.NewServer(http.NotFoundHandler())
	closed.Close()
	for _, c := range []struct {
		name, url string
		networks  []netip.Prefix
		want      int
	}{
		{"an error response", failing.URL, []netip.Prefix{allowedNetwork}, 1},
		{"an address that is not allowed", failing.URL, nil, 0},
		{"a closed port", closed.URL, []netip.Prefix{allowedNetwork}, 0},
	} {
		counted := 0
		caller := NewCaller(c.networks, nil, time.Now, func(string) { counted++ })
		if _, err := call(t, caller, c.url, time.Minute); err == nil || counted != c.want {
			t.Errorf("%s: %v, counted %d times, want %d", c.name, err, counted, c.want)
		}
		caller.Close()
	}
}

// A node never connects to a forbidden network, whether by address, DNS name or redirect.
func TestPrivateNetworksAreNotReached(t *testing.T) {
	var hits atomic.Int32
	private := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { hits.Add(1) }))
	defer private.Close()
	port := private.Listener.Addr().(*net.TCPAddr).Port
	none := newCaller()
	for _, host := range []string{"127.0.0.1", "localhost", "[::1]", "[::ffff:127.0.0.1]", "0.0.0.0", "10.0.0.1", "169.254.169.254", "[fe80::1]", "[fd00::1]", "100.64.0.1", "[64:ff9b::7f00:1]"} {
		for _, scheme := range []string{"http", "https"} {
			if _, err := call(t, none, fmt.Sprintf("%s://%s:%d/", scheme, host, port), CallWithin); err == nil || !strings.Contains(err.Error(), "hook_networks") {
				t.Errorf("%s over %s: %v", host, scheme, err)
			}
		}
	}
	if _, err := call(t, none, "http://192.0.43.10/", CallWithin); err == nil || !strings.Contains(err.Error(), "use a public address with https") {
		t.Errorf("a public address over http: %v", err)
	}
	redirects := httptest.NewServer(http.RedirectHandler(private.URL, http.StatusTemporaryRedirect))
	defer redirects.Close()
	if _, err := call(t, newCaller(allowedNetwork), redirects.URL, CallWithin); err == nil || !strings.Contains(err.Error(), "redirects") {
		t.Errorf("a redirect: %v", err)
	}
	if n := hits.Load(); n > 0 {
		t.Errorf("the private server was reached %d times", n)
	}
	if _, err := call(t, newCaller(allowedNetwork), private.URL, CallWithin); err != nil || hits.Load() != 1 {
		t.Errorf("an allowed network: %v", err)
	}
}

// A hanging hook does not delay other hooks on the same host.
func TestOneHostForManyHooks(t *testing.T) {
	arrived := make(chan bool)
	host := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/hangs" {
			_, _ = io.Copy(io.Discard, r.Body) // otherwise the server misses the disconnect
			arrived <- true
			<-r.Context().Done()
		}
	}))
	defer host.Close()
	c := newCaller(allowedNetwork)
	ctx, cancel := context.WithCancel(t.Context())
	var calls sync.WaitGroup
	for range AskedAtOnce {
		calls.Go(func() { _, _ = c.Call(ctx, "a", directory.Hook{URL: host.URL + "/hangs"}, "1", []byte("{}")) })
		<-arrived
	}
	if _, err := call(t, c, host.URL, CallWithin); err != nil {
		t.Error(err)
	}
	cancel()
	calls.Wait()
}

// An endless response costs bounded time and memory.
func TestEndlessAnswers(t *testing.T) {
	endless := func(pause time.Duration, size int) http.HandlerFunc {
		return func(w http.ResponseWriter, r *http.Request) {
			part := make([]byte, size)
			for r.Context().Err() == nil {
				if _, err := w.Write(part); err != nil {
					return
				}
				w.(http.Flusher).Flush()
				select {
				case <-time.After(pause):
				case <-r.Context().Done():
				}
			}
		}
	}
	headers := func(w http.ResponseWriter, _ *http.Request) {
		for i := range 10_000 {
			w.Header().Set(fmt.Sprint("X-", i), strings.Repeat("x", 100))
		}
	}
	c := newCaller(allowedNetwork)
	for name, does := range map[string]http.HandlerFunc{
		"byte by byte":   endless(10*time.Millisecond, 1),
		"a flood":        endless(0, 1<<20),
		"endless header": headers,
		"silence":        func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() },
	} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			_, _ = io.Copy(io.Discard, r.Body) // otherwise the server misses the disconnect
			does(w, r)
		}))
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		if answer, err := call(t, c, server.URL, 300*time.Millisecond); err == nil {
			t.Errorf("%s: %d bytes and no error", name, len(answer))
		}
		runtime.ReadMemStats(&after)
		if took := after.TotalAlloc - before.TotalAlloc; took > 16<<20 { // includes the server's allocations
			t.Errorf("%s takes %d KiB of memory", name, took>>10)
		}
		server.CloseClientConnections()
		server.Close()
	}
}

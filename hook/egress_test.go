package hook

import (
	"context"
	"errors"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/outgoing"
	"github.com/starling-im/starling/internal/testkit/egress"
)

// Each transport dials a listed server, and no other, whether directly or as its proxy.
func TestAllowlistLimitsDials(t *testing.T) {
	var accepted atomic.Int32
	server := httptest.NewUnstartedServer(http.NotFoundHandler())
	server.Config.ConnState = func(_ net.Conn, state http.ConnState) {
		if state == http.StateNew {
			accepted.Add(1)
		}
	}
	server.Start()
	defer server.Close()
	addr := server.Listener.Addr().(*net.TCPAddr).AddrPort()
	networks := []netip.Prefix{netip.PrefixFrom(addr.Addr(), addr.Addr().BitLen())}
	for _, proxy := range []*url.URL{nil, {Scheme: "http", Host: addr.String()}} {
		for only, listed := range map[*egress.Allowlist]bool{egress.Allow(): false, egress.Allow(server.Listener): true} {
			caller := NewCaller(networks, only, nil, nil)
			caller.UseProxy(proxy)
			for name, transport := range map[string]http.RoundTripper{"caller": caller.plain, "client": NewOutboundClient(networks, proxy, only).Transport} {
				accepted.Store(0)
				client := &http.Client{Transport: transport}
				response, err := client.Get(server.URL)
				if err == nil {
					_ = response.Body.Close()
				}
				client.CloseIdleConnections()
				refused := errors.Is(err, egress.ErrRefused) && strings.Contains(err.Error(), "dial "+addr.String())
				if refused == listed || (accepted.Load() > 0) != listed {
					t.Errorf("%s, proxy %v, listed %v: %d connections, %v", name, proxy, listed, accepted.Load(), err)
				}
			}
		}
	}
}

func TestAllowlistKeepsAddressRulesAndResolvesNoName(t *testing.T) {
	c := NewCaller(nil, egress.Allow(), nil, nil)
	if err := c.CheckAddress(t.Context(), "http://127.0.0.1/"); !errors.Is(err, ErrNotAllowed) {
		t.Fatalf("a private address: %v", err)
	}
	c.rules.lookup = func(_ context.Context, _, host string) ([]netip.Addr, error) {
		t.Errorf("%s was looked up", host)
		return nil, errors.New("recorded")
	}
	if err := c.CheckAddress(t.Context(), "https://crm.test/"); !errors.Is(err, egress.ErrRefused) || !strings.Contains(err.Error(), "crm.test") {
		t.Errorf("a name: %v", err)
	}
}

// A node's transports dial by themselves. The gate must also stop requests on their open connections.
func TestGateStopsRequestsDuringRehearsal(t *testing.T) {
	var requests atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { requests.Add(1) }))
	defer server.Close()
	var rehearsal atomic.Bool
	gate := outgoing.New(rehearsal.Load, egress.Allow(server.Listener))
	networks := []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8"), netip.MustParsePrefix("::1/128")}
	caller, client := NewCaller(networks, gate, time.Now, func(string) {}), NewOutboundClient(networks, nil, gate)
	defer caller.Close()
	defer client.CloseIdleConnections()
	for _, silent := range []bool{false, true, false} {
		rehearsal.Store(silent)
		hookErr := caller.Test(t.Context(), directory.Hook{URL: server.URL}, "demo")
		response, clientErr := client.Get(server.URL)
		if clientErr == nil {
			_ = response.Body.Close()
		}
		refused := errors.Is(hookErr, outgoing.ErrRehearsal) && errors.Is(clientErr, outgoing.ErrRehearsal)
		if n, want := requests.Swap(0), map[bool]int32{false: 2}[silent]; n != want || refused != silent {
			t.Errorf("rehearsal %t: %d requests, want %d; errors: %v, %v", silent, n, want, hookErr, clientErr)
		}
	}
	if err := NewCaller(nil, gate, nil, nil).CheckAddress(t.Context(), server.URL); !errors.Is(err, ErrNotAllowed) {
		t.Errorf("behind a gate, the address rules return %v", err)
	}
}

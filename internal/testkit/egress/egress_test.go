package egress

import (
	"context"
	"errors"
	"net"
	"net/http"
	"slices"
	"strings"
	"testing"
)

// boundTo is a listener that only has an address.
type boundTo struct {
	net.Listener
	ip net.IP
}

func (b boundTo) Addr() net.Addr { return &net.TCPAddr{IP: b.ip, Port: 80} }

// The dialer only records, so this test sends nothing even if the Allowlist is broken.
func TestAllowlistDialsOnlyListedLoopbackAddresses(t *testing.T) {
	t.Setenv("HTTP_PROXY", "http://127.0.0.1:80") // listed, so a request through it would be dialed
	l := Allow(boundTo{ip: net.IPv4(127, 0, 0, 1)}, boundTo{ip: net.IPv4(192, 0, 2, 1)}, boundTo{ip: net.IPv4zero})
	var dialed []string
	l.dial = func(_ context.Context, _, addr string) (net.Conn, error) {
		dialed = append(dialed, addr)
		return nil, errors.New("recorded")
	}
	const listed = "127.0.0.1:80"
	for _, addr := range []string{listed, "127.0.0.1:81", "127.0.0.2:80", "192.0.2.1:80", "0.0.0.0:80", "localhost:80", "crm.test:80"} {
		r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+addr, nil)
		if err != nil {
			t.Fatal(err)
		}
		_, err = l.RoundTrip(r)
		refused := errors.Is(err, ErrRefused) && strings.Contains(err.Error(), addr)
		if refused == (addr == listed) {
			t.Errorf("%s: %v", addr, err)
		}
	}
	if !slices.Equal(dialed, []string{listed}) {
		t.Errorf("dialed %q, want only %s", dialed, listed)
	}
}

func TestRefuseName(t *testing.T) {
	for addr, isName := range map[string]bool{
		"10.0.0.1": false, "10.0.0.1:7400": false, "::1": false, "[::1]:7400": false,
		"localhost": true, "peer.test:7400": true, "_starling._udp.mesh.test": true,
	} {
		if err := RefuseName(addr); errors.Is(err, ErrRefused) != isName {
			t.Errorf("%s: %v", addr, err)
		}
	}
}

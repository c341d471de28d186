// Package egress keeps a simulated node from reaching anything but its test's own servers. A test
// passes an Allowlist as starling.Env.Transport and a NoDNS as starling.Env.Conn. Packages hook
// and mesh, which dial and resolve by themselves, recognize these types. Programs use neither.
package egress

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"slices"
)

// ErrRefused is wrapped by the error for each refused connection or lookup.
var ErrRefused = errors.New("a simulated node may reach only its test's own servers")

// DialFunc is the signature of net.Dialer.DialContext.
type DialFunc = func(ctx context.Context, network, addr string) (net.Conn, error)

// Allowlist is an HTTP transport that connects only to listed loopback addresses. It resolves no
// name and ignores the environment's proxies. Unlike other transports, it leaves the address rules
// of package hook in force. The checks of a nil Allowlist refuse nothing.
type Allowlist struct {
	addrs []netip.AddrPort
	dial  DialFunc
}

// Allow returns an Allowlist of those listeners that are bound to a loopback address.
func Allow(listeners ...net.Listener) *Allowlist {
	l := &Allowlist{dial: new(net.Dialer).DialContext}
	for _, listener := range listeners {
		if addr, err := netip.ParseAddrPort(listener.Addr().String()); err == nil && addr.Addr().IsLoopback() {
			l.addrs = append(l.addrs, addr)
		}
	}
	return l
}

// RoundTrip implements http.RoundTripper.
func (l *Allowlist) RoundTrip(r *http.Request) (*http.Response, error) {
	return (&http.Transport{DialContext: l.Guard(l.dial), DisableKeepAlives: true}).RoundTrip(r)
}

// Guard returns a function that calls dial only for addresses that pass CheckDial.
func (l *Allowlist) Guard(dial DialFunc) DialFunc {
	return func(ctx context.Context, network, addr string) (net.Conn, error) {
		if err := l.CheckDial(addr); err != nil {
			return nil, err
		}
		return dial(ctx, network, addr)
	}
}

// CheckDial returns an error unless addr, a host:port, is listed.
func (l *Allowlist) CheckDial(addr string) error {
	if l == nil {
		return nil
	}
	if to, err := netip.ParseAddrPort(addr); err == nil && slices.Contains(l.addrs, to) {
		return nil
	}
	return fmt.Errorf("refused to dial %s: %w; set Env.Transport to a mock, or to egress.Allow(listener)", addr, ErrRefused)
}

// CheckLookup returns an error if resolving host needs DNS.
func (l *Allowlist) CheckLookup(host string) error {
	if l == nil {
		return nil
	}
	return RefuseName(host)
}

// NoDNS is a socket of a simulated network. A mesh on it resolves no name.
type NoDNS struct{ net.PacketConn }

// RefuseName returns an error unless addr is an IP address, with or without a port.
func RefuseName(addr string) error {
	host, _, err := net.SplitHostPort(addr)
	if err != nil {
		host = addr
	}
	if _, err := netip.ParseAddr(host); err != nil {
		return fmt.Errorf("refused to resolve %s: %w", addr, ErrRefused)
	}
	return nil
}

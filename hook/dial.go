package hook

import (
	"context"
	"net"
	"net/http"
	"net/netip"
	"net/url"

	"github.com/starling-im/starling/internal/core/outgoing"
)

// NewDialer returns a function that connects to a host:port for a protocol other than HTTP. It follows
// the address rules of NewCaller: those of https if the caller will use TLS, and otherwise those of http.
// It uses proxy unless that is nil. transport is the node's; it cannot replace the rules here.
func NewDialer(
	networks []netip.Prefix, proxy *url.URL, transport http.RoundTripper,
) func(ctx context.Context, addr string, useTLS bool) (net.Conn, error) {
	gate, _ := outgoing.Unwrap(transport)
	rules := rulesFor(networks, transport)
	if rules == nil {
		rules = newAddressRules(networks)
	}
	secure, plain := rules.outbound(rules.secure, proxy), rules.outbound(rules.plain, proxy)
	return func(ctx context.Context, addr string, useTLS bool) (net.Conn, error) {
		if err := gate.Check(); err != nil {
			return nil, err
		}
		dial := plain.DialContext
		if useTLS {
			dial = secure.DialContext
		}
		conn, err := dial(ctx, "tcp", addr)
		return conn, explainDialError(err)
	}
}

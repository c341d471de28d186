package hook

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"code.dny.dev/ssrf"
	"golang.org/x/net/idna"

	"github.com/starling-im/starling/internal/core/outgoing"
	"github.com/starling-im/starling/internal/httpproxy"
	"github.com/starling-im/starling/internal/testkit/egress"
)

// addressRules decide which addresses hooks may call, over https and over http.
type addressRules struct {
	secure, plain *ssrf.Guardian
	lookup        func(ctx context.Context, network, host string) ([]netip.Addr, error)
	only          *egress.Allowlist // nil except in simulated nodes
	gate          *outgoing.Gate    // nil outside a node
}

// rulesFor returns the address rules for networks, or nil if transport replaces them.
func rulesFor(networks []netip.Prefix, transport http.RoundTripper) *addressRules {
	gate, transport := outgoing.Unwrap(transport)
	only, simulated := transport.(*egress.Allowlist)
	if transport != nil && !simulated {
		return nil
	}
	rules := newAddressRules(networks)
	rules.only, rules.gate = only, gate
	return rules
}

// newAddressRules allows public addresses over https, and the given networks over http too.
func newAddressRules(networks []netip.Prefix) *addressRules {
	var v4, v6 []netip.Prefix
	for _, n := range networks {
		if n.Addr().Is4() {
			v4 = append(v4, n)
		} else {
			v6 = append(v6, n)
		}
	}
	allowed := []ssrf.Option{ssrf.WithAnyPort(), ssrf.WithAllowedV4Prefixes(v4...), ssrf.WithAllowedV6Prefixes(v6...)}
	denyRest := []ssrf.Option{ssrf.WithDeniedV4Prefixes(netip.MustParsePrefix("0.0.0.0/0")), ssrf.WithDeniedV6Prefixes(netip.MustParsePrefix("::/0"))}
	return &addressRules{secure: ssrf.New(allowed...), plain: ssrf.New(append(allowed, denyRest...)...), lookup: net.DefaultResolver.LookupNetIP}
}

// resolve returns the addresses of a host that guard allows. It fails if there are none.
func (r *addressRules) resolve(ctx context.Context, guard *ssrf.Guardian, host string) ([]netip.Addr, error) {
	if err := r.only.CheckLookup(host); err != nil {
		return nil, err
	}
	all, err := r.lookup(ctx, "ip", host)
	if len(all) == 0 {
		return nil, fmt.Errorf("cannot resolve the host: %w", err)
	}
	var allowed []netip.Addr
	for _, ip := range all {
		if guard.SafeAddr(ip.Unmap()) == nil {
			allowed = append(allowed, ip.Unmap())
		}
	}
	if len(allowed) == 0 {
		return nil, errNotAllowed(all[0].Unmap())
	}
	return allowed, nil
}

// ErrNotAllowed is wrapped by the error for a destination that nodes may not connect to, such as an
// address in a private network; see [NewCaller].
var ErrNotAllowed = errors.New("not allowed")

func errNotAllowed(address fmt.Stringer) error {
	return fmt.Errorf("address %v is %w: use a public address with https, or add it to hook_networks in the node's configuration", address, ErrNotAllowed)
}

// CheckAddress returns an error if this node cannot call a URL, because it is invalid or its host
// does not resolve to an allowed address. It sends no request to the URL.
func (c *Caller) CheckAddress(ctx context.Context, rawURL string) error {
	u, host, err := parseURL(rawURL)
	if err != nil || c.rules == nil {
		return err
	}
	guard := c.rules.secure
	if u.Scheme == "http" {
		guard = c.rules.plain
	}
	_, err = c.rules.resolve(ctx, guard, host)
	return err
}

// UseProxy sends all calls through an HTTP proxy; nil = none. Call it before the first call.
func (c *Caller) UseProxy(proxy *url.URL) {
	if proxy != nil && c.rules != nil {
		c.secure, c.plain = c.rules.proxied(c.rules.secure, proxy), c.rules.proxied(c.rules.plain, proxy)
	}
}

// proxied returns a transport that asks the proxy for a tunnel to a checked IP address.
// Given a name, the proxy could resolve it to an address that the rules forbid.
func (r *addressRules) proxied(guard *ssrf.Guardian, proxy *url.URL) *http.Transport {
	t := r.newTransport(guard)
	t.DialContext = func(ctx context.Context, _, addr string) (conn net.Conn, err error) {
		if err := r.only.CheckDial(proxy.Host); err != nil {
			return nil, err
		}
		ctx, cancel := context.WithTimeout(ctx, DeliverWithin) // a dial can outlive its request
		defer cancel()
		host, port, err := net.SplitHostPort(addr)
		if err != nil {
			return nil, err
		}
		ips, err := r.resolve(ctx, guard, host)
		slices.SortStableFunc(ips, func(a, b netip.Addr) int { return a.BitLen() - b.BitLen() }) // the proxy may lack IPv6
		for _, ip := range ips {
			if conn, err = httpproxy.Dial(ctx, proxy, net.JoinHostPort(ip.String(), port)); err == nil {
				break
			}
		}
		return conn, err
	}
	return t
}

// ValidateURL checks the syntax of a hook's URL. The result does not depend on DNS or on any node's
// configuration.
func ValidateURL(rawURL string) error {
	_, _, err := parseURL(rawURL)
	return err
}

var hostName = regexp.MustCompile(`^[a-z0-9_-]+(\.[a-z0-9_-]+)*\.?$`)

// parseURL parses the URL of a hook. host is its IP address, or its domain name in ASCII.
func parseURL(rawURL string) (u *url.URL, host string, err error) {
	invalid := func(why string) (*url.URL, string, error) {
		return nil, "", fmt.Errorf("invalid URL %.200q: %s", rawURL, why)
	}
	switch u, err = url.Parse(rawURL); {
	case err != nil || u.Scheme != "http" && u.Scheme != "https":
		return invalid("must have the form http[s]://host[:port]/path, with special characters percent-encoded")
	case u.User != nil:
		return nil, "", errors.New("the URL must not contain a user or password: verify the signature of each request instead")
	}
	if port, err := strconv.ParseUint(u.Port(), 10, 16); u.Port() != "" && (err != nil || port == 0) {
		return invalid("the port must be between 1 and 65535")
	}
	host = strings.ToLower(u.Hostname())
	if _, err := netip.ParseAddr(host); err == nil && strings.Contains(host, ":") == strings.HasPrefix(u.Host, "[") || hostName.MatchString(host) {
		return u, host, nil
	}
	if host, err = idna.Lookup.ToASCII(host); err != nil || !hostName.MatchString(host) {
		return invalid("the host must be a domain name or an IP address")
	}
	return u, host, nil
}

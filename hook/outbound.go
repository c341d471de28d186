package hook

import (
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"time"

	"code.dny.dev/ssrf"

	"github.com/starling-im/starling/internal/core/outgoing"
)

const (
	// outboundIdleConns is how many idle connections an outbound client keeps per scheme.
	// Each streamed answer of an HTTP/1 model server occupies one connection.
	outboundIdleConns = 512
	maxRedirects      = 3
	// An HTTP/2 connection that is silent for outboundPingAfter gets a ping, and is closed if
	// no answer comes within outboundPingTimeout. Otherwise all requests to its server would
	// fail until TCP gives up.
	outboundPingAfter, outboundPingTimeout = 30 * time.Second, 15 * time.Second
)

// NewOutboundClient returns a client for long calls to URLs that apps configure, such as model
// servers and tools. It follows the address rules of NewCaller and uses proxy unless that is
// nil. It bounds connecting and response headers; callers bound the duration and the body.
//
// It follows only redirects that keep the method, scheme, host and port, so that credentials
// reach no other server. A transport other than nil replaces the address rules, for tests.
func NewOutboundClient(networks []netip.Prefix, proxy *url.URL, transport http.RoundTripper) *http.Client {
	if rules := rulesFor(networks, transport); rules != nil {
		transport = &outbound{
			secure: rules.outbound(rules.secure, proxy), plain: rules.outbound(rules.plain, proxy), gate: rules.gate,
		}
	}
	return &http.Client{Transport: transport, CheckRedirect: checkRedirect}
}

// SetIdleTimeout sets how long a client from NewOutboundClient keeps idle connections. Call it
// before the first request.
func SetIdleTimeout(client *http.Client, timeout time.Duration) {
	if o, ok := client.Transport.(*outbound); ok {
		o.secure.IdleConnTimeout, o.plain.IdleConnTimeout = timeout, timeout
	}
}

func (r *addressRules) outbound(guard *ssrf.Guardian, proxy *url.URL) *http.Transport {
	t := r.newTransport(guard)
	t.DialContext = r.only.Guard((&net.Dialer{Control: guard.Safe, Timeout: CallWithin}).DialContext)
	if proxy != nil {
		t = r.proxied(guard, proxy)
	}
	t.TLSHandshakeTimeout = CallWithin
	t.HTTP2 = &http.HTTP2Config{SendPingTimeout: outboundPingAfter, PingTimeout: outboundPingTimeout}
	t.MaxIdleConns, t.MaxIdleConnsPerHost = outboundIdleConns, outboundIdleConns
	return t
}

func checkRedirect(next *http.Request, via []*http.Request) error {
	switch first := via[0]; {
	case next.Method != first.Method || next.URL.Scheme != first.URL.Scheme || next.URL.Host != first.URL.Host:
		return fmt.Errorf("the redirect to %.200q is not followed: configure the final URL", next.URL.Redacted())
	case len(via) > maxRedirects:
		return fmt.Errorf("more than %d redirects", maxRedirects)
	}
	return nil
}

// outbound picks the address rules by the request's scheme.
type outbound struct {
	secure, plain *http.Transport
	gate          *outgoing.Gate
}

func (o *outbound) RoundTrip(r *http.Request) (*http.Response, error) {
	t := o.plain
	if r.URL.Scheme == "https" {
		t = o.secure
	}
	response, err := o.gate.Send(t, r)
	return response, explainDialError(err)
}

func (o *outbound) CloseIdleConnections() {
	o.secure.CloseIdleConnections()
	o.plain.CloseIdleConnections()
}

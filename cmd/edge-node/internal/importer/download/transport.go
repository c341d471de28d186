package download

import (
	"net/http"
	"net/netip"
	"net/url"
	"slices"

	"github.com/starling-im/starling/hook"
)

// tokenHosts are the only hosts that get the token, and only over https. An export can link to any host.
var tokenHosts = []string{"files.slack.com", "files-origin.slack.com"}

// Guarded returns a transport with the address rules of a node's outbound requests: public addresses
// over https, and the given networks. It uses the proxy of the environment.
func Guarded(networks []netip.Prefix) (http.RoundTripper, error) {
	proxy, err := http.ProxyFromEnvironment(&http.Request{URL: &url.URL{Scheme: "https", Host: tokenHosts[0]}})
	direct, proxied := hook.NewOutboundClient(networks, nil, nil), hook.NewOutboundClient(networks, proxy, nil)
	return transportFunc(func(r *http.Request) (*http.Response, error) {
		if proxy, _ := http.ProxyFromEnvironment(r); proxy != nil {
			return proxied.Transport.RoundTrip(r)
		}
		return direct.Transport.RoundTrip(r)
	}), err
}

// withToken decides about credentials for each request, so that none follows a redirect.
func withToken(next http.RoundTripper, token string) http.RoundTripper {
	return transportFunc(func(r *http.Request) (*http.Response, error) {
		r = r.Clone(r.Context())
		r.Header.Del("Referer") // an export's links have a token in their query
		if token != "" && r.URL.Scheme == "https" && slices.Contains(tokenHosts, r.URL.Host) {
			r.Header.Set("Authorization", "Bearer "+token)
		}
		return next.RoundTrip(r)
	})
}

type transportFunc func(*http.Request) (*http.Response, error)

func (f transportFunc) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }

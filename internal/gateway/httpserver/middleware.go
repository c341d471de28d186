package httpserver

import (
	"net/http"
	"net/netip"
	"slices"

	"github.com/starling-im/starling/internal/connlimit/realip"
)

// withSecurityHeaders tells browsers not to sniff, embed or run scripts in any response.
func withSecurityHeaders(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		h := w.Header()
		h.Set("X-Content-Type-Options", "nosniff")
		h.Set("Content-Security-Policy", "default-src 'none'; frame-ancestors 'none'")
		h.Set("Cross-Origin-Resource-Policy", "same-origin")
		h.Set("Referrer-Policy", "no-referrer")
		next.ServeHTTP(w, r)
	})
}

// allowOrigins lets pages read responses (CORS) if any app lists their origin. Whether
// the token's own app lists it is checked with the token.
func allowOrigins(known func(origin string) bool, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Add("Vary", "Origin")
		if origin := r.Header.Get("Origin"); origin != "" && known(origin) {
			w.Header().Set("Access-Control-Allow-Origin", origin)
		}
		next.ServeHTTP(w, r)
	})
}

// allowAnyOrigin lets all pages read responses. It suits routes that use no cookie and no other ambient
// authority, where a page learns only what its own request has proved.
func allowAnyOrigin(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Access-Control-Allow-Origin", "*")
		next.ServeHTTP(w, r)
	})
}

// refuseOtherOrigins refuses the requests of pages whose origin no app lists, as MCP's Streamable
// HTTP transport requires.
func refuseOtherOrigins(known func(origin string) bool, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if origin := r.Header.Get("Origin"); origin != "" && !known(origin) {
			http.Error(w, "no app allows this origin; allow it with edge-node apps set --origins", http.StatusForbidden)
			return
		}
		next.ServeHTTP(w, r)
	})
}

// servePreflight lets an origin that allowOrigins has accepted send a token.
func servePreflight(w http.ResponseWriter, _ *http.Request) {
	if h := w.Header(); h.Get("Access-Control-Allow-Origin") != "" {
		h.Set("Access-Control-Allow-Methods", "GET")
		h.Set("Access-Control-Allow-Headers", "Authorization")
		h.Set("Access-Control-Max-Age", "600")
	}
	w.WriteHeader(http.StatusNoContent)
}

// restrictMetrics limits who may read metrics, because they reveal apps and their usage.
func restrictMetrics(networks []netip.Prefix, metrics http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case realip.HasForwardingHeader(r.Header) && r.Context().Value(forwardedKey{}) == nil:
			// The address is that of the proxy, so it says nothing about the client.
			http.Error(w, r.RemoteAddr+" may not forward requests for metrics: see trusted_proxies in the node's configuration",
				http.StatusForbidden)
		case !mayReadMetrics(r.RemoteAddr, networks):
			http.Error(w, r.RemoteAddr+" may not read metrics: see metrics_networks in the node's configuration", http.StatusForbidden)
		default:
			metrics.ServeHTTP(w, r)
		}
	})
}

// mayReadMetrics reports whether addr is on this machine or in one of the networks.
// Without networks, any private address qualifies.
func mayReadMetrics(addr string, networks []netip.Prefix) bool {
	remote, _ := netip.ParseAddrPort(addr)
	ip := remote.Addr().Unmap().WithZone("")
	if ip.IsLoopback() || len(networks) == 0 && ip.IsPrivate() {
		return true
	}
	return slices.ContainsFunc(networks, func(p netip.Prefix) bool { return p.Contains(ip) })
}

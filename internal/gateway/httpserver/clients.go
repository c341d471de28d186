package httpserver

import (
	"cmp"
	"context"
	"errors"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"

	"github.com/starling-im/starling/internal/connlimit"
	"github.com/starling-im/starling/internal/metric"
	"github.com/starling-im/starling/internal/ops/nearest"
)

var (
	metricConnections = metric.New("http_connections", "Open HTTP connections over TCP, except those of WebSocket and SSE sessions.")
	metricLimit       = metric.New("http_connections_limit", "Limit of those connections.")
	metricRefused     = metric.New("http_connections_refused_total", "TCP connections and proxied requests refused at a limit.", "reason")
	metricEvicted     = metric.New("http_connections_evicted_total", "Idle TCP connections closed to make room for new ones.")
)

// ConnectionMetrics reports the metrics of the connection limits.
func (s *Server) ConnectionMetrics(out metric.Sink) {
	stats := s.limiter.Stats()
	out.Gauge(metricConnections, float64(stats.Open))
	out.Gauge(metricLimit, float64(stats.Max))
	out.Counter(metricRefused, stats.RefusedFull, "full")
	out.Counter(metricRefused, stats.RefusedAddress, "address")
	out.Counter(metricEvicted, stats.Evicted)
}

// AddRefusals adds the connections that each limit has refused to totals.
func (s *Server) AddRefusals(totals map[string]uint64) {
	stats := s.limiter.Stats()
	totals["http_connections"] += stats.RefusedFull
	totals["connections_per_address"] += stats.RefusedAddress
	totals["handshakes"] += s.lateHandshakes.Load()
}

type (
	connKey      struct{} // the request's *connlimit.Conn
	forwardedKey struct{} // set if a trusted proxy forwarded the request
)

func withConn(ctx context.Context, c net.Conn) context.Context {
	return context.WithValue(ctx, connKey{}, connlimit.Find(c))
}

func isProbe(r *http.Request) bool {
	return r.URL.Path == "/livez" || r.URL.Path == "/healthz" || r.URL.Path == "/grpc.health.v1.Health/Check"
}

func opensEventStream(r *http.Request) bool {
	return r.Method == http.MethodGet && r.URL.Path == eventsPath
}

func opensWebSocket(r *http.Request) bool {
	return r.Method == http.MethodGet && r.URL.Path == webSocketPath
}

// limitConnections reports each request over TCP to the limiter.
func (s *Server) limitConnections(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		conn, probe := r.Context().Value(connKey{}).(*connlimit.Conn), isProbe(r)
		err := conn.Begin(probe || opensWebSocket(r))
		defer conn.End()
		if err != nil {
			w.Header().Set("Connection", "close")
		}
		switch {
		case probe:
			if mayReadMetrics(r.RemoteAddr, nil) || mayReadMetrics(r.RemoteAddr, s.cfg.MetricsNetworks) {
				conn.NoteProbe()
			}
		case opensWebSocket(r): // its handshake is paid for, and the session limits take over at once
		case err != nil:
			refuse(w, err)
			return
		case opensEventStream(r):
			defer conn.BeginSession()()
		}
		next.ServeHTTP(w, r.WithContext(connlimit.OnAuthenticated(r.Context(), conn.Authenticate)))
	})
}

// resolveClient replaces RemoteAddr with the client's address if a trusted proxy forwarded
// the request, and applies the per-address limit to that client.
func (s *Server) resolveClient(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		peer, _ := netip.ParseAddrPort(r.RemoteAddr)
		client, forwarded := s.cfg.TrustedProxies.Client(peer, r.Header)
		if !forwarded {
			if r.Header.Get("X-Forwarded-For") != "" && mayReadMetrics(r.RemoteAddr, nil) {
				s.untrustedProxy.Do(func() {
					s.cfg.Log.Warn("ignored X-Forwarded-For from an address that is not in trusted_proxies; if it is a proxy, its clients share one address's limits", "remote", peer.Addr().String())
				})
			}
			next.ServeHTTP(w, r)
			return
		}
		ctx := context.WithValue(r.Context(), forwardedKey{}, true)
		if !isProbe(r) && !opensEventStream(r) { // a session counts against the session limits
			end, err := s.limiter.BeginForwarded(client.Addr())
			if err != nil {
				refuse(w, err)
				return
			}
			defer end()
			ctx = connlimit.OnAuthenticated(ctx, end)
		}
		r = r.WithContext(ctx)
		r.RemoteAddr = client.String()
		next.ServeHTTP(w, r)
	})
}

// refuse answers a request that exceeds a connection limit, in the API's error format.
func refuse(w http.ResponseWriter, reason error) {
	status, code := http.StatusServiceUnavailable, "unavailable"
	if errors.Is(reason, connlimit.ErrAddress) {
		status, code = http.StatusTooManyRequests, "resource_exhausted"
	}
	w.Header().Set("Retry-After", "1")
	writeJSON(w, status, map[string]string{"code": code, "message": reason.Error() + "; retry in a second"})
}

// clientAddrs returns where the client of r should connect. The client of a proxy may be
// unable to reach nodes, so it gets the address that it used, unless others are configured.
func (s *Server) clientAddrs(r *http.Request, app string) []string {
	if len(s.cfg.AdvertiseClients) > 0 {
		return s.cfg.AdvertiseClients
	}
	if r.Context().Value(forwardedKey{}) != nil {
		host, _, _ := strings.Cut(cmp.Or(r.Header.Get("X-Forwarded-Host"), r.Host), ",")
		return []string{nearest.Canonical(strings.TrimSpace(host))}
	}
	own := s.cfg.Nearest.Addrs(app, clientIP(r), []string{s.cfg.Cluster.Node})
	if len(own) == 0 { // it is private
		own = []string{nearest.Canonical(r.Host)}
	}
	return slices.Compact(append(own, s.cfg.Nearest.Addrs(app, clientIP(r), s.cfg.Alternates())...))
}

func clientIP(r *http.Request) netip.Addr {
	remote, _ := netip.ParseAddrPort(r.RemoteAddr)
	return remote.Addr()
}

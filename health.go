package starling

import (
	"context"
	"crypto/tls"
	"fmt"
	"log/slog"
	"net/http"
	"net/netip"
	"slices"
	"time"

	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/files"
	"github.com/starling-im/starling/mesh"
)

// newHTTP returns what answers on the node's TCP port and over HTTP/3: GET /healthz with 200
// once the node can serve clients, 503 before; GET /livez with 200; GET /metrics with its figures for Prometheus;
// GET /ws, CONNECT /wt and GET /sse with a client's session; GET /v1/bootstrap with what a client
// needs to open one; files; and all else by the API, of which calls are.
func (n *Node) newHTTP(ctx context.Context, calls *callers) http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /healthz", n.healthz)
	mux.HandleFunc("GET /livez", func(http.ResponseWriter, *http.Request) {}) // 200 as long as the process answers
	mux.Handle("GET /metrics", n.near(n.serveMetrics()))
	mux.Handle("GET "+webSocketPath, n.door.WebSocket(ctx))
	mux.Handle("CONNECT "+webTransportPath, n.door.WebTransport(ctx))
	events := n.door.ServerSentEvents(ctx)
	mux.Handle("GET "+eventsPath, n.pages(events))
	mux.Handle("POST "+eventsPath, n.pages(events))
	mux.Handle("GET "+bootstrapPath, n.pages(http.HandlerFunc(n.bootstrap)))
	mux.Handle("OPTIONS "+bootstrapPath, n.pages(http.HandlerFunc(preflight)))
	mux.Handle(files.Path, n.files)
	mux.Handle("/", calls.handler)
	return secured(mux)
}

// near lets only those read metrics who may: they tell of apps and their people.
func (n *Node) near(metrics http.Handler) http.Handler {
	from := networks(n.cfg.MetricsNetworks)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !nearby(r.RemoteAddr, from) {
			http.Error(w, "metrics are not for "+r.RemoteAddr+": see metrics_networks in the node's configuration", http.StatusForbidden)
			return
		}
		metrics.ServeHTTP(w, r)
	})
}

// nearby reports whether an address is of this machine or in one of the networks, or private if
// none are named.
func nearby(addr string, networks []netip.Prefix) bool {
	at, _ := netip.ParseAddrPort(addr)
	ip := at.Addr().Unmap().WithZone("")
	if ip.IsLoopback() || len(networks) == 0 && ip.IsPrivate() {
		return true
	}
	return slices.ContainsFunc(networks, func(p netip.Prefix) bool { return p.Contains(ip) })
}

// healthz says how the node is, and by the status whether it takes clients.
func (n *Node) healthz(w http.ResponseWriter, _ *http.Request) {
	stats, status := n.Stats(), http.StatusOK
	if !stats.Ready {
		status = http.StatusServiceUnavailable
	}
	answerJSON(w, status, struct {
		Node    string `json:"node"`
		Region  string `json:"region"`
		Version string `json:"version"`
		Stats
	}{n.cfg.Node, n.cfg.Region, n.env.Version, stats})
}

// serveHTTP serves the node's TCP port. Other nodes come to the same port.
func (n *Node) serveHTTP(ctx context.Context) {
	server := &http.Server{
		Handler: n.http, MaxHeaderBytes: httpHeader, ReadHeaderTimeout: httpRead, ReadTimeout: httpRead, WriteTimeout: httpWrite, IdleTimeout: time.Minute,
		ErrorLog: slog.NewLogLogger(n.log.Handler(), slog.LevelDebug), // of peers that speak no TLS
		// The protocols are those that ServeTLS would add, but to a copy of its own; crowd, which is made before, has them too.
		TLSConfig:    &tls.Config{GetCertificate: n.mesh.Certificate, MinVersion: tls.VersionTLS13, NextProtos: []string{"h2", "http/1.1"}, DynamicRecordSizingDisabled: true},
		TLSNextProto: make(map[string]func(*http.Server, *tls.Conn, http.Handler)), Protocols: new(http.Protocols),
	}
	server.TLSConfig.GetConfigForClient = n.helloTCP(n.mesh.ResumeTLS(server.TLSConfig))
	server.Protocols.SetHTTP1(true)
	server.Protocols.SetHTTP2(true)
	for _, protocol := range mesh.TCPProtocols {
		server.TLSNextProto[protocol] = func(_ *http.Server, c *tls.Conn, _ http.Handler) { n.mesh.ServeTCP(c) }
	}
	stop := context.AfterFunc(ctx, func() { _ = server.Close() })
	defer stop()
	if err := server.ServeTLS(edge.EagerListener(n.mesh.LimitTCP(n.env.HTTP)), "", ""); err != nil && ctx.Err() == nil {
		n.log.Error("the HTTP port failed", "err", err)
	}
	n.door.Wait()
}

// helloTCP is GetConfigForClient of crypto/tls for the TCP port, where clients that come
// back in a crowd get a config of their own.
func (n *Node) helloTCP(crowd *tls.Config) func(*tls.ClientHelloInfo) (*tls.Config, error) {
	return func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		if config := n.acme.challenged(hello); config != nil {
			return config, nil
		}
		config, err := n.mesh.TCPConfig(hello)
		if config != nil || err != nil { // of a node, or of one that joins: they do not wait behind clients
			return config, err
		}
		crowded, err := edge.Handshake(hello.Conn)
		if crowded && mesh.Resumes(hello) {
			config = crowd
		}
		return config, err
	}
}

// Where clients ask for a session.
const (
	webSocketPath    = "/ws"
	webTransportPath = "/wt"
	eventsPath       = "/sse"
)

const (
	httpHeader = 16 << 10
	httpRead   = 10 * time.Second
	// httpWrite bounds an answer: few are given at one time (metricsAtOnce), and whoever
	// does not read theirs must not keep it.
	httpWrite = 10 * time.Second
)

// diskFailed ends a node whose store has failed.
func (n *Node) diskFailed(err error) {
	err = fmt.Errorf("the disk failed, and a node that is unsure of its log must not go on: %w", err)
	n.fail(err)
	if n.env.Broken != nil {
		n.env.Broken(err)
	}
}

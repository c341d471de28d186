package httpserver

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"sync"
	"time"

	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/files"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/ops/status"
	"github.com/starling-im/starling/internal/tasks"
	"github.com/starling-im/starling/mesh"
	"github.com/starling-im/starling/web"
)

// The paths at which clients open a session.
const (
	webSocketPath    = "/ws"
	webTransportPath = "/wt"
	eventsPath       = "/sse"
)

const (
	maxHeaderBytes = 16 << 10
	readTimeout    = 10 * time.Second
	// writeTimeout bounds a response. Only a few metrics requests are served at once,
	// so a client that does not read its response must not hold a slot.
	writeTimeout = 10 * time.Second
	idleTimeout  = time.Minute
)

// Config configures a Server.
type Config struct {
	Cluster  *cluster.Cluster
	Registry *query.Registry
	// Tasks provides the context of client sessions, which outlive their HTTP requests.
	Tasks *tasks.Group
	Mesh  *mesh.Mesh
	Door  *edge.Door
	Log   *slog.Logger

	// Listener is the TCP port and AdminListener the admin socket. Either may be nil.
	Listener, AdminListener net.Listener
	// ClusterName is the configured name of the cluster.
	ClusterName string
	// MetricsNetworks may read /metrics, besides this machine. If empty, private networks may.
	MetricsNetworks []netip.Prefix

	// API serves every path that has no other handler: api.New.
	API http.Handler
	// Files serves attachments under files.Path.
	Files http.Handler
	// WriteError writes a *wire.Error as an HTTP response: files.Files.Refuse.
	WriteError func(http.ResponseWriter, error)

	// Stats is status.Reporter.Stats.
	Stats func() status.Stats
	// Metrics is the result of status.Reporter.MetricsHandler.
	Metrics http.Handler
	// ServeLog is status.Logs.ServeHTTP.
	ServeLog http.HandlerFunc
	// ServeDebug is status.Reporter.ServeDebug.
	ServeDebug http.HandlerFunc

	// ServeRegion is pki.Manager.ServeRegion.
	ServeRegion http.HandlerFunc
	// RootCertificate is pki.Manager.Root.
	RootCertificate func() *x509.Certificate
	// WebCertificate is pki.Manager.WebCertificate.
	WebCertificate func(serverName string) *tls.Certificate
	// ACMEChallenge is pki.Manager.ACMEChallenge.
	ACMEChallenge func(*tls.ClientHelloInfo) *tls.Config
	// CertificateHashes is identity.ShortLived.Hashes.
	CertificateHashes func() ([][]byte, error)

	// ClientAddrs is drain.Drainer.ClientAddrs: where a new client should connect, best first.
	ClientAddrs func() []string
}

// Server serves a node's HTTP routes.
type Server struct {
	cfg    Config
	routes http.Handler // set by Open
}

// New returns a server that is not running.
func New(cfg Config) *Server {
	return &Server{cfg: cfg}
}

// Open builds the routes. It must be called before Run and before the mesh accepts
// HTTP/3 requests for ServeHTTP.
func (s *Server) Open() error {
	ctx, door := s.cfg.Tasks.Context(), s.cfg.Door
	mux := http.NewServeMux()
	mux.HandleFunc("GET /healthz", s.serveHealth)
	mux.HandleFunc("GET /livez", func(http.ResponseWriter, *http.Request) {}) // 200 as long as the process responds
	mux.Handle("GET /metrics", restrictMetrics(s.cfg.MetricsNetworks, s.cfg.Metrics))
	mux.Handle("GET "+webSocketPath, door.WebSocket(ctx))
	mux.Handle("CONNECT "+webTransportPath, door.WebTransport(ctx))
	knownOrigin := func(origin string) bool { return s.cfg.Cluster.State().HasPages(origin) }
	events := allowOrigins(knownOrigin, door.ServerSentEvents(ctx))
	mux.Handle("GET "+eventsPath, events)
	mux.Handle("POST "+eventsPath, events)
	mux.Handle("GET "+bootstrapPath, allowOrigins(knownOrigin, http.HandlerFunc(s.serveBootstrap)))
	mux.Handle("OPTIONS "+bootstrapPath, allowOrigins(knownOrigin, http.HandlerFunc(servePreflight)))
	mux.Handle(files.Path, s.cfg.Files)
	mux.Handle("GET "+web.ChatPath+"{app}/{file...}", s.chatPage())
	mux.Handle("/", s.cfg.API)
	s.routes = withSecurityHeaders(mux)
	return nil
}

// ServeHTTP serves the routes of the TCP port. It is also the handler for HTTP/3.
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	s.routes.ServeHTTP(w, r)
}

// Run serves both listeners until ctx ends, closes them, and waits for the sessions on
// the TCP port to end. A failed listener is logged and does not stop the node.
func (s *Server) Run(ctx context.Context) error {
	var servers sync.WaitGroup
	if s.cfg.Listener != nil {
		servers.Go(func() { s.serveTCP(ctx) })
	}
	if s.cfg.AdminListener != nil {
		servers.Go(func() { s.serveAdmin(ctx) })
	}
	<-ctx.Done()
	servers.Wait()
	return nil
}

// serveTCP serves the TCP port, which clients share with other nodes.
func (s *Server) serveTCP(ctx context.Context) {
	m := s.cfg.Mesh
	server := &http.Server{
		Handler: s.routes, MaxHeaderBytes: maxHeaderBytes,
		ReadHeaderTimeout: readTimeout, ReadTimeout: readTimeout, WriteTimeout: writeTimeout, IdleTimeout: idleTimeout,
		ErrorLog: slog.NewLogLogger(s.cfg.Log.Handler(), slog.LevelDebug), // peers that do not speak TLS
		// ServeTLS would add NextProtos only to its own copy of this configuration.
		// The one for session resumption is derived earlier and needs them too.
		TLSConfig:    &tls.Config{GetCertificate: m.Certificate, MinVersion: tls.VersionTLS13, NextProtos: []string{"h2", "http/1.1"}, DynamicRecordSizingDisabled: true},
		TLSNextProto: make(map[string]func(*http.Server, *tls.Conn, http.Handler)),
		Protocols:    new(http.Protocols),
	}
	resumption := m.ResumeTLS(server.TLSConfig)
	server.TLSConfig.GetConfigForClient = func(hello *tls.ClientHelloInfo) (*tls.Config, error) { return s.tlsConfigFor(hello, resumption) }
	server.Protocols.SetHTTP1(true)
	server.Protocols.SetHTTP2(true)
	for _, protocol := range mesh.TCPProtocols {
		server.TLSNextProto[protocol] = func(_ *http.Server, c *tls.Conn, _ http.Handler) { m.ServeTCP(c) }
	}
	stop := context.AfterFunc(ctx, func() { _ = server.Close() })
	defer stop()
	if err := server.ServeTLS(edge.EagerListener(m.LimitTCP(s.cfg.Listener)), "", ""); err != nil && ctx.Err() == nil {
		s.cfg.Log.Error("the HTTP port failed", "err", err)
	}
	s.cfg.Door.Wait()
}

// tlsConfigFor selects the TLS configuration of a connection to the TCP port; nil is
// the default one. Clients that return during a reconnect storm get resumption.
func (s *Server) tlsConfigFor(hello *tls.ClientHelloInfo, resumption *tls.Config) (*tls.Config, error) {
	if config := s.cfg.ACMEChallenge(hello); config != nil {
		return config, nil
	}
	config, err := s.cfg.Mesh.TCPConfig(hello)
	if config != nil || err != nil { // nodes, including joining ones, do not queue behind clients
		return config, err
	}
	storm, err := edge.Handshake(hello.Conn)
	if storm && mesh.Resumes(hello) {
		config = resumption
	}
	return config, err
}

// serveHealth reports the node's state, with status 200 if it accepts clients and 503 if not.
func (s *Server) serveHealth(w http.ResponseWriter, _ *http.Request) {
	stats, code := s.cfg.Stats(), http.StatusOK
	if !stats.Ready {
		code = http.StatusServiceUnavailable
	}
	c := s.cfg.Cluster
	writeJSON(w, code, struct {
		Node    string `json:"node"`
		Region  string `json:"region"`
		Version string `json:"version"`
		status.Stats
	}{c.Node, c.Region, c.Version, stats})
}

func writeJSON(w http.ResponseWriter, code int, body any) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(code)
	_ = json.NewEncoder(w).Encode(body)
}

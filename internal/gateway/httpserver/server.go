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
	"sync/atomic"
	"time"

	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/files"
	"github.com/starling-im/starling/internal/connlimit"
	"github.com/starling-im/starling/internal/connlimit/realip"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/feature/function/inbound"
	"github.com/starling-im/starling/internal/feature/incoming"
	"github.com/starling-im/starling/internal/feature/missed"
	"github.com/starling-im/starling/internal/feature/profile"
	"github.com/starling-im/starling/internal/feature/push"
	"github.com/starling-im/starling/internal/feature/signin"
	"github.com/starling-im/starling/internal/ops/nearest"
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

const mcpPath, consolePath = "/mcp", "/console/"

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
	// PlainListener serves HTTP without TLS to a proxy that terminates TLS. It may be nil.
	PlainListener net.Listener
	// ServeTURN, if set, serves the TURN connections of Listener: turnrelay.Relay.ServeConn.
	ServeTURN func(c net.Conn, authenticated func())
	// TrustedProxies may state the addresses of their clients.
	TrustedProxies realip.Proxies
	// MaxConnections and ConnectionsPerAddress are connlimit.Config's Max and PerAddress.
	MaxConnections, ConnectionsPerAddress int
	// AdvertiseClients, if any, are load balancers. Clients get their addresses instead of those of nodes.
	AdvertiseClients []string
	// ClusterName is the configured name of the cluster.
	ClusterName string
	// MetricsNetworks may read /metrics, besides this machine. If empty, private networks may.
	MetricsNetworks []netip.Prefix

	// API serves every path that has no other handler: api.New.
	API http.Handler
	// MCP serves the Model Context Protocol.
	MCP http.Handler
	// Console serves the admin console under /console/.
	Console http.Handler
	// Files serves attachments under files.Path.
	Files http.Handler
	// Avatars serves uploaded avatars under profile.AvatarPath.
	Avatars http.Handler
	// Functions serves requests to functions under inbound.Pattern.
	Functions http.Handler
	// SignIn serves devices under signin.Pattern.
	SignIn http.Handler
	// RenewPush serves service workers under push.RenewPattern.
	RenewPush http.HandlerFunc
	// Unsubscribe serves the links in mails under missed.UnsubscribePath.
	Unsubscribe http.HandlerFunc
	// Incoming serves incoming webhooks under incoming.Pattern.
	Incoming http.Handler
	// WriteError writes a *wire.Error as an HTTP response: files.Files.Refuse.
	WriteError func(http.ResponseWriter, error)

	// Stats is status.Reporter.Stats.
	Stats func() status.Stats
	// Waiting is catchup.Tracker.Waiting.
	Waiting func(context.Context) string
	// Metrics is the result of status.Reporter.MetricsHandler.
	Metrics http.Handler
	// ServeLog is status.Logs.ServeHTTP.
	ServeLog http.HandlerFunc
	// ServeLogin serves a step of the single sign-on of an app's chat page.
	ServeLogin func(w http.ResponseWriter, r *http.Request, app, step string)
	// ServeDebug is status.Reporter.ServeDebug.
	ServeDebug http.HandlerFunc

	// ServeClock shows and confirms the node's time.
	ServeClock http.HandlerFunc
	// ServeRegion is pki.Manager.ServeRegion.
	ServeRegion http.HandlerFunc
	// RootCertificate is pki.Manager.Root.
	RootCertificate func() *x509.Certificate
	// WebCertificate is webcert.Service.Certificate.
	WebCertificate func(serverName string) *tls.Certificate
	// ACMEChallenge is webcert.Service.Challenge.
	ACMEChallenge func(*tls.ClientHelloInfo) *tls.Config
	// CertificateHashes is identity.ShortLived.Hashes.
	CertificateHashes func() ([][]byte, error)

	// ClientAddr is webcert.Service.ClientAddr.
	ClientAddr func() string
	// Alternates is drain.Drainer.Alternates.
	Alternates func() []string
	Nearest    Nearest
}

// Nearest is what the server needs of nearest.Service.
type Nearest interface {
	Addrs(app string, client netip.Addr, nodes []string) []string
	Regions(app string, client netip.Addr) []nearest.Region
	Healthy() bool
}

// Server serves a node's HTTP routes.
type Server struct {
	cfg            Config
	routes         http.Handler // set by Open
	limiter        *connlimit.Limiter
	untrustedProxy sync.Once     // the warning about one
	lateHandshakes atomic.Uint64 // those that edge.Handshake refused
}

// New returns a server that is not running.
func New(cfg Config) *Server {
	return &Server{cfg: cfg, limiter: connlimit.New(connlimit.Config{
		Max: cfg.MaxConnections, PerAddress: cfg.ConnectionsPerAddress, Proxies: cfg.TrustedProxies, IsNode: cfg.Mesh.IsMemberHost, Log: cfg.Log,
	})}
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
	pageOrigin := func(origin string) bool { return knownOrigin(origin) || s.isChatOrigin(origin) }
	events := allowOrigins(pageOrigin, door.ServerSentEvents(ctx))
	mux.Handle("GET "+eventsPath, events)
	mux.Handle("POST "+eventsPath, events)
	mux.Handle("GET "+bootstrapPath, allowOrigins(pageOrigin, http.HandlerFunc(s.serveBootstrap)))
	mux.Handle("OPTIONS "+bootstrapPath, allowOrigins(pageOrigin, http.HandlerFunc(servePreflight)))
	mux.HandleFunc("GET "+nearest.ProbePath, s.serveProbe)
	mux.Handle(mcpPath, refuseOtherOrigins(knownOrigin, s.cfg.MCP))
	mux.Handle(consolePath, s.cfg.Console)
	mux.Handle(files.Path, s.cfg.Files)
	mux.Handle("GET "+profile.AvatarPath, s.cfg.Avatars)
	mux.Handle("GET "+web.ChatPath+"{app}/{file...}", s.chatPage())
	mux.Handle(signin.Pattern, allowAnyOrigin(s.cfg.SignIn))
	mux.Handle(push.RenewPattern, allowAnyOrigin(s.cfg.RenewPush))
	mux.Handle("GET "+missed.UnsubscribePath, s.cfg.Unsubscribe)
	mux.Handle("POST "+missed.UnsubscribePath, s.cfg.Unsubscribe)
	mux.Handle(incoming.Pattern, s.cfg.Incoming)
	mux.HandleFunc("GET /{$}", s.serveBareAddress)
	mux.Handle(inbound.Pattern, s.cfg.Functions)
	mux.Handle("/", s.cfg.API)
	s.routes = withSecurityHeaders(s.resolveClient(mux))
	return nil
}

// ServeHTTP serves the routes of the TCP port. It is also the handler for HTTP/3.
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	s.routes.ServeHTTP(w, r)
}

// Run serves the listeners until ctx ends, closes them, and waits for the sessions over
// TCP to end. A failed listener is logged and does not stop the node.
func (s *Server) Run(ctx context.Context) error {
	var servers sync.WaitGroup
	if s.cfg.Listener != nil {
		servers.Go(func() { s.serveTCP(ctx) })
	}
	if s.cfg.PlainListener != nil {
		servers.Go(func() { s.servePlain(ctx) })
	}
	if s.cfg.AdminListener != nil {
		servers.Go(func() { s.serveAdmin(ctx) })
	}
	<-ctx.Done()
	servers.Wait()
	s.cfg.Door.Wait()
	return nil
}

// serveHealth reports the node's state, with status 200 if it accepts clients and 503 if not.
// With the parameter caught_up, which older releases ignore, the node must also have caught up.
func (s *Server) serveHealth(w http.ResponseWriter, r *http.Request) {
	waiting := ""
	if r.URL.Query().Has("caught_up") {
		waiting = s.cfg.Waiting(r.Context())
	}
	stats, code := s.cfg.Stats(), http.StatusOK
	if !stats.Ready || waiting != "" {
		code = http.StatusServiceUnavailable
	}
	c := s.cfg.Cluster
	writeJSON(w, code, struct {
		Node    string `json:"node"`
		Region  string `json:"region"`
		Version string `json:"version"`
		status.Stats
		Waiting string `json:"waiting,omitempty"`
	}{c.Node, c.Region, c.Version, stats, waiting})
}

func writeJSON(w http.ResponseWriter, code int, body any) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(code)
	_ = json.NewEncoder(w).Encode(body)
}

// Package console is the server side of the admin console. It exchanges one-time links and logins for
// session cookies, and passes the page's calls to the API with the rights of their session.
//
// A cookie is signed, and every node accepts it. It names a person and a role, which limits
// the methods that the session may call. Calls that change something are audited.
package console

import (
	"encoding/json"
	"errors"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/starling-im/starling/api"
	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/feature/sso"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/wire"
)

// Path is where every node serves the console.
const Path = "/console/"

const (
	// pageHeader must be on every request but those for the page's files. A page of another origin
	// cannot send it without a CORS preflight, which the console never allows.
	pageHeader = "Starling-Console"
	// appHeader names the app in which a call acts, percent-encoded. Only operators may omit it.
	appHeader = "Starling-App"
)

// Config configures a Console.
type Config struct {
	Cluster  *cluster.Cluster
	Registry *query.Registry
	SSO      *sso.Service
	// Secret is shared by all nodes, so each accepts the sessions of the others.
	Secret []byte
	// Disabled turns the console off on this node. Networks, if any, are the only ones that may use it.
	Disabled bool
	Networks []netip.Prefix
	// IdleTimeout ends an unused session.
	IdleTimeout time.Duration
	// Page serves the static files.
	Page http.Handler
	// Caller returns an API caller with a verified identity, whose calls end once check fails.
	Caller func(id edge.Identity, check func() error) api.Caller
	// Revoked returns when the sessions of a user of an app were last revoked, or the zero time.
	Revoked func(app, user string) time.Time
	// Record adds an action to an app's audit log.
	Record func(app string, e admin.AuditEntry)
}

// Console serves the requests below Path.
type Console struct {
	cfg    Config
	links  links
	routes *http.ServeMux
	api    http.Handler
}

// New returns a Console and registers its operations. They also work on a node that has the console
// turned off, since other nodes may serve it.
func New(cfg Config) *Console {
	c := &Console{cfg: cfg, routes: http.NewServeMux()}
	c.api = api.New(c.callerOf)
	query.Handle(cfg.Registry, admin.ConsoleLink, c.createLink)
	query.Handle(cfg.Registry, admin.ConsoleRevoke, c.revokeName)
	query.Handle(cfg.Registry, peerop.RedeemConsoleLink, c.redeemLocal)
	c.routes.Handle("GET "+Path, http.StripPrefix(strings.TrimSuffix(Path, "/"), cfg.Page))
	c.routes.HandleFunc("GET "+Path+"sso/{step}", c.serveLogin)
	c.routes.Handle("POST "+Path+"session", fromPage(c.signIn))
	c.routes.Handle("GET "+Path+"session", fromPage(c.showSession))
	c.routes.Handle("DELETE "+Path+"session", fromPage(c.signOut))
	c.routes.Handle("POST "+Path+"api/{service}/{method}", fromPage(c.call))
	return c
}

// ServeHTTP implements http.Handler. r.RemoteAddr must be the client's address, not a proxy's.
func (c *Console) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	remote, _ := netip.ParseAddrPort(r.RemoteAddr)
	ip := remote.Addr().Unmap().WithZone("")
	switch {
	case c.cfg.Disabled:
		http.Error(w, "the console is turned off on this node: see no_console in its configuration", http.StatusNotFound)
	case len(c.cfg.Networks) > 0 && !slices.ContainsFunc(c.cfg.Networks, func(p netip.Prefix) bool { return p.Contains(ip) }):
		http.Error(w, ip.String()+" may not use the console: see console_networks in the node's configuration", http.StatusForbidden)
	default:
		c.routes.ServeHTTP(w, r)
	}
}

// fromPage refuses requests that another origin could have made, and writes the error of serve.
func fromPage(serve func(http.ResponseWriter, *http.Request) error) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Cache-Control", "no-store")
		var err error = wire.Errorf(wire.CodeForbidden, "missing header %s: programs should call the API with a token", pageHeader)
		if r.Header.Get(pageHeader) != "" {
			err = serve(w, r)
		}
		if err != nil {
			writeError(w, err)
		}
	})
}

// writeError writes an error as the API does.
func writeError(w http.ResponseWriter, err error) {
	code, status := "unavailable", http.StatusServiceUnavailable
	e := wire.AsError(err)
	switch e.Code {
	case wire.CodeUnauthenticated:
		code, status = "unauthenticated", http.StatusUnauthorized
	case wire.CodeForbidden:
		code, status = "permission_denied", http.StatusForbidden
	case wire.CodeNotFound:
		code, status = "not_found", http.StatusNotFound
	case wire.CodeBadRequest:
		code, status = "invalid_argument", http.StatusBadRequest
	case wire.CodeConflict:
		code, status = "aborted", http.StatusConflict
	case wire.CodeTooLarge:
		code, status = "resource_exhausted", http.StatusTooManyRequests
	}
	writeJSON(w, status, map[string]string{"code": code, "message": e.Message})
}

func writeJSON(w http.ResponseWriter, status int, body any) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(body) // the client has gone
}

// readError converts the error of reading a request's body.
func readError(err error) error {
	if tooLarge, ok := errors.AsType[*http.MaxBytesError](err); ok {
		return wire.Errorf(wire.CodeTooLarge, "the request is larger than %d bytes", tooLarge.Limit)
	}
	return wire.Errorf(wire.CodeBadRequest, "cannot read the request: %v", err)
}

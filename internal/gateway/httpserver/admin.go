package httpserver

import (
	"context"
	"encoding/pem"
	"errors"
	"net/http"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/identity"
	"github.com/starling-im/starling/internal/gateway/adminsocket"
)

// serveAdmin serves the admin socket until ctx ends. Every route except /healthz is
// authorized and audited.
func (s *Server) serveAdmin(ctx context.Context) {
	audited := s.cfg.Registry.AdminHandler
	mux := http.NewServeMux()
	mux.HandleFunc("GET /v1/local", audited("local", s.serveLocal))
	mux.HandleFunc("GET /v1/log", audited("log", s.cfg.ServeLog))
	mux.HandleFunc("GET /v1/debug/{part}", audited("debug", s.cfg.ServeDebug))
	mux.HandleFunc("PUT /v1/region", audited("region", s.cfg.ServeRegion))
	clock := audited("clock", s.cfg.ServeClock)
	mux.HandleFunc("GET /v1/clock", clock)
	mux.HandleFunc("PUT /v1/clock", clock)
	mux.HandleFunc("GET /healthz", s.serveHealth)
	server := &http.Server{Handler: mux, MaxHeaderBytes: maxHeaderBytes, ReadTimeout: readTimeout, IdleTimeout: idleTimeout}
	stop := context.AfterFunc(ctx, func() { _ = server.Close() })
	defer stop()
	if err := server.Serve(s.cfg.AdminListener); !errors.Is(err, http.ErrServerClosed) && ctx.Err() == nil {
		s.cfg.Log.Error("the admin socket failed", "err", err)
	}
}

func (s *Server) serveLocal(w http.ResponseWriter, _ *http.Request) {
	c := s.cfg.Cluster
	state := c.State()
	if state.Version() == 0 {
		http.Error(w, "the node has not loaded the directory yet", http.StatusServiceUnavailable)
		return
	}
	local := adminsocket.Local{
		Cluster: s.cfg.ClusterName, Node: c.Node, ServerName: identity.ServerName(s.cfg.ClusterName),
		CA:   string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: s.cfg.RootCertificate().Raw})),
		Apps: state.Apps(), ClientAddr: s.cfg.ClientAddr(),
	}
	if s.cfg.Listener != nil {
		local.Listen = s.cfg.Listener.Addr().String()
	}
	for _, n := range state.Nodes() {
		if n.Region != c.Region && (c.AtSite() || state.IsSite(n.Region)) { // it would refuse this operator key
			continue
		}
		if m, ok := c.View().Member(n.ID); ok && m.Addr != "" {
			n.Addr = m.Addr
		}
		local.Nodes = append(local.Nodes, directory.Node{ID: n.ID, Region: n.Region, Addr: n.Addr})
	}
	writeJSON(w, http.StatusOK, local)
}

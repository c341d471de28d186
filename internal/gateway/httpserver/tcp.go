package httpserver

import (
	"context"
	"crypto/tls"
	"log/slog"
	"net/http"
	"slices"

	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/internal/connlimit"
	"github.com/starling-im/starling/mesh"
)

// tls12Suites are the TLS 1.2 cipher suites with forward secrecy and authenticated encryption.
var tls12Suites = []uint16{
	tls.TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256, tls.TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256,
	tls.TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384, tls.TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384,
	tls.TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256, tls.TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256,
}

// newHTTPServer returns a server for a listener of s.limiter.
func (s *Server) newHTTPServer() *http.Server {
	server := &http.Server{
		Handler: s.limitConnections(s.routes), ConnContext: withConn, MaxHeaderBytes: maxHeaderBytes, Protocols: new(http.Protocols),
		ReadHeaderTimeout: readTimeout, ReadTimeout: readTimeout, WriteTimeout: writeTimeout, IdleTimeout: idleTimeout,
		ErrorLog: slog.NewLogLogger(s.cfg.Log.Handler(), slog.LevelDebug), // peers that do not speak TLS
	}
	server.Protocols.SetHTTP1(true)
	return server
}

// servePlain serves HTTP/1.1 and, for gRPC, HTTP/2 without TLS.
func (s *Server) servePlain(ctx context.Context) {
	server := s.newHTTPServer()
	server.Protocols.SetUnencryptedHTTP2(true)
	stop := context.AfterFunc(ctx, func() { _ = server.Close() })
	defer stop()
	if err := server.Serve(edge.EagerListener(s.limiter.Listener(s.cfg.PlainListener))); err != nil && ctx.Err() == nil {
		s.cfg.Log.Error("the plain HTTP port failed", "err", err)
	}
}

// serveTCP serves the TCP port, which clients share with other nodes.
func (s *Server) serveTCP(ctx context.Context) {
	m := s.cfg.Mesh
	server := s.newHTTPServer()
	server.Protocols.SetHTTP2(true)
	// ServeTLS would add NextProtos only to its own copy of this configuration.
	// The derived configurations need them too.
	server.TLSConfig = &tls.Config{GetCertificate: m.Certificate, MinVersion: tls.VersionTLS13, NextProtos: []string{"h2", "http/1.1"}, DynamicRecordSizingDisabled: true}
	// A TLS 1.2 ticket holds the session's secret. With tickets, a leak of the cluster's
	// secret would expose recorded sessions.
	tls12 := server.TLSConfig.Clone()
	tls12.MinVersion, tls12.CipherSuites, tls12.SessionTicketsDisabled = tls.VersionTLS12, tls12Suites, true
	resumption := m.ResumeTLS(server.TLSConfig)
	server.TLSConfig.GetConfigForClient = func(hello *tls.ClientHelloInfo) (*tls.Config, error) { return s.tlsConfigFor(hello, resumption, tls12) }
	server.TLSNextProto = make(map[string]func(*http.Server, *tls.Conn, http.Handler))
	for _, protocol := range mesh.TCPProtocols {
		server.TLSNextProto[protocol] = func(_ *http.Server, c *tls.Conn, _ http.Handler) { s.serveNode(c) }
	}
	stop := context.AfterFunc(ctx, func() { _ = server.Close() })
	defer stop()
	if err := server.ServeTLS(edge.EagerListener(s.tcpListener()), "", ""); err != nil && ctx.Err() == nil {
		s.cfg.Log.Error("the HTTP port failed", "err", err)
	}
}

// serveNode serves a connection of one of mesh.TCPProtocols.
func (s *Server) serveNode(c *tls.Conn) {
	conn := connlimit.Find(c)
	if len(c.ConnectionState().PeerCertificates) > 0 { // only links ask for one, and they verify it
		conn.AuthenticateNode()
	}
	defer conn.End()
	if conn.Begin(false) == nil {
		s.cfg.Mesh.ServeTCP(c)
	}
}

// tlsConfigFor selects the TLS configuration of a connection to the TCP port; nil is
// the default one. Clients that return during a reconnect storm get resumption.
func (s *Server) tlsConfigFor(hello *tls.ClientHelloInfo, resumption, tls12 *tls.Config) (*tls.Config, error) {
	if config := s.cfg.ACMEChallenge(hello); config != nil {
		return config, nil
	}
	config, err := s.cfg.Mesh.TCPConfig(hello)
	if config != nil || err != nil { // nodes, including joining ones, do not queue behind clients
		return config, err
	}
	storm := false
	if !connlimit.Find(hello.Conn).HasPriority() { // nor do health probes
		if storm, err = edge.Handshake(hello.Conn); err != nil {
			s.lateHandshakes.Add(1)
		}
	}
	switch {
	case !slices.Contains(hello.SupportedVersions, tls.VersionTLS13):
		config = tls12
	case storm && mesh.Resumes(hello):
		config = resumption
	}
	return config, err
}

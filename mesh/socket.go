package mesh

import (
	"cmp"
	"context"
	"crypto/hkdf"
	"crypto/sha256"
	"crypto/tls"
	"fmt"
	"net"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/quic-go/quic-go"

	"github.com/starling-im/starling/identity"
)

// The application protocols (ALPN) on the socket.
const (
	ALPNClient = "im/1"   // clients
	ALPNWeb    = "h3"     // HTTP/3, and clients over WebTransport
	ALPNLink   = "mesh/1" // the one link of a pair of nodes
	// alpnJoin is a short connection to an address whose node is not known yet;
	// it carries gossip only, and so cannot be mistaken for a link.
	alpnJoin = "join/1"
	// alpnOutbound is a link dialed by an outbound-only node.
	alpnOutbound = "mesh-outbound/1"
	// alpnUplink is a leaf's connection to its hub, and alpnProxy the hub's to another node for it.
	alpnUplink, alpnProxy = "uplink/1", "site-proxy/1"
	// alpnScreen is the connection of one StreamScreen.
	alpnScreen = "screen/1"
	// alpnEnroll is one enrollment request from a peer without a certificate. The node's chain
	// includes the root, which the peer checks against its pin.
	alpnEnroll = "enroll/1"
)

// nodeALPNs are the protocols that require a node's certificate, in order of preference.
var nodeALPNs = []string{alpnUplink, alpnProxy, ALPNLink, alpnOutbound, alpnJoin, alpnScreen}

// linkALPN is the protocol of the links that this node dials.
func (m *Mesh) linkALPN() string {
	if m.cfg.Outbound {
		return alpnOutbound
	}
	return ALPNLink
}

// offersNodeALPN reports whether hello requests a node-to-node protocol.
func offersNodeALPN(hello *tls.ClientHelloInfo) bool {
	return slices.ContainsFunc(hello.SupportedProtos, func(p string) bool {
		return slices.Contains(nodeALPNs, p)
	})
}

// derive derives a key for one purpose from the cluster secret. All nodes get the same key, so that
// a client can resume at another node.
func derive(secret []byte, purpose string) [32]byte {
	key, err := hkdf.Key(sha256.New, secret, nil, "starling "+purpose, 32)
	if err != nil {
		panic(err) // only for a length that SHA-256 cannot give
	}
	return [32]byte(key)
}

// resetKey returns the stateless reset key, with which a restarted node immediately resets its
// predecessor's connections. Each address has its own key. Otherwise an attacker could end a
// connection by replaying a packet to another node (RFC 9000, section 21.11).
func (c Config) resetKey() *quic.StatelessResetKey {
	key := quic.StatelessResetKey(derive(c.Secret, "stateless reset of "+c.Advertise))
	return &key
}

// newTransport puts QUIC on the socket.
func (m *Mesh) newTransport() *quic.Transport {
	// Disable quic-go's own warning about small socket buffers, which has no other switch.
	// hintBuffers logs it through slog.
	os.Setenv("QUIC_GO_DISABLE_RECEIVE_BUFFER_WARNING", "true")
	token := quic.TokenGeneratorKey(derive(m.cfg.Secret, "address token"))
	return &quic.Transport{
		Conn:                  m.forwarder.socket(),
		ConnectionIDGenerator: m.forwarder,
		StatelessResetKey:     m.cfg.resetKey(),
		TokenGeneratorKey:     &token,
		VerifySourceAddress:   m.handshakes.needsRetry,
		ConnContext:           m.beginHandshake,
	}
}

// listenTLS selects client authentication by ALPN. Nodes must present a certificate under the
// cluster's root; clients need none.
func (m *Mesh) listenTLS() *tls.Config {
	clients := m.anonymousTLS(ALPNClient)
	clients.GetCertificate = m.Certificate
	clients.NextProtos = append(clients.NextProtos, ALPNWeb)
	m.tickets.use(clients)
	enroll, probe, hashed := m.enrollTLS(), m.anonymousTLS(alpnProbe), m.hashedTLS()
	nodes := m.nodesTLS(nodeALPNs...)
	return &tls.Config{
		MinVersion: tls.VersionTLS13,
		GetConfigForClient: func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
			switch {
			case slices.Contains(hello.SupportedProtos, alpnEnroll) && m.cfg.Enroll != nil:
				return enroll, nil
			case slices.Contains(hello.SupportedProtos, alpnProbe):
				return probe, nil
			case m.needsHashedCert(hello):
				return hashed, nil
			case !offersNodeALPN(hello):
				return clients, nil
			}
			m.recordProcess(hello)
			return nodes, nil
		},
	}
}

// Certificate implements tls.Config.GetCertificate for client connections over QUIC and TCP. It
// returns Config.Web's certificate for the requested name, or else the node's own.
func (m *Mesh) Certificate(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
	return cmp.Or(m.web(hello.ServerName), m.cert.Load()), nil
}

// web returns the certificate for a server name, or nil if the node's own applies.
func (m *Mesh) web(name string) *tls.Certificate {
	if m.cfg.Web == nil || strings.EqualFold(name, identity.ServerName(m.cfg.Cluster)) {
		return nil
	}
	return m.cfg.Web(name)
}

// needsHashedCert reports whether hello comes from a browser for which there is no publicly trusted
// certificate. Such a browser can connect only by pinning the certificate of Config.Hashed.
func (m *Mesh) needsHashedCert(hello *tls.ClientHelloInfo) bool {
	return m.cfg.Hashed != nil && slices.Contains(hello.SupportedProtos, ALPNWeb) &&
		!strings.EqualFold(hello.ServerName, identity.ServerName(m.cfg.Cluster)) && m.web(hello.ServerName) == nil
}

// hashedTLS serves the certificate that browsers pin by hash. Resumption is disabled, because an
// earlier session may have used another certificate.
func (m *Mesh) hashedTLS() *tls.Config {
	return &tls.Config{
		MinVersion: tls.VersionTLS13, NextProtos: []string{ALPNWeb}, SessionTicketsDisabled: true,
		GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return m.cfg.Hashed() },
	}
}

// anonymousTLS returns a configuration that requires no client certificate.
func (m *Mesh) anonymousTLS(protocol string) *tls.Config {
	return &tls.Config{
		MinVersion: tls.VersionTLS13, NextProtos: []string{protocol}, Time: m.cfg.Now,
		GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return m.cert.Load(), nil },
	}
}

// enrollTLS serves the chain with its root, so that the peer can check its pin.
func (m *Mesh) enrollTLS() *tls.Config {
	return &tls.Config{
		MinVersion: tls.VersionTLS13, NextProtos: []string{alpnEnroll}, SessionTicketsDisabled: true,
		GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return m.withRoot(), nil },
	}
}

// nodesTLS returns a configuration that requires a node certificate of the cluster.
func (m *Mesh) nodesTLS(protocols ...string) *tls.Config {
	return &tls.Config{
		MinVersion:             tls.VersionTLS13,
		Time:                   m.cfg.Now,
		NextProtos:             protocols,
		GetCertificate:         func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return m.cert.Load(), nil },
		ClientAuth:             tls.RequireAndVerifyClientCert,
		ClientCAs:              m.cfg.Credentials.Roots,
		SessionTicketsDisabled: true, // every link authenticates in full
		VerifyConnection:       func(s tls.ConnectionState) error { return m.verify(s, "") },
	}
}

// dialTLS is for a connection to a node, or to any if node is empty.
func (m *Mesh) dialTLS(alpn, node string) *tls.Config {
	return &tls.Config{
		MinVersion:             tls.VersionTLS13,
		Time:                   m.cfg.Now,
		NextProtos:             []string{alpn},
		GetClientCertificate:   func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return m.cert.Load(), nil },
		RootCAs:                m.cfg.Credentials.Roots,
		ServerName:             identity.ServerName(m.cfg.Cluster),
		SessionTicketsDisabled: true,
		VerifyConnection:       func(s tls.ConnectionState) error { return m.verify(s, node) },
	}
}

// verify checks the identity in a peer's certificate, after crypto/tls has verified the chain.
func (m *Mesh) verify(s tls.ConnectionState, expected string) error {
	if len(s.VerifiedChains) == 0 {
		return ErrNoCertificate
	}
	name, err := identity.OfChain(s.VerifiedChains[0], m.cfg.Cluster)
	switch {
	case err != nil:
		return err
	case name.Node == m.cfg.Node:
		return fmt.Errorf("%w: %s", ErrSameNode, name.Node)
	case expected != "" && name.Node != expected:
		return fmt.Errorf("%w: %s instead of %s", ErrOtherNode, name.Node, expected)
	}
	return m.admitted.Load().check(name, s.PeerCertificates[0].PublicKey)
}

// isAnonymousRequest reports whether conn is an enrollment or a probe. Such a connection counts as
// a handshake until it closes, because no other limit applies to it.
func isAnonymousRequest(conn *quic.Conn) bool {
	protocol := conn.ConnectionState().TLS.NegotiatedProtocol
	return protocol == alpnEnroll || protocol == alpnProbe
}

// accept serves each incoming connection in its own goroutine.
func (m *Mesh) accept(ctx context.Context, listener *quic.Listener) {
	for {
		conn, err := listener.Accept(ctx)
		if err != nil {
			return
		}
		if a, ok := conn.Context().Value(attemptKey{}).(*attempt); ok && !isAnonymousRequest(conn) {
			m.endHandshake(a, nil)
		}
		m.wg.Go(func() { m.serve(ctx, conn) })
	}
}

// reportRejection counts a rejected peer and calls Config.Refused. It logs at most once a second.
func (m *Mesh) reportRejection(remote net.Addr, err error) {
	if m.cfg.Refused != nil {
		m.cfg.Refused(remote, err)
	}
	m.meter.peers.Add(1)
	m.mu.Lock()
	m.refusals++
	count, now := m.refusals, time.Now()
	quiet := now.Sub(m.refusalLogged) < time.Second
	if !quiet {
		m.refusals, m.refusalLogged = 0, now
	}
	m.mu.Unlock()
	if !quiet {
		m.log.Warn("audit: refused a peer", "remote", remote.String(), "reason", err, "since_last_line", count)
	}
}

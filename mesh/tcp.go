package mesh

import (
	"crypto/tls"
	"crypto/x509"
	"net"
	"slices"
	"time"
)

// TCPProtocols lists the ALPN protocols that the mesh serves on the TCP port: tunnels, enrollment
// and probes. Pass connections that negotiate one of them to [Mesh.ServeTCP].
var TCPProtocols = []string{alpnCarrier, alpnEnroll, alpnProbe}

// TCPConfig implements tls.Config.GetConfigForClient for the TCP port. It returns nil if the client
// offers none of TCPProtocols.
func (m *Mesh) TCPConfig(hello *tls.ClientHelloInfo) (*tls.Config, error) {
	switch {
	case slices.Contains(hello.SupportedProtos, alpnCarrier):
		return m.carrierTLS(hello.Conn.RemoteAddr()), nil
	case slices.Contains(hello.SupportedProtos, alpnEnroll) && m.cfg.Enroll != nil:
		return m.enrollTLS(), nil
	case slices.Contains(hello.SupportedProtos, alpnProbe):
		return m.anonymousTLS(alpnProbe), nil
	}
	return nil, nil
}

// carrierTLS is nodesTLS for one TCP connection. It reports rejections itself, because the mesh
// does not otherwise see failed TCP handshakes.
func (m *Mesh) carrierTLS(remote net.Addr) *tls.Config {
	config := m.nodesTLS(alpnCarrier)
	config.ClientAuth = tls.RequestClientCert // verified below
	config.VerifyConnection = func(s tls.ConnectionState) error {
		err := m.verifyChain(s, "", m.cfg.Now())
		if err != nil {
			m.reportRejection(remote, err)
		}
		return err
	}
	return config
}

// verifyChain verifies the chain as RequireAndVerifyClientCert would, then calls verify.
func (m *Mesh) verifyChain(s tls.ConnectionState, expected string, now time.Time) error {
	if len(s.PeerCertificates) == 0 {
		return ErrNoCertificate
	}
	intermediates := x509.NewCertPool()
	for _, c := range s.PeerCertificates[1:] {
		intermediates.AddCert(c)
	}
	var err error
	s.VerifiedChains, err = s.PeerCertificates[0].Verify(x509.VerifyOptions{
		Roots: m.cfg.Credentials.Roots, Intermediates: intermediates, CurrentTime: now,
		KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth},
	})
	if err != nil {
		return wrapRejection(err)
	}
	return m.verify(s, expected)
}

// ServeTCP serves a connection of one of TCPProtocols until it ends, and closes it.
func (m *Mesh) ServeTCP(conn *tls.Conn) {
	switch conn.ConnectionState().NegotiatedProtocol {
	case alpnEnroll:
		m.serveEnrollTCP(conn)
	case alpnProbe:
		m.serveProbeTCP(conn)
	default:
		m.serveCarrier(conn)
	}
}

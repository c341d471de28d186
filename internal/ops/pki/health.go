package pki

import (
	"crypto/x509"
	"maps"
	"slices"

	"github.com/starling-im/starling/internal/peerop"
)

// Certificates describes the node's certificate, the authority above it that expires first,
// and the web certificate if there is one.
func (m *Manager) Certificates() []peerop.CertificateHealth {
	describe := func(kind string, c *x509.Certificate) peerop.CertificateHealth {
		return peerop.CertificateHealth{Kind: kind, NotBefore: c.NotBefore, NotAfter: c.NotAfter}
	}
	credentials := m.Credentials()
	authority := credentials.Root
	for _, der := range credentials.Cert.Certificate[1:] {
		if c, err := x509.ParseCertificate(der); err == nil && c.NotAfter.Before(authority.NotAfter) {
			authority = c
		}
	}
	all := []peerop.CertificateHealth{describe("node", credentials.Cert.Leaf), describe("authority", authority)}
	if web, ok := m.cfg.Web(); ok {
		all = append(all, web)
	}
	return all
}

// Signs returns the regions whose certificates this node signs.
func (m *Manager) Signs() []string { return slices.Sorted(maps.Keys(m.authorities.all())) }

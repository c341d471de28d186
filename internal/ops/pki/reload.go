package pki

import (
	"bytes"
	"crypto/x509"
	"errors"
	"fmt"

	"github.com/starling-im/starling/identity"
	"github.com/starling-im/starling/internal/configerr"
)

// Reload reads the node certificate and the signers' keys again. Each of them
// stays as it is if its files are invalid.
func (m *Manager) Reload() error {
	if err := errors.Join(m.reloadCredentials(), m.authorities.load()); err != nil {
		return &configerr.Error{Field: "tls", Problem: err.Error()}
	}
	return nil
}

func (m *Manager) reloadCredentials() error {
	m.installing.Lock()
	defer m.installing.Unlock()
	current := m.Credentials()
	next, err := readCredentials(m.cfg.CAFile, m.cfg.CertFile, m.cfg.KeyFile)
	switch {
	case err != nil:
		return err
	case !next.Root.Equal(current.Root):
		return errors.New("a new root certificate requires a restart")
	}
	self, _ := m.cluster.State().Node(m.cluster.Node)
	if self.Key != "" && !bytes.Equal(next.Cert.Leaf.RawSubjectPublicKeyInfo, current.Cert.Leaf.RawSubjectPublicKeyInfo) {
		return errors.New("the node's key cannot change, because the cluster has registered it")
	}
	if err := m.verifyChain(next); err != nil {
		return fmt.Errorf("other nodes would refuse the certificate: %w", err)
	}
	if err := m.cfg.Mesh().Renew(next.Cert); err != nil {
		return err
	}
	m.credentials.Store(&next)
	return nil
}

func (m *Manager) verifyChain(c identity.Credentials) error {
	options := x509.VerifyOptions{Roots: c.Roots, Intermediates: x509.NewCertPool(), CurrentTime: m.cluster.Now(), DNSName: identity.ServerName(m.cfg.ClusterName)}
	for _, der := range c.Cert.Certificate[1:] {
		cert, err := x509.ParseCertificate(der)
		if err != nil {
			return err
		}
		options.Intermediates.AddCert(cert)
	}
	chains, err := c.Cert.Leaf.Verify(options)
	if err == nil {
		_, err = identity.OfChain(chains[0], m.cfg.ClusterName)
	}
	return err
}

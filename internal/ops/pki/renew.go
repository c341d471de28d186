package pki

import (
	"context"
	"crypto"
	"crypto/tls"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/identity"
	"github.com/starling-im/starling/internal/atomicfile"
	"github.com/starling-im/starling/internal/backoff"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/wire"
)

const (
	// renewTimeout bounds one attempt to renew the certificate.
	renewTimeout = 5 * time.Second
	// After a failed attempt, the node waits for a twentieth of the certificate's
	// remaining lifetime, within these bounds.
	minRenewRetryDelay = time.Second
	maxRenewRetryDelay = time.Hour
	// renewWarnInterval limits warnings about failed attempts: a site may be cut off for days.
	renewWarnInterval = 10 * time.Minute
	// clockCheckInterval is the longest sleep before a renewal is due. The clock may be
	// set meanwhile, for example on a machine that boots in 1970.
	clockCheckInterval = time.Minute
)

// renewPeriodically renews the node's certificate until ctx ends. Without a signer, as
// in a cluster with manually issued certificates, it can only warn.
func (m *Manager) renewPeriodically(ctx context.Context) {
	var warned time.Time
	for ctx.Err() == nil {
		now := m.awaitConfirmedTime(ctx)
		if ctx.Err() != nil {
			return
		}
		leaf := m.Credentials().Cert.Leaf
		if due := identity.RenewAt(leaf).Sub(now); due > 0 && validAt(leaf, now) {
			backoff.Sleep(ctx, min(due, clockCheckInterval))
			continue
		}
		err := m.renew(ctx)
		if wire.Code(err) == wire.CodeRevoked {
			m.cfg.Stop(errRevoked)
			return
		}
		if err != nil && ctx.Err() == nil {
			remaining := leaf.NotAfter.Sub(m.cluster.Now())
			if now.Before(leaf.NotBefore) {
				remaining = 0
			}
			if time.Since(warned) >= renewWarnInterval {
				warned = time.Now()
				m.log.Warn("cannot renew the node certificate yet; retrying", "expires", leaf.NotAfter, "err", err)
			}
			backoff.Sleep(ctx, min(max(minRenewRetryDelay, remaining/20), maxRenewRetryDelay))
		}
	}
}

// renew obtains and installs a new certificate for the node's existing key.
func (m *Manager) renew(ctx context.Context) error {
	key, ok := m.Credentials().Cert.PrivateKey.(crypto.Signer)
	if !ok {
		return errors.New("the private key cannot sign")
	}
	csr, err := identity.SigningRequest(key, m.cluster.Node)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, renewTimeout)
	defer cancel()
	chain, err := m.requestCertificate(ctx, csr)
	if err != nil {
		return err
	}
	return m.install(chain, key)
}

func (m *Manager) requestCertificate(ctx context.Context, csr []byte) (chain []byte, err error) {
	if m.authorities.get(m.cluster.Region) != nil {
		return m.sign(m.cluster.Node, csr)
	}
	args := peerop.SignArgs{CSR: base64.StdEncoding.EncodeToString(csr)}
	chain, err = trySigners(m.connectedSigners(), func(signer string) ([]byte, error) {
		return query.Call(ctx, m.cfg.Registry, signer, peerop.Sign, args)
	})
	if err != nil && !validAt(m.Credentials().Cert.Leaf, m.cluster.Now()) {
		return m.reenroll(ctx, csr)
	}
	return chain, err
}

// reenroll obtains a certificate through the enrollment protocol. A node that was cut off
// until its certificate expired cannot open links. It still has the key that the directory
// knows it by, which is enough to get a new certificate without an operator.
func (m *Manager) reenroll(ctx context.Context, csr []byte) (chain []byte, err error) {
	request, err := json.Marshal(admin.Enrollment{V: enrollmentVersion, CSR: csr, Node: m.cluster.Node, Region: m.cluster.Region, Addr: m.cfg.Addr, Renew: true})
	if err != nil {
		return nil, err
	}
	addrs := m.Seeds()
	for _, member := range m.KnownMembers() {
		addrs = append(addrs, member.Addr)
	}
	// There is time for only a few, and the first in the list may be down.
	rand.Shuffle(len(addrs), func(i, j int) { addrs[i], addrs[j] = addrs[j], addrs[i] })
	err = wire.Errorf(wire.CodeUnavailable, "no other node is known")
	for _, addr := range addrs {
		var answer []byte
		if answer, err = m.cfg.Mesh().EnrollAgain(ctx, addr, request); err != nil {
			if ctx.Err() != nil {
				break
			}
			continue
		}
		var response admin.Enrolled
		if err = json.Unmarshal(answer, &response); err != nil {
			continue
		}
		if response.Code == "" {
			return []byte(response.Chain), nil
		}
		err = wire.Errorf(response.Code, "%s", response.Message)
	}
	return nil, err
}

func keyPair(chain []byte, key crypto.Signer) (tls.Certificate, error) {
	keyPEM, err := identity.EncodeKey(key)
	if err != nil {
		return tls.Certificate{}, err
	}
	return tls.X509KeyPair(chain, keyPEM)
}

// install starts to use a new certificate, and saves it.
func (m *Manager) install(chain []byte, key crypto.Signer) error {
	m.installing.Lock()
	defer m.installing.Unlock()
	cert, err := keyPair(chain, key)
	if err != nil {
		return err
	}
	if !validAt(cert.Leaf, m.cluster.Now()) {
		return fmt.Errorf("the new certificate is valid only from %v until %v: check the signer's clock", cert.Leaf.NotBefore, cert.Leaf.NotAfter)
	}
	if err := m.cfg.Mesh().Renew(cert); err != nil {
		return err
	}
	credentials := m.Credentials()
	credentials.Cert = cert
	m.credentials.Store(&credentials)
	m.log.Info("renewed the node certificate", "expires", cert.Leaf.NotAfter)
	return atomicfile.WriteSync(m.cfg.CertFile, chain)
}

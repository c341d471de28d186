package pki

import (
	"context"
	"crypto"
	"crypto/x509"
	"time"

	"github.com/starling-im/starling/identity"
	"github.com/starling-im/starling/internal/backoff"
	"github.com/starling-im/starling/wire"
)

// interimLife is how long an interim certificate outlasts the system clock.
const interimLife = 24 * time.Hour

func validAt(cert *x509.Certificate, now time.Time) bool {
	return !now.Before(cert.NotBefore) && now.Before(cert.NotAfter)
}

// signingTime returns the time for a new certificate, unless it is in doubt.
func (m *Manager) signingTime() (time.Time, error) {
	status := m.cluster.Clock.Status()
	if status.Doubtful() {
		return time.Time{}, wire.Errorf(wire.CodeUnavailable, `node %s signs no certificates until its time is confirmed: see "edge-node clock" on its machine`, m.cluster.Node)
	}
	return status.Time, nil
}

// awaitConfirmedTime returns the time once it is confirmed or ctx ends. If a signer's certificate may
// have expired meanwhile, it serves clients with an interim one, which it never stores.
func (m *Manager) awaitConfirmedTime(ctx context.Context) time.Time {
	var interimEnd time.Time
	for ; ; backoff.Sleep(ctx, minRenewRetryDelay) {
		now, confirmed := m.cluster.Clock.Confirmed()
		if confirmed || ctx.Err() != nil {
			if !interimEnd.IsZero() {
				_ = m.cfg.Mesh().Renew(m.Credentials().Cert) // the mesh has accepted it before
			}
			return now
		}
		if soon := m.cluster.Clock.Latest().Add(time.Minute); soon.After(m.CertificateExpiry()) && soon.After(interimEnd) {
			interimEnd = soon.Add(interimLife)
			if err := m.useInterim(now, interimEnd); err != nil {
				m.log.Warn("cannot renew the node certificate until the time is confirmed", "expires", m.CertificateExpiry(), "err", err)
			}
		}
	}
}

// useInterim gives the mesh a certificate that is valid at both of the node's possible times.
func (m *Manager) useInterim(from, until time.Time) error {
	key, signs := m.Credentials().Cert.PrivateKey.(crypto.Signer)
	authority := m.authorities.get(m.cluster.Region)
	if !signs || authority == nil {
		return m.notSigner(m.cluster.Region)
	}
	request := identity.Request{Node: m.cluster.Node, Region: m.cluster.Region, Hosts: certificateHosts(m.cfg.Addr), Key: key.Public(), Life: until.Sub(from)}
	chain, err := authority.Sign(request, from)
	if err != nil {
		return err
	}
	cert, err := keyPair(chain, key)
	if err != nil {
		return err
	}
	return m.cfg.Mesh().Renew(cert)
}

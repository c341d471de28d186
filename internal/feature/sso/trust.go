package sso

import (
	"crypto/hmac"
	"crypto/sha256"
	"fmt"

	"github.com/starling-im/starling/internal/core/access"
	"github.com/starling-im/starling/internal/core/access/accessend"
)

// A site that is not limited can write its apps' stores, so stored settings may not be an operator's.

// issuerMAC proves that an operator of this cluster has chosen an issuer for an app.
func (s *Service) issuerMAC(app, issuer string) []byte {
	h := hmac.New(sha256.New, s.cfg.Secret)
	fmt.Fprintf(h, "starling sso issuer %q %q", app, issuer)
	return h.Sum(nil)
}

// approvedIssuer returns the issuer if it is exempt from the address rules of hooks, or else "".
func (s *Service) approvedIssuer(app string, d *settings) string {
	if hmac.Equal(d.IssuerMAC, s.issuerMAC(app, d.Issuer)) {
		return d.Issuer
	}
	return ""
}

// validID returns the ID of settings, or "" if the key that stored them has leaked or a site of the app
// was stolen since. They create invitations, and end as one that belongs to no user.
func (s *Service) validID(app string, d *settings) string {
	stamp := access.Stamp{Signers: []string{d.Signer}, Salt: d.Salt}
	if access.Ended(s.cfg.Access.Check(access.Credential{Kind: accessend.Invitations, App: app, Stamp: stamp})) {
		return ""
	}
	return d.ID
}

package sso

import (
	"crypto/hmac"
	"crypto/sha256"
	"fmt"

	"github.com/starling-im/starling/directory"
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
// was stolen since. A restored app may have no salt.
func (s *Service) validID(app string, d *settings) string {
	state := s.cfg.Cluster.State()
	if salt := state.SignInSalt(app); salt != "" && salt != d.Salt || state.Leaked(directory.SystemApp, d.Signer) {
		return ""
	}
	return d.ID
}

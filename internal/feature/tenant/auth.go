package tenant

import (
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/grant"
)

// The methods in this file are the fields of edge.Config with the same names. In
// their results, ready is false until the node has a copy of the directory.

// Key returns the app key with the given ID.
func (s *Service) Key(kid string) (key edge.Key, ok, ready bool) {
	state := s.cfg.Cluster.State()
	k, ok := state.Key(kid)
	return edgeKey(k), ok, state.Version() > 0
}

// KeyOf returns the key of an app, or of one of its limited sites, with the given ID.
func (s *Service) KeyOf(app, kid string) (key edge.Key, ok bool) {
	state := s.cfg.Cluster.State()
	if k, ok := state.KeyOf(app, kid); ok {
		return edgeKey(k), true
	}
	k, site, ok := state.SiteKey(app, kid)
	return edge.Key{ID: k.ID, App: k.App, Secret: k.Secret, Lacks: grant.ActAs, Site: site}, ok
}

func edgeKey(k directory.Key) edge.Key {
	return edge.Key{ID: k.ID, App: k.App, Secret: k.Secret, Lacks: grant.Lacking(k.Scopes), OtherSecrets: k.OtherSecrets}
}

// App returns the properties of an app to which its sessions are bound.
func (s *Service) App(name string) (edge.App, bool) {
	a, ok := s.cfg.Cluster.State().App(name)
	return edge.App{ID: a.ID, Devices: a.Devices, IgnoreIssuerHomes: a.IgnoreProfileClaims}, ok
}

// IssuerByClaims returns the issuer of a token with the given claims.
func (s *Service) IssuerByClaims(iss string, claim func(name string) []string) (issuer edge.Issuer, ok, ready bool) {
	state := s.cfg.Cluster.State()
	found, ok := state.IssuerByClaims(iss, claim)
	issuer = s.cfg.Access.IssuerOf(found.KeySet)
	issuer.App, issuer.AudienceClaim = found.App, found.AudienceClaim
	return issuer, ok, state.Version() > 0
}

// Guests reports whether an app accepts guests.
func (s *Service) Guests(app string) (ok, ready bool) {
	state := s.cfg.Cluster.State()
	a, _ := state.App(app)
	return a.Guests, state.Version() > 0
}

// Takes reports whether an app accepts web pages of an origin.
func (s *Service) Takes(app, origin string) bool {
	a, _ := s.cfg.Cluster.State().App(app)
	return a.Takes(origin)
}

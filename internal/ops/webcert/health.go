package webcert

import (
	"cmp"
	"net"
	"slices"
	"strings"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/peerop"
)

// names returns the names for which this node should have a certificate.
func (s *Service) names(current *selection) (names []string) {
	for _, subject := range current.subjects {
		names = append(names, subject.name)
	}
	if len(names)+len(current.candidates) == 0 { // browsers use certificate hashes, or a proxy
		return nil
	}
	own := s.cfg.PublicAddress
	if s.cfg.Direct && s.sharedAddress() != "" {
		own = cmp.Or(own, s.cfg.Addr)
	}
	for _, name := range []string{hostOf(s.sharedAddress()), hostOf(own)} {
		if name != "" && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names
}

// Expiring describes the certificate in use that expires first, if there is any.
func (s *Service) Expiring() (first peerop.CertificateHealth, ok bool) {
	current := s.selection.Load()
	for _, name := range append(s.names(current), "") {
		if c := current.choose(name); c.cert != nil && (!ok || c.cert.Leaf.NotAfter.Before(first.NotAfter)) {
			first, ok = peerop.CertificateHealth{Kind: c.kind, NotBefore: c.cert.Leaf.NotBefore, NotAfter: c.cert.Leaf.NotAfter}, true
		}
	}
	return first, ok
}

// Health describes what keeps browsers from this node.
func (s *Service) Health() (h peerop.WebHealth) {
	current := s.selection.Load()
	for _, name := range s.names(current) {
		if !covers(current.choose(name).cert, name) {
			h.Uncovered = append(h.Uncovered, name)
		}
	}
	if own := hostOf(cmp.Or(s.cfg.PublicAddress, s.cfg.ClientAddr)); s.isSharedName(own) {
		h.OnlySharedName = own
	}
	return h
}

// isSharedName reports whether a host is the name under which users know the whole cluster.
func (s *Service) isSharedName(host string) bool {
	if host == "localhost" || net.ParseIP(host) != nil { // nodes on one machine differ by their ports
		return false
	}
	isChatDomain := func(app directory.App) bool { return strings.EqualFold(app.TeamDomain, host) }
	return host == hostOf(s.sharedAddress()) || slices.ContainsFunc(s.cfg.Cluster.State().Apps(), isChatDomain)
}

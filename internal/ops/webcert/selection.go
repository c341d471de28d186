package webcert

import (
	"cmp"
	"crypto/tls"
	"net"
	"slices"
	"strings"
	"time"
)

// A selection is what a node serves. It is immutable.
type selection struct {
	shared   shared
	subjects []subject
	// candidates are in the order of preference.
	candidates []candidate
	// outdated is closed when there is a newer selection.
	outdated chan struct{}
}

type candidate struct {
	cert *tls.Certificate
	kind string
}

// The values of peerop.CertificateHealth.Kind.
const kindFiles, kindACME = "web", "acme"

// selectFrom derives a selection from the node's files, the cluster's document and the node's own.
func (c Config) selectFrom(files *tls.Certificate, cluster, local document) *selection {
	s := &selection{shared: cluster.Shared, subjects: c.subjects(cluster.Shared, files), outdated: make(chan struct{})}
	add := func(cert *tls.Certificate, kind string) {
		if cert != nil {
			s.candidates = append(s.candidates, candidate{cert, kind})
		}
	}
	sharedFiles := parsePair(s.shared.Chain, s.shared.Key)
	if c.SharedAddress != "" && files != nil && newer(sharedFiles, files) { // another node has renewed them
		add(sharedFiles, kindFiles)
	}
	add(files, kindFiles)
	for _, subject := range s.subjects {
		cert := cluster.certificate(subject.folder())
		if own := local.certificate(subject.folder()); newer(own, cert) {
			cert = own
		}
		add(cert, kindACME)
	}
	add(sharedFiles, kindFiles)
	return s
}

// subjects returns the names that this node needs from ACME.
func (c Config) subjects(inherited shared, files *tls.Certificate) (all []subject) {
	var source subject
	add := func(names ...string) {
		for _, name := range names {
			if name != "" && !slices.ContainsFunc(all, func(s subject) bool { return s.name == name }) {
				all = append(all, subject{name, source.authority, source.email})
			}
		}
	}
	if inherited.Authority != "" {
		source = subject{authority: inherited.Authority, email: inherited.Email}
		add(hostOf(inherited.Address))
		add(inherited.Names...)
	}
	if len(c.ACMENames) > 0 {
		source = subject{authority: c.ACMEAuthority, email: c.ACMEEmail}
		add(c.ACMENames...)
	}
	if own := hostOf(c.PublicAddress); len(all) > 0 && net.ParseIP(own) == nil && !covers(files, own) {
		add(own)
	}
	return all
}

// choose returns the first valid certificate for a name, or else the node's default one, if it has any.
func (s *selection) choose(name string) (fallback candidate) {
	for _, c := range s.candidates {
		if name != "" && covers(c.cert, name) {
			return c
		}
		if c.kind == kindFiles || time.Now().Before(c.cert.Leaf.NotAfter) {
			fallback = cmp.Or(fallback, c)
		}
	}
	return fallback
}

// covers reports whether c, which may be nil, is for a name and has not expired.
func covers(c *tls.Certificate, name string) bool {
	return c != nil && time.Now().Before(c.Leaf.NotAfter) && c.Leaf.VerifyHostname(name) == nil
}

// newer reports whether a was issued after b. Nil is the oldest.
func newer(a, b *tls.Certificate) bool {
	return a != nil && (b == nil || a.Leaf.NotBefore.After(b.Leaf.NotBefore))
}

func lifetime(c *tls.Certificate) time.Duration { return c.Leaf.NotAfter.Sub(c.Leaf.NotBefore) }

// parsePair returns the certificate in two PEM texts, or nil.
func parsePair(chain, key string) *tls.Certificate {
	c, err := tls.X509KeyPair([]byte(chain), []byte(key))
	if err != nil {
		return nil
	}
	return &c
}

func hostOf(addr string) string {
	host, _, _ := net.SplitHostPort(addr)
	return strings.ToLower(strings.TrimSuffix(host, "."))
}

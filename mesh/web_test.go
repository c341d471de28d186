package mesh

import (
	"crypto/tls"
	"crypto/x509"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/quic-go/quic-go"

	"github.com/starling-im/starling/identity"
	"github.com/starling-im/starling/internal/testkit/simnet"
)

// QUIC clients get the web or node certificate by server name, and can resume sessions with either.
func TestWebCertificate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newSimCluster(t, simnet.Options{})
		web := credentials(t, newAuthority(t, "web"), "box.test")
		cfg := w.config("a", addrA)
		cfg.Clients = greet("a")
		cfg.Web = func(string) *tls.Certificate { return &web.Cert }
		start(t, cfg)
		synctest.Wait()
		tr := &quic.Transport{Conn: w.net.Conn(addrC)}
		t.Cleanup(func() { tr.Close() })
		for name, roots := range map[string]*x509.CertPool{identity.ServerName(cluster): cfg.Credentials.Roots, "box.test": web.Roots} {
			conf := &tls.Config{NextProtos: []string{ALPNClient}, ServerName: name, RootCAs: roots, ClientSessionCache: tls.NewLRUClientSessionCache(4)}
			for _, want := range []bool{false, true} {
				if _, resumed := visit(t, tr, addrA, conf); resumed != want {
					t.Errorf("%s: resumed %v, not %v", name, resumed, want)
				}
			}
		}
	})
}

// lastSession is a cache of a client that offers its last session under any name.
type lastSession struct{ session *tls.ClientSessionState }

func (l *lastSession) Get(string) (*tls.ClientSessionState, bool) { return l.session, l.session != nil }
func (l *lastSession) Put(_ string, s *tls.ClientSessionState)    { l.session = s }

// A ticket is valid only for the certificate of its original session.
func TestTicketsOfTwoCertificates(t *testing.T) {
	own, first, second := credentials(t, newAuthority(t, cluster), "a").Cert, credentials(t, newAuthority(t, "web"), "b").Cert, credentials(t, newAuthority(t, "web"), "b").Cert
	var web atomic.Pointer[tls.Certificate]
	m := &Mesh{cfg: Config{Cluster: cluster, Web: func(string) *tls.Certificate { return web.Load() }}}
	m.cert.Store(&own)
	m.tickets.secret, m.tickets.web = []byte("secret"), m.web
	config := &tls.Config{GetCertificate: m.Certificate}
	m.ResumeTLS(config)
	visitor := &tls.Config{InsecureSkipVerify: true, ClientSessionCache: new(lastSession)}
	for i, c := range []struct {
		name    string
		web     *tls.Certificate
		shown   *tls.Certificate
		resumes bool
	}{
		{"box.test", nil, &own, false},
		{identity.ServerName(cluster), nil, &own, true},
		{identity.ServerName(cluster), &first, &own, true},
		{"box.test", &first, &first, false},
		{"box.test", &first, &first, true},
		{"", &first, &first, true}, // as from a browser that dials an IP address
		{"Test.Starling", &first, &own, false},
		{"box.test", &first, &first, false},
		{"box.test", &second, &second, false},
		{"box.test", nil, &own, false},
	} {
		web.Store(c.web)
		visitor.ServerName = c.name
		s := connect(t, config, visitor)
		if s.DidResume != c.resumes || !s.PeerCertificates[0].Equal(c.shown.Leaf) {
			t.Errorf("visit %d, of %q: resumed %v, shown the certificate of %s", i, c.name, s.DidResume, s.PeerCertificates[0].Subject)
		}
	}
}

package localca

import (
	"crypto/ecdsa"
	"crypto/tls"
	"crypto/x509"
	"net"
	"testing"
	"time"
)

func parse(t *testing.T, p Pair) tls.Certificate {
	t.Helper()
	c, err := tls.X509KeyPair(p.Cert, p.Key)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func TestIssue(t *testing.T) {
	now := time.Now()
	for host, covered := range map[string][]string{
		"chat.example.com": {"chat.example.com", "fra-2.chat.example.com"},
		"localhost":        {"localhost"},
		"10.0.0.5":         {"10.0.0.5"},
		"fd00::5":          {"fd00::5"},
	} {
		authority, web, err := Issue(host, now)
		if err != nil {
			t.Fatal(err)
		}
		root := parse(t, authority)
		roots := x509.NewCertPool()
		roots.AddCert(root.Leaf)
		for _, name := range covered {
			if _, err := parse(t, web).Leaf.Verify(x509.VerifyOptions{Roots: roots, DNSName: name}); err != nil {
				t.Errorf("%s: not valid for %s: %v", host, name, err)
			}
		}

		// The authority's key must be of no use for any other name or address.
		key := root.PrivateKey.(*ecdsa.PrivateKey)
		for _, other := range []*x509.Certificate{
			{DNSNames: []string{"bank.example.com"}},
			{IPAddresses: []net.IP{net.ParseIP("10.0.0.6")}},
			{IPAddresses: []net.IP{net.ParseIP("fd00::6")}},
		} {
			other.NotBefore, other.NotAfter = now.Add(-time.Minute), now.Add(time.Hour)
			_, cert, err := sign(other, key, root.Leaf, key)
			if err != nil {
				t.Fatal(err)
			}
			if _, err := cert.Verify(x509.VerifyOptions{Roots: roots}); err == nil {
				t.Errorf("the authority for %s can sign for %v %v", host, other.DNSNames, other.IPAddresses)
			}
		}
	}
}

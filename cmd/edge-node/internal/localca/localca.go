// Package localca issues a web certificate from a new, private certificate authority.
//
// Users install the authority in their browsers, so a name constraint limits it to one
// domain: a stolen key cannot impersonate other sites.
package localca

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"net"
	"time"
)

const (
	authorityLife = 10 * 365 * 24 * time.Hour
	// CertificateLife stays below 825 days, the most that Apple devices accept.
	CertificateLife = 800 * 24 * time.Hour
	// clockSkew lets devices with a slow clock accept a new certificate.
	clockSkew = time.Hour
)

// Pair is a certificate and its private key, both in PEM.
type Pair struct{ Cert, Key []byte }

// Issue creates an authority for host, a DNS name or an IP address, and a certificate
// signed by it. For a name, the certificate also covers direct subdomains, so that
// further nodes can use it.
func Issue(host string, now time.Time) (authority, web Pair, err error) {
	root := &x509.Certificate{
		Subject:   pkix.Name{CommonName: "Starling local CA", Organization: []string{host}},
		NotBefore: now.Add(-clockSkew), NotAfter: now.Add(authorityLife),
		IsCA: true, BasicConstraintsValid: true, MaxPathLenZero: true, KeyUsage: x509.KeyUsageCertSign,
		PermittedDNSDomainsCritical: true,
	}
	leaf := &x509.Certificate{
		Subject:   pkix.Name{Organization: []string{host}},
		NotBefore: now.Add(-clockSkew), NotAfter: now.Add(CertificateLife),
		BasicConstraintsValid: true, KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth},
	}
	constrain(root, leaf, host)
	rootKey, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return Pair{}, Pair{}, err
	}
	leafKey, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return Pair{}, Pair{}, err
	}
	authority, root, err = sign(root, rootKey, root, rootKey)
	if err != nil {
		return Pair{}, Pair{}, err
	}
	web, _, err = sign(leaf, leafKey, root, rootKey)
	return authority, web, err
}

// constrain names host in leaf, and limits root to it. A constraint applies only to its
// own kind of name, so the other kind needs one too.
func constrain(root, leaf *x509.Certificate, host string) {
	ip := net.ParseIP(host)
	if ip == nil {
		leaf.DNSNames = []string{host, "*." + host}
		root.PermittedDNSDomains = []string{host}
		root.ExcludedIPRanges = []*net.IPNet{
			{IP: net.IPv4zero.To4(), Mask: net.CIDRMask(0, 32)},
			{IP: net.IPv6zero, Mask: net.CIDRMask(0, 128)},
		}
		return
	}
	if v4 := ip.To4(); v4 != nil {
		ip = v4
	}
	leaf.IPAddresses = []net.IP{ip}
	root.PermittedIPRanges = []*net.IPNet{{IP: ip, Mask: net.CIDRMask(8*len(ip), 8*len(ip))}}
	root.PermittedDNSDomains = []string{"invalid"} // reserved by RFC 2606: no real name matches
}

func sign(template *x509.Certificate, key *ecdsa.PrivateKey, parent *x509.Certificate, parentKey *ecdsa.PrivateKey) (Pair, *x509.Certificate, error) {
	der, err := x509.CreateCertificate(rand.Reader, template, parent, key.Public(), parentKey)
	if err != nil {
		return Pair{}, nil, err
	}
	keyDER, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return Pair{}, nil, err
	}
	cert, err := x509.ParseCertificate(der)
	return Pair{
		Cert: pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}),
		Key:  pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: keyDER}),
	}, cert, err
}

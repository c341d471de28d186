package webcert

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"net"
	"strconv"
	"time"

	"github.com/caddyserver/certmagic"
	"go.uber.org/zap"
)

// A subject is a name whose certificate comes from an ACME authority.
type subject struct{ name, authority, email string }

// folder returns the path of the subject's certificate in document.Files.
func (s subject) folder() string {
	return certmagic.StorageKeys.CertsSitePrefix((&certmagic.ACMEIssuer{CA: s.authority}).IssuerKey(), s.name)
}

// issued is a new certificate: the contents of the three files in its folder.
type issued struct{ chain, key, metadata string }

// acmeClient speaks ACME (RFC 8555) for one subject.
type acmeClient struct {
	name   string
	cache  *certmagic.Cache // stays empty, but must be stopped
	magic  *certmagic.Config
	issuer *certmagic.ACMEIssuer
}

func newACMEClient(s subject, store certmagic.Storage, listen string) *acmeClient {
	a := &acmeClient{name: s.name}
	discard := zap.NewNop() // the renewer logs what matters
	a.cache = certmagic.NewCache(certmagic.CacheOptions{
		GetConfigForCert: func(certmagic.Certificate) (*certmagic.Config, error) { return a.magic, nil },
		Logger:           discard,
	})
	a.magic = certmagic.New(a.cache, certmagic.Config{Storage: store, Logger: discard})
	host, service, _ := net.SplitHostPort(listen) // validated with the configuration
	port, _ := strconv.Atoi(service)
	a.issuer = certmagic.NewACMEIssuer(a.magic, certmagic.ACMEIssuer{
		CA: s.authority, Email: s.email, Agreed: true,
		DisableHTTPChallenge: true, ListenHost: host, AltTLSALPNPort: port, Logger: discard,
	})
	a.magic.Issuers = []certmagic.Issuer{a.issuer}
	return a
}

// issue makes one order, with a new key.
func (a *acmeClient) issue(ctx context.Context) (issued, error) {
	if err := a.issuer.PreCheck(ctx, []string{a.name}, false); err != nil {
		return issued{}, err
	}
	key, err := certmagic.DefaultKeyGenerator.GenerateKey()
	if err != nil {
		return issued{}, err
	}
	request := &x509.CertificateRequest{DNSNames: []string{a.name}}
	if ip := net.ParseIP(a.name); ip != nil {
		request = &x509.CertificateRequest{IPAddresses: []net.IP{ip}}
	}
	der, err := x509.CreateCertificateRequest(rand.Reader, request, key)
	if err == nil {
		request, err = x509.ParseCertificateRequest(der)
	}
	if err != nil {
		return issued{}, err
	}
	result, err := a.issuer.Issue(ctx, request)
	if err != nil {
		return issued{}, err
	}
	keyPEM, keyErr := certmagic.PEMEncodePrivateKey(key)
	metadata, err := json.Marshal(map[string]any{"sans": []string{a.name}, "issuer_data": result.Metadata})
	return issued{string(result.Certificate), string(keyPEM), string(metadata)}, errors.Join(keyErr, err)
}

// advice returns when the authority wants a certificate renewed (RFC 9773), or zero if it does not say.
func (a *acmeClient) advice(ctx context.Context, c *tls.Certificate) time.Time {
	info, _ := a.issuer.GetRenewalInfo(ctx, certmagic.Certificate{Certificate: *c})
	return info.SelectedTime
}

package pki

import (
	"context"
	"crypto/tls"
	"log/slog"
	"net"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"github.com/caddyserver/certmagic"
	"go.uber.org/zap"
)

// acmeChallengeProtocol is the ALPN name of the TLS challenge (RFC 8737).
const acmeChallengeProtocol = "acme-tls/1"

// acmeClient obtains and renews web certificates through ACME (RFC 8555).
type acmeClient struct {
	names []string
	magic *certmagic.Config
	cache *certmagic.Cache
}

func newACMEClient(cfg Config) *acmeClient {
	a := &acmeClient{names: cfg.ACMENames}
	discard := zap.NewNop() // OnEvent logs what matters
	a.cache = certmagic.NewCache(certmagic.CacheOptions{
		GetConfigForCert: func(certmagic.Certificate) (*certmagic.Config, error) { return a.magic, nil },
		Logger:           discard,
	})
	a.magic = certmagic.New(a.cache, certmagic.Config{
		Storage: &certmagic.FileStorage{Path: filepath.Join(cfg.DataDir, "acme")},
		Logger:  discard,
		OnEvent: func(_ context.Context, event string, data map[string]any) error {
			switch event {
			case "cert_obtained":
				cfg.Log.Info("obtained a web certificate", "name", data["identifier"])
			case "cert_failed":
				cfg.Log.Warn("could not obtain a web certificate; retrying", "name", data["identifier"], "err", data["error"])
			}
			return nil
		},
	})
	host, service, _ := net.SplitHostPort(cfg.Listen) // validated with the configuration
	port, _ := strconv.Atoi(service)
	a.magic.Issuers = []certmagic.Issuer{certmagic.NewACMEIssuer(a.magic, certmagic.ACMEIssuer{
		CA: cfg.ACMEAuthority, Email: cfg.ACMEEmail, Agreed: true,
		DisableHTTPChallenge: true, ListenHost: host, AltTLSALPNPort: port, Logger: discard,
	})}
	return a
}

// run keeps the certificates valid until ctx ends.
func (a *acmeClient) run(ctx context.Context, log *slog.Logger) {
	defer a.cache.Stop()
	if err := a.magic.ManageAsync(ctx, a.names); err != nil {
		log.Error("cannot request web certificates", "err", err)
	}
	<-ctx.Done()
}

// certificate returns the certificate for a server name, or nil if there is none yet.
// A name that is not configured gets the certificate of the first one that is.
func (a *acmeClient) certificate(serverName string) *tls.Certificate {
	if !slices.Contains(a.names, serverName) {
		serverName = a.names[0]
	}
	for _, c := range a.cache.AllMatchingCertificates(serverName) {
		if time.Now().Before(c.Leaf.NotAfter) {
			return &c.Certificate
		}
	}
	return nil
}

// ACMEChallenge returns the TLS configuration for a connection with which the ACME
// authority verifies that a name leads to this node. For any other it returns nil.
func (m *Manager) ACMEChallenge(hello *tls.ClientHelloInfo) *tls.Config {
	if m.acme == nil || !slices.Equal(hello.SupportedProtos, []string{acmeChallengeProtocol}) {
		return nil
	}
	return &tls.Config{GetCertificate: m.acme.magic.GetCertificate, NextProtos: []string{acmeChallengeProtocol}, MinVersion: tls.VersionTLS12}
}

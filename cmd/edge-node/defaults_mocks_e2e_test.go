//go:build e2e

package main

import (
	"bufio"
	"crypto"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"io"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
)

// identityProvider is an OpenID Connect provider. Its authorization code is the ID token itself.
type identityProvider struct {
	url string
	key *rsa.PrivateKey
}

func startIdentityProvider(t *testing.T) *identityProvider {
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	cli.Must(err)
	p := &identityProvider{key: key}
	p.url = serveForTest(t, p)
	return p
}

func (p *identityProvider) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	type object = map[string]any
	base := "http://" + r.Host
	answers := map[string]object{
		"/.well-known/openid-configuration": {
			"issuer": base, "jwks_uri": base + "/keys", "id_token_signing_alg_values_supported": []string{"RS256"},
			"authorization_endpoint": base + "/authorize", "token_endpoint": base + "/token",
		},
		"/keys": {"keys": []object{{
			"kty": "RSA", "use": "sig", "alg": "RS256", "kid": "1", "e": "AQAB",
			"n": base64.RawURLEncoding.EncodeToString(p.key.N.Bytes()),
		}}},
		"/token": {"token_type": "Bearer", "access_token": "a", "id_token": r.FormValue("code")},
	}
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(answers[r.URL.Path])
}

func (p *identityProvider) sign(claims map[string]any) string {
	claims["iss"], claims["iat"], claims["exp"] = p.url, time.Now().Unix(), time.Now().Add(30*time.Minute).Unix()
	payload, err := json.Marshal(claims)
	cli.Must(err)
	encode := base64.RawURLEncoding.EncodeToString
	text := encode([]byte(`{"alg":"RS256","kid":"1"}`)) + "." + encode(payload)
	digest := sha256.Sum256([]byte(text))
	signature, err := rsa.SignPKCS1v15(nil, p.key, crypto.SHA256, digest[:])
	cli.Must(err)
	return text + "." + encode(signature)
}

// startRelayWithoutTLS starts an SMTP relay that offers no STARTTLS. It records whether a client began a mail.
func startRelayWithoutTLS(t *testing.T) (addr string, mailed *atomic.Bool) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	cli.Must(err)
	t.Cleanup(func() { _ = l.Close() })
	mailed = new(atomic.Bool)
	go func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			_, _ = io.WriteString(conn, "220 relay\r\n")
			for lines := bufio.NewScanner(conn); lines.Scan() && lines.Text() != "QUIT"; {
				if strings.HasPrefix(lines.Text(), "MAIL") {
					mailed.Store(true)
				}
				_, _ = io.WriteString(conn, "250 relay\r\n")
			}
			_ = conn.Close()
		}
	}()
	return l.Addr().String(), mailed
}

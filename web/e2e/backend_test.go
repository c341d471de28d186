package e2e

import (
	"bytes"
	"crypto/hmac"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// appBackend mints tokens and calls the HTTP API with the files that `edge-node setup` wrote, as a customer's backend does.
type appBackend struct {
	t                       *testing.T
	url, app, keyID, secret string
	client                  *http.Client
	ownToken                string
}

func newAppBackend(t *testing.T, data string) *appBackend {
	t.Helper()
	read := func(name string) []byte {
		content, err := os.ReadFile(filepath.Join(data, name))
		if err != nil {
			t.Fatal(err)
		}
		return content
	}
	env := map[string]string{}
	for line := range strings.FieldsSeq(string(read("app.env"))) {
		name, value, _ := strings.Cut(line, "=")
		env[name] = value
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(read("web-ca.crt"))
	client := &http.Client{Timeout: within, Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}, ForceAttemptHTTP2: true}}
	t.Cleanup(client.CloseIdleConnections)
	b := &appBackend{t: t, url: env["CHAT_URL"], app: env["CHAT_APP"], keyID: env["CHAT_KEY_ID"], secret: env["CHAT_KEY_SECRET"], client: client}
	b.ownToken = b.mint(object{"sub": "backend", "act_as": "*"})
	return b
}

// mint adds the app and a lifetime to the claims, and signs them.
func (b *appBackend) mint(claims object) string { return b.mintFor(time.Hour, claims) }

func (b *appBackend) mintFor(life time.Duration, claims object) string {
	encode := func(part object) string {
		text, _ := json.Marshal(part) // strings and numbers
		return base64.RawURLEncoding.EncodeToString(text)
	}
	claims["app"], claims["iat"], claims["exp"] = b.app, time.Now().Unix(), time.Now().Add(life).Unix()
	signed := encode(object{"alg": "HS256", "typ": "JWT", "kid": b.keyID}) + "." + encode(claims)
	mac := hmac.New(sha256.New, []byte(b.secret))
	mac.Write([]byte(signed))
	return signed + "." + base64.RawURLEncoding.EncodeToString(mac.Sum(nil))
}

// call calls a method such as "RoomService/GetRoom". An error fails the test.
func (b *appBackend) call(method string, request object) object {
	b.t.Helper()
	response, err := b.try(method, request)
	if err != nil {
		b.t.Fatal(err)
	}
	return response
}

// try repeats a call while the node is starting or busy.
func (b *appBackend) try(method string, request object) (object, error) {
	retry := time.Tick(100 * time.Millisecond)
	for deadline := time.Now().Add(within); ; <-retry {
		status, response, err := b.post(method, request)
		if err != nil || status == http.StatusOK {
			return response, err
		}
		busy := status == http.StatusServiceUnavailable || status == http.StatusGatewayTimeout || status == http.StatusTooManyRequests
		if !busy || time.Now().After(deadline) {
			return response, fmt.Errorf("%s: status %d: %v", method, status, response)
		}
	}
}

func (b *appBackend) post(method string, request object) (status int, result object, err error) {
	body, err := json.Marshal(request)
	if err != nil {
		return 0, nil, err
	}
	r, err := http.NewRequestWithContext(b.t.Context(), http.MethodPost, b.url+"/starling.api.v1."+method, bytes.NewReader(body))
	if err != nil {
		return 0, nil, err
	}
	r.Header = http.Header{"Authorization": {"Bearer " + b.ownToken}, "Content-Type": {"application/json"}}
	response, err := b.client.Do(r)
	if err != nil {
		return 0, nil, err
	}
	defer response.Body.Close()
	err = json.NewDecoder(response.Body).Decode(&result)
	return response.StatusCode, result, err
}

package access_test

import (
	"cmp"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync"
	"time"

	"github.com/starling-im/starling/internal/testkit/simcluster"
)

type oidcClaims = map[string]any

// oidcProvider is a strict identity provider: each code and each refresh token works once.
type oidcProvider struct {
	sync.Mutex
	now func() time.Time
	// accounts has the claims of ID tokens by subject, and under "userinfo" those of that endpoint.
	accounts map[string]oidcClaims
	grants   map[string]url.Values
	// failure, if not 0, is the status of all responses under the path failing.
	failure int
	failing string
	// deadGrant, if set, replaces the error invalid_grant.
	deadGrant string
	// others serves all other hosts.
	others http.RoundTripper
}

func (p *oidcProvider) RoundTrip(r *http.Request) (*http.Response, error) {
	if p.others != nil && "https://"+r.URL.Host != simcluster.OidcIssuer {
		return p.others.RoundTrip(r)
	}
	response := httptest.NewRecorder()
	p.ServeHTTP(response, r.Clone(r.Context()))
	return response.Result(), nil
}

func (p *oidcProvider) fail(path string, status int) {
	p.change(func() { p.failing, p.failure = path, status })
}

func (p *oidcProvider) change(f func()) {
	p.Lock()
	defer p.Unlock()
	f()
}

func (p *oidcProvider) grant(request url.Values) string {
	secret := simcluster.OidcSecret + rand.Text()
	p.grants[secret] = request
	return secret
}

// authorize plays the login page, and returns the address to which it sends the browser.
func (p *oidcProvider) authorize(request url.Values, subject string, claims oidcClaims) string {
	p.Lock()
	defer p.Unlock()
	p.accounts[subject] = claims
	request.Set("sub", subject)
	return request.Get("redirect_uri") + "?" + url.Values{"state": request["state"], "code": {p.grant(request)}}.Encode()
}

var oidcKey = ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))

func (p *oidcProvider) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	time.Sleep(200 * time.Millisecond) // virtual latency, in which requests overlap
	status, answer := p.answer(r)
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(answer)
}

func (p *oidcProvider) answer(r *http.Request) (int, any) {
	p.Lock()
	defer p.Unlock()
	switch {
	case p.failure != 0 && strings.HasPrefix(r.URL.Path, p.failing):
		return p.failure, oidcClaims{"error": "failed", "error_description": simcluster.OidcSecret}
	case r.URL.Path == "/token":
		return p.token(r)
	case r.URL.Path == "/keys":
		return 200, oidcClaims{"keys": []oidcClaims{{"kty": "OKP", "crv": "Ed25519", "x": base64.RawURLEncoding.EncodeToString(oidcKey[32:])}}}
	case r.URL.Path == "/userinfo":
		subject := r.Header.Get("Authorization")[len("Bearer "+simcluster.OidcSecret):]
		info := oidcClaims{"sub": subject}
		more, _ := p.accounts[subject]["userinfo"].(oidcClaims)
		maps.Copy(info, more)
		return 200, info
	}
	return 200, oidcClaims{
		"issuer": simcluster.OidcIssuer, "authorization_endpoint": simcluster.OidcIssuer + "/login", "token_endpoint": simcluster.OidcIssuer + "/token", "jwks_uri": simcluster.OidcIssuer + "/keys",
		"userinfo_endpoint": simcluster.OidcIssuer + "/userinfo", "id_token_signing_alg_values_supported": []string{"EdDSA"}, "scopes_supported": []string{"offline_access"},
	}
}

func (p *oidcProvider) token(r *http.Request) (int, any) {
	encode := base64.RawURLEncoding.EncodeToString
	client, secret, _ := r.BasicAuth()
	if secret != url.QueryEscape(simcluster.OidcSecret) {
		return 401, oidcClaims{"error": "invalid_client"}
	}
	presented, challenge := r.FormValue("code")+r.FormValue("refresh_token"), sha256.Sum256([]byte(r.FormValue("code_verifier")))
	g := p.grants[presented]
	delete(p.grants, presented)
	account, enabled := p.accounts[g.Get("sub")]
	if !enabled || r.Form.Has("code") && (g.Get("code_challenge") != encode(challenge[:]) || g.Get("redirect_uri") != r.FormValue("redirect_uri")) {
		return 400, oidcClaims{"error": cmp.Or(p.deadGrant, "invalid_grant"), "error_description": presented}
	}
	claims := oidcClaims{"iss": simcluster.OidcIssuer, "aud": client, "sub": g.Get("sub"), "nonce": g.Get("nonce"), "exp": p.now().Unix() + 300}
	maps.Copy(claims, account)
	payload, _ := json.Marshal(claims)
	signed := encode([]byte(`{"alg":"EdDSA"}`)) + "." + encode(payload)
	answer := oidcClaims{"access_token": simcluster.OidcSecret + g.Get("sub"), "id_token": signed + "." + encode(ed25519.Sign(oidcKey, []byte(signed)))}
	if g.Get("scope") == "openid profile email offline_access" {
		answer["refresh_token"] = p.grant(g)
	}
	return 200, answer
}

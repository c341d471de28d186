//go:build compat

package compat

import (
	"crypto"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha256"
	"crypto/tls"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"time"
)

// chatAudience is the chat's client ID at a provider, and the audience of its tokens.
const chatAudience = "chat"

// A provider is an OpenID provider whose users are all in the group staff. A code is a user and a nonce.
type provider struct {
	t   *testing.T
	url string
	key *rsa.PrivateKey
}

var encode = base64.RawURLEncoding.EncodeToString

func newProvider(t *testing.T) *provider {
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	must(t, err)
	p := &provider{t: t, key: key}
	server := httptest.NewServer(p)
	t.Cleanup(server.Close)
	p.url = server.URL
	return p
}

func (p *provider) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Type", "application/json")
	switch r.URL.Path {
	case "/.well-known/openid-configuration":
		fmt.Fprintf(w, `{"issuer":"%s","authorization_endpoint":"%[1]s/auth","token_endpoint":"%[1]s/token",
			"jwks_uri":"%[1]s/keys"}`, p.url)
	case "/keys":
		fmt.Fprintf(w, `{"keys":[{"kty":"RSA","kid":"k","alg":"RS256","e":"AQAB","n":%q}]}`, encode(p.key.N.Bytes()))
	case "/token":
		user, nonce, _ := strings.Cut(r.FormValue("code"), " ")
		fmt.Fprintf(w, `{"access_token":"a","token_type":"Bearer","id_token":%q}`, p.token(user, chatAudience, nonce))
	default:
		http.NotFound(w, r)
	}
}

// token returns a signed JWT.
func (p *provider) token(user, audience, nonce string) string {
	now := time.Now().Unix()
	claims := fmt.Sprintf(`{"iss":%q,"sub":%q,"aud":%q,"nonce":%q,"groups":["staff"],"iat":%d,"exp":%d}`,
		p.url, user, audience, nonce, now, now+600)
	text := encode([]byte(`{"alg":"RS256","kid":"k"}`)) + "." + encode([]byte(claims))
	digest := sha256.Sum256([]byte(text))
	signature, err := rsa.SignPKCS1v15(nil, p.key, crypto.SHA256, digest[:])
	if err != nil {
		p.t.Error(err)
	}
	return text + "." + encode(signature)
}

// signIn does what a browser does for the single sign-on of app demo, and returns the new device's secret.
// It skips the provider's page.
func (c *cluster) signIn(user string) (string, error) {
	start, err := c.redirect("/chat/demo/sso/start?return="+url.QueryEscape(chatOrigin+"/chat/demo/"), nil)
	if err != nil {
		return "", err
	}
	authorize, err := start.Location()
	must(c.t, err)
	request := authorize.Query()
	answer := url.Values{"state": {request.Get("state")}, "code": {user + " " + request.Get("nonce")}}
	back, err := c.redirect("/chat/demo/sso/callback?"+answer.Encode(), start.Cookies())
	if err != nil {
		return "", err
	}
	_, code, _ := strings.Cut(back.Header.Get("Location"), "#login=")
	var device struct{ Secret string }
	body := c.mustPost("/v1/sign-in/redeem", "", map[string]string{"secret": code, "nonce": "0123456789abcdef"})
	must(c.t, json.Unmarshal(body, &device))
	return device.Secret, nil
}

// redirect gets a page from fra-1, and fails unless the answer is a redirect.
func (c *cluster) redirect(path string, cookies []*http.Cookie) (*http.Response, error) {
	req, err := http.NewRequest(http.MethodGet, "https://"+c.nodes["fra-1"].addr+path, nil)
	must(c.t, err)
	for _, cookie := range cookies {
		req.AddCookie(cookie)
	}
	browser := &http.Client{
		Transport:     &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, DisableKeepAlives: true},
		Timeout:       waitTimeout,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
	resp, err := browser.Do(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	page, err := io.ReadAll(resp.Body)
	if err == nil && resp.StatusCode != http.StatusSeeOther {
		err = fmt.Errorf("%s: %s", resp.Status, page)
	}
	return resp, err
}

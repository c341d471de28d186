package sso

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"github.com/coreos/go-oidc/v3/oidc"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/peerop"
)

func TestClaims(t *testing.T) {
	var c claims
	const text = `{"id":12345678901234567890,"https://a.test/roles":["x",{},"y"],"access":{"my.app":{"roles":["z"]}},"email":"\u212aai@a.test","email_verified":"true"}`
	if err := json.Unmarshal([]byte(text), &c); err != nil {
		t.Fatal(err)
	}
	for path, want := range map[string]string{
		"id": "12345678901234567890", "https://a.test/roles": "x y", "access.my.app.roles": "z", "access": "", "id.x": "", "": "", "email": "\u212aai@a.test",
	} {
		if got := strings.Join(c.values(path), " "); got != want {
			t.Errorf("%s: got %q, want %q", path, got, want)
		}
	}
}

// namedTransport fails with its name.
type namedTransport string

func (n namedTransport) RoundTrip(*http.Request) (*http.Response, error) {
	return nil, errors.New(string(n))
}

func TestOnlyTheIssuerSkipsAddressRules(t *testing.T) {
	s := &Service{cfg: Config{Transport: namedTransport("direct"), Outbound: namedTransport("checked")}}
	for address, want := range map[string]string{
		"https://id.a.test/token": "direct", "https://id.a.test:8443/": "checked", "http://id.a.test/": "checked", "https://id.a/": "checked",
	} {
		if _, err := s.clientFor("https://id.a.test/realms/a").Get(address); errors.Unwrap(err).Error() != want {
			t.Errorf("%v, want %s", err, want)
		}
	}
}

func TestPlantedIssuerFollowsAddressRules(t *testing.T) {
	s := &Service{cfg: Config{Transport: namedTransport("direct"), Outbound: namedTransport("checked"), Secret: []byte("cloud")}}
	site := &Service{cfg: Config{Secret: []byte("site")}}
	var d settings
	d.Issuer = "https://id.a.test"
	for i, mac := range [][]byte{s.issuerMAC("a", d.Issuer), nil, s.issuerMAC("b", d.Issuer), s.issuerMAC("a", "https://b.test"), site.issuerMAC("a", d.Issuer)} {
		d.IssuerMAC = mac
		if _, err := s.clientFor(s.approvedIssuer("a", &d)).Get(d.Issuer); (errors.Unwrap(err).Error() == "direct") != (i == 0) {
			t.Errorf("MAC %d: %v", i, err)
		}
	}
}

func TestForgedLoginSharesNoResult(t *testing.T) {
	var r refreshes
	r.of(peerop.RefreshLoginArgs{Login: peerop.Login{RefreshToken: "seen", Ended: true}})
	if r.of(peerop.RefreshLoginArgs{Login: peerop.Login{RefreshToken: "seen"}}).login.Ended {
		t.Error("the forged login has ended the real one")
	}
}

func TestScopesAndPrompt(t *testing.T) {
	offered := []string{"profile", "email", "groups", "offline_access"}
	for _, c := range []struct {
		issuer, prompt string
		scopes         []string
		want           string // the scope, the prompt and the warnings
	}{
		{"https://id.a.test", "", nil, "openid profile email offline_access groups|consent|[]"},
		{"https://id.a.test", "none", nil, "groups||[]"},
		{"https://id.a.test", "select_account", nil, "|select_account|"},
		{"https://id.a.test", "", []string{"groups", "email"}, "openid groups email||[--scopes lacks offline_access"},
		{"https://login.microsoftonline.com/tenant/v2.0", "", nil, "groups||[Entra ID verifies no address"},
	} {
		p := &provider{remote: (&oidc.ProviderConfig{AuthURL: c.issuer}).NewProvider(t.Context())}
		p.SSOSettings = admin.SSOSettings{
			Issuer: c.issuer, Prompt: c.prompt, Scopes: c.scopes, URLs: []string{"https://chat.test"}, UserClaim: "email", Allow: []admin.SSOMatch{{Claim: "groups", Value: "staff"}},
		}
		warnings := p.chooseScopes("demo", offered)
		address, err := p.loginURL(peerop.LoginArgs{App: "demo", Origin: "https://chat.test"})
		u, _ := url.Parse(address)
		if got := fmt.Sprintf("%s|%s|%v", u.Query().Get("scope"), u.Query().Get("prompt"), warnings); err != nil || !strings.Contains(got, c.want) {
			t.Errorf("%+v: got %s, %v", c, got, err)
		}
	}
}

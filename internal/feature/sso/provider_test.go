package sso

import (
	"encoding/json"
	"errors"
	"net/http"
	"strings"
	"testing"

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

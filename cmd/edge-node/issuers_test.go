package main

import (
	"crypto/ed25519"
	"encoding/base64"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/starling-im/starling"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
)

// signInByIssuer gives an app an identity provider on this machine, and has a user chat by
// a token of it.
func signInByIssuer(t *testing.T, home string) {
	t.Helper()
	public, private, err := ed25519.GenerateKey(nil)
	if err != nil {
		t.Fatal(err)
	}
	text := base64.RawURLEncoding.EncodeToString
	provider := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintf(w, `{"keys":[{"kty":"OKP","crv":"Ed25519","kid":"1","x":%q}]}`, text(public))
	}))
	defer provider.Close()
	output(t, home, "", "apps", "issuers", "put", cli.DevApp, provider.URL, provider.URL+"/keys", "--audience", "web,chat")
	output(t, home, "", "apps", "issuers", "put", cli.DevApp, provider.URL, provider.URL+"/keys") // keeps the audiences
	token := text([]byte(`{"alg":"EdDSA","kid":"1"}`)) + "." +
		text(fmt.Appendf(nil, `{"iss":%q,"aud":"web","sub":"zoe","exp":%d}`, provider.URL, time.Now().Add(time.Minute).Unix()))
	token += "." + text(ed25519.Sign(private, []byte(token)))
	if got := output(t, home, "by her provider\n", "chat", "lobby", "--token", token); !strings.Contains(got, "zoe: by her provider") {
		t.Errorf("zoe sees\n%s", got)
	}
	if got := output(t, home, "", "apps", "issuers", "list", cli.DevApp); !strings.Contains(got, provider.URL+"/keys   chat,web") {
		t.Errorf("issuers are\n%s", got)
	}
	if left := lines[[]starling.IssuerInfo](t, output(t, home, "", "apps", "issuers", "delete", cli.DevApp, provider.URL, "--json"))[0]; len(left) != 0 {
		t.Errorf("left are %+v", left)
	}
}

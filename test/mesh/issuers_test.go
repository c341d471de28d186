package mesh_test

import (
	"crypto/ed25519"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling"
	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/wire"
)

// provider is an in-memory identity provider with one key.
type provider struct {
	key  ed25519.PrivateKey
	away atomic.Bool
}

const (
	providerURL  = "https://login.example.com"
	providerKeys = providerURL + "/keys"
)

func newProvider() *provider { return &provider{key: ed25519.NewKeyFromSeed(make([]byte, 32))} }

func (p *provider) RoundTrip(r *http.Request) (*http.Response, error) {
	if p.away.Load() || r.URL.String() != providerKeys {
		return nil, errors.New("no route to host")
	}
	answer := httptest.NewRecorder()
	x := base64.RawURLEncoding.EncodeToString(p.key.Public().(ed25519.PublicKey))
	fmt.Fprintf(answer, `{"keys":[{"kty":"OKP","crv":"Ed25519","kid":"1","x":%q}]}`, x)
	return answer.Result(), nil
}

// token returns a token for a user, issued by the provider.
func (p *provider) token(user string) string {
	return p.sign(fmt.Sprintf(`"sub":%q,"exp":%d`, user, time.Now().Add(time.Minute).Unix()))
}

// sign returns a token with the provider's usual claims and some more, given as JSON members.
func (p *provider) sign(claims string) string {
	text := base64.RawURLEncoding.EncodeToString([]byte(`{"alg":"EdDSA","kid":"1"}`)) + "." + base64.RawURLEncoding.EncodeToString(
		fmt.Appendf(nil, `{"iss":%q,"aud":"chat",%s,"act_as":"*"}`, providerURL, claims))
	return text + "." + base64.RawURLEncoding.EncodeToString(ed25519.Sign(p.key, []byte(text)))
}

// signIn sends Hello to the first node, retries while the node asks the client to retry soon, and
// returns the response.
func (w *world) signIn(token string) *wire.Frame {
	w.t.Helper()
	for {
		conn := w.raw()
		s, err := conn.OpenStreamSync(w.t.Context())
		ok(w.t, err)
		_, err = s.Write(hello(token))
		ok(w.t, err)
		f, err := wire.NewReader(s, wire.ClientFrame).Frame()
		ok(w.t, err)
		ok(w.t, conn.CloseWithError(wire.CloseNormal, ""))
		if f.GetError().GetCode() != wire.CodeOverloaded {
			return f
		}
		time.Sleep(time.Duration(f.GetError().RetryAfterMs) * time.Millisecond)
	}
}

// Users of an identity provider can sign in at a site that is cut off from the provider and the
// other nodes, even after a power loss there, for the configured time.
func TestFault28CutOffSiteSignsIn(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, "fra", "iad", "sin")
		w.keySetLife = 2 * time.Minute
		p := newProvider()
		w.before = func(n *nodeSetup) { n.Env.Transport = p }
		for _, peer := range w.peers {
			w.start(peer.ID)
		}
		signedIn := func(when string) {
			t.Helper()
			if f := w.signIn(p.token("alice")); f.GetWelcome().GetUser() != "alice" || f.GetWelcome().GetApp() != "demo" {
				t.Errorf("%s: %v", when, f)
			}
		}
		if f := w.signIn(p.token("alice")); f.GetError().GetCode() != wire.CodeUnauthenticated {
			t.Errorf("before the app has the issuer: %v", f)
		}
		_, err := w.nodes["fra-1"].node.Operate(t.Context(), "apps.issuers.put", "1", "demo", providerURL, providerKeys, "web", "chat")
		ok(t, err)
		signedIn("at first")
		fetched := time.Now()

		p.away.Store(true)
		w.net.Cut([]string{w.host("fra-1")}, []string{w.host("iad-1"), w.host("sin-1")})
		w.kill("fra-1", 0)
		w.start("fra-1")
		signedIn("after the power was lost")
		time.Sleep(w.keySetLife - time.Since(fetched) - time.Second)
		signedIn("just before the keys are too old")
		time.Sleep(2 * time.Second)
		if f := w.signIn(p.token("alice")); f.GetError().GetCode() != wire.CodeIssuerAway || !f.GetError().Retryable {
			t.Errorf("when they are: %v", f)
		}
		p.away.Store(false)
		time.Sleep(time.Minute)
		signedIn("when the provider can be reached")
		w.net.Heal()
		w.stopAll()
	})
}

// Operators configure an app's issuers at any node, which reports how fresh their keys are.
func TestOperatorsChangeIssuers(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, "fra", "iad", "sin")
		w.before = func(n *nodeSetup) { n.Env.Transport = newProvider() }
		for _, peer := range w.peers {
			w.start(peer.ID)
		}
		time.Sleep(10 * time.Second) // the mesh is up
		n := w.nodes["iad-1"].node
		ask := func(code, what string, args ...string) (issuers []starling.IssuerInfo) {
			t.Helper()
			b, err := n.Operate(t.Context(), what, args...)
			if wire.Code(err) != code {
				t.Errorf("%s %q: %v, want %q", what, args, err, code)
			}
			if err == nil {
				ok(t, json.Unmarshal(b, &issuers))
			}
			return issuers
		}
		ask("", "apps.issuers.put", "1", "demo", providerURL, providerKeys, "web", "chat", "web")
		ask("", "apps.issuers.put", "1", "demo", providerURL, providerKeys, "web", "chat", "web")
		ask("", "apps.issuers.put", "2", "demo", "https://else", "https://else/keys")
		ask(wire.CodeBadRequest, "apps.issuers.put", "3", "demo", "https://else", "http://else/keys")
		ask(wire.CodeNotFound, "apps.issuers", "nosuch")
		time.Sleep(time.Second)
		all := ask("", "apps.issuers", "demo")
		if len(all) != 2 || fmt.Sprint(all[0].Audiences) != "[chat web]" || all[0].FetchedMs == 0 || all[0].Failure != "" || all[1].FetchedMs != 0 || all[1].Failure == "" {
			t.Errorf("issuers are %+v", all)
		}
		page := scrape(n)
		for _, metric := range []string{`starling_key_sets{fetched="yes"}`, `starling_key_sets{fetched="no"}`, `starling_key_set_oldest_seconds`} {
			if v := value(t, page, metric); int(v) != 1 {
				t.Errorf("%s is %v", metric, v)
			}
		}
		ask("", "apps.issuers.delete", "4", "demo", "https://else")
		ask(wire.CodeNotFound, "apps.issuers.delete", "5", "demo", "https://else")
		if left := ask("", "apps.issuers", "demo"); len(left) != 1 || left[0].Issuer != providerURL {
			t.Errorf("issuers are %+v", left)
		}
		w.stopAll()
	})
}

// A revocation lasts as long as the tokens of the app's issuers can.
func TestIssuersLongTokensStayRevoked(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w, p := newWorld(t, "fra"), newProvider()
		w.actAs, w.before = "*", func(n *nodeSetup) { n.Env.Transport = p }
		w.start("fra-1")
		time.Sleep(5 * time.Second)
		operateFirst(w, admin.PutIssuer, admin.PutIssuerArgs{ID: "1", App: "demo", Issuer: providerURL, KeySet: providerKeys})
		token := func(user string) string {
			return p.sign(fmt.Sprintf(`"sub":%q,"iat":%d,"exp":%d`, user, time.Now().Unix(), time.Now().Add(24*time.Hour).Unix()))
		}
		alice, bob, backend := token("alice"), token("bob"), w.dial("backend", 0)
		_, err := backend.Query(t.Context(), "users.disconnect", "alice")
		ok(t, err)
		backend.Close()
		clock := w.clocks["fra-1"]
		clock.mu.Lock()
		clock.ahead = 2 * time.Hour
		clock.mu.Unlock()
		if a, b := w.signIn(alice), w.signIn(bob); a.GetError().GetCode() != wire.CodeTokenExpired || b.GetWelcome() == nil {
			t.Errorf("two hours later, alice gets %v and bob gets %v", a, b)
		}
		w.stopAll()
	})
}

package access_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling"
	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/wire"
)

// Users of an identity provider can sign in at a site that is cut off from the provider and the
// other nodes, even after a power loss there, for the configured time.
func TestFault28CutOffSiteSignsIn(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewWorld(t, "fra", "iad", "sin")
		w.KeySetLife = 2 * time.Minute
		p := simcluster.NewProvider()
		w.Before = func(n *simcluster.NodeSetup) { n.Env.Transport = p }
		for _, peer := range w.Peers {
			w.Start(peer.ID)
		}
		signedIn := func(when string) {
			t.Helper()
			if f := w.SignIn(p.Token("alice")); f.GetWelcome().GetUser() != "alice" || f.GetWelcome().GetApp() != "demo" {
				t.Errorf("%s: %v", when, f)
			}
		}
		if f := w.SignIn(p.Token("alice")); f.GetError().GetCode() != wire.CodeUnauthenticated {
			t.Errorf("before the app has the issuer: %v", f)
		}
		_, err := w.Nodes["fra-1"].Node.Operate(t.Context(), "apps.issuers.put", "1", "demo", simcluster.ProviderURL, simcluster.ProviderKeys, "web", "chat")
		ok(t, err)
		signedIn("at first")
		fetched := time.Now()

		p.Away.Store(true)
		w.Net.Cut([]string{w.Host("fra-1")}, []string{w.Host("iad-1"), w.Host("sin-1")})
		w.Kill("fra-1", 0)
		w.Start("fra-1")
		signedIn("after the power was lost")
		time.Sleep(w.KeySetLife - time.Since(fetched) - time.Second)
		signedIn("just before the keys are too old")
		time.Sleep(2 * time.Second)
		if f := w.SignIn(p.Token("alice")); f.GetError().GetCode() != wire.CodeIssuerAway || !f.GetError().Retryable {
			t.Errorf("when they are: %v", f)
		}
		p.Away.Store(false)
		time.Sleep(time.Minute)
		signedIn("when the provider can be reached")
		w.Net.Heal()
		w.StopAll()
	})
}

// Operators configure an app's issuers at any node, which reports how fresh their keys are.
func TestOperatorsChangeIssuers(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewWorld(t, "fra", "iad", "sin")
		w.Before = func(n *simcluster.NodeSetup) { n.Env.Transport = simcluster.NewProvider() }
		for _, peer := range w.Peers {
			w.Start(peer.ID)
		}
		time.Sleep(10 * time.Second) // the mesh is up
		n := w.Nodes["iad-1"].Node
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
		ask("", "apps.issuers.put", "1", "demo", simcluster.ProviderURL, simcluster.ProviderKeys, "web", "chat", "web")
		ask("", "apps.issuers.put", "1", "demo", simcluster.ProviderURL, simcluster.ProviderKeys, "web", "chat", "web")
		ask("", "apps.issuers.put", "2", "demo", "https://else", "https://else/keys", "chat")
		ask(wire.CodeBadRequest, "apps.issuers.put", "3", "demo", "https://else", "http://else/keys", "chat")
		ask(wire.CodeNotFound, "apps.issuers", "nosuch")
		time.Sleep(time.Second)
		all := ask("", "apps.issuers", "demo")
		if len(all) != 2 || fmt.Sprint(all[0].Audiences) != "[chat web]" || all[0].FetchedMs == 0 || all[0].Failure != "" || all[1].FetchedMs != 0 || all[1].Failure == "" {
			t.Errorf("issuers are %+v", all)
		}
		page := simcluster.Scrape(n)
		for _, metric := range []string{`starling_key_sets{fetched="yes"}`, `starling_key_sets{fetched="no"}`, `starling_key_set_oldest_seconds`} {
			if v := simcluster.Value(t, page, metric); int(v) != 1 {
				t.Errorf("%s is %v", metric, v)
			}
		}
		ask("", "apps.issuers.delete", "4", "demo", "https://else")
		ask(wire.CodeNotFound, "apps.issuers.delete", "5", "demo", "https://else")
		if left := ask("", "apps.issuers", "demo"); len(left) != 1 || left[0].Issuer != simcluster.ProviderURL {
			t.Errorf("issuers are %+v", left)
		}
		w.StopAll()
	})
}

// A revocation lasts as long as the tokens of the app's issuers can.
func TestIssuersLongTokensStayRevoked(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w, p := simcluster.NewWorld(t, "fra"), simcluster.NewProvider()
		w.ActAs, w.Before = "*", func(n *simcluster.NodeSetup) { n.Env.Transport = p }
		w.Start("fra-1")
		time.Sleep(5 * time.Second)
		simcluster.OperateFirst(w, admin.PutIssuer, admin.PutIssuerArgs{
			ID: "1", App: "demo", Issuer: simcluster.ProviderURL, KeySet: simcluster.ProviderKeys, Audiences: []string{"chat"},
		})
		token := func(user string) string {
			return p.Sign(fmt.Sprintf(`"sub":%q,"iat":%d,"exp":%d`, user, time.Now().Unix(), time.Now().Add(24*time.Hour).Unix()))
		}
		alice, bob, backend := token("alice"), token("bob"), w.Dial("backend", 0)
		_, err := backend.Query(t.Context(), "users.disconnect", "alice")
		ok(t, err)
		backend.Close()
		clock := w.Clocks["fra-1"]
		clock.Mu.Lock()
		clock.Ahead = 2 * time.Hour
		clock.Mu.Unlock()
		if a, b := w.SignIn(alice), w.SignIn(bob); a.GetError().GetCode() != wire.CodeTokenExpired || b.GetWelcome() == nil {
			t.Errorf("two hours later, alice gets %v and bob gets %v", a, b)
		}
		w.StopAll()
	})
}

// findingOf returns the doctor's finding with a code, or the zero finding.
func findingOf(w *simcluster.World, code string) admin.Finding {
	for _, f := range simcluster.OperateFirst(w, admin.Doctor, admin.NoArgs{}).Findings {
		if f.Code == code {
			return f
		}
	}
	return admin.Finding{}
}

func TestIssuerNeedsAnAudience(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w, p := simcluster.NewWorld(t, "fra"), simcluster.NewProvider()
		w.Before = func(n *simcluster.NodeSetup) { n.Env.Transport = p }
		w.Start("fra-1")
		defer w.StopAll()
		time.Sleep(5 * time.Second)
		put := func(id, claim string, audiences ...string) error {
			_, err := simcluster.OperateOn(w, "fra-1", admin.PutIssuerWithClaim, admin.PutIssuerWithClaimArgs{
				ID: id, App: "demo", Issuer: simcluster.ProviderURL, KeySet: simcluster.ProviderKeys,
				AudienceClaim: claim, Audiences: audiences,
			})
			return err
		}
		refusal := func() string { return w.SignIn(p.Token("alice")).GetError().GetMessage() }
		if err := put("1", "aud"); wire.Code(err) != wire.CodeBadRequest {
			t.Errorf("putting an issuer without an audience: %v", err)
		}

		old := directory.Issuer{URL: simcluster.ProviderURL, KeySet: simcluster.ProviderKeys} // as 0.7.0 stores it
		w.MustChange(directory.Change{PutIssuer: directory.AppIssuer{App: "demo", Issuer: old}})
		const advice = "issuers put APP ISSUER KEYSET --audience chat"
		if got := refusal(); !strings.Contains(got, `aud "chat"`) || !strings.HasSuffix(got, advice) {
			t.Errorf("the refusal of a token is %q", got)
		}
		want := "edge-node apps issuers put demo " + old.URL + " " + old.KeySet + " --audience AUDIENCE"
		if f := findingOf(w, "issuer_without_audience"); f.Command != want {
			t.Errorf("the finding is %+v, want the command %s", f, want)
		}

		ok(t, put("2", "aud", "wiki"))
		if refusal() == "" {
			t.Error("a token for another audience signs in")
		}
		for claim, audience := range map[string]string{"aud": "chat", "iss": simcluster.ProviderURL} {
			ok(t, put(claim, claim, audience))
			if got := refusal(); got != "" {
				t.Errorf("with %s=%s: %s", claim, audience, got)
			}
		}
		if f := findingOf(w, "issuer_without_audience"); f.Code != "" {
			t.Errorf("the finding remains: %+v", f)
		}
	})
}

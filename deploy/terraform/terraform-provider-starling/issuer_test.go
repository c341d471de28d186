package main

import "testing"

// TestIdentityProvider creates, repairs, imports, reduces and destroys an identity provider.
func TestIdentityProvider(t *testing.T) {
	w := newWorkspace(startMesh(t, "--regions", "fra"))
	const iss = "https://login.example.org/shop"
	config := func(attributes ...string) string {
		return block("identity_provider", "login", append(attributes, `app = "demo"`, `issuer = "`+iss+`"`, `jwks_uri = "http://127.0.0.1:1/keys"`)...)
	}
	full := config(`audiences = ["web", "phone"]`, `audience_claim = "client_id"`)
	w.apply(full)
	newWorkspace(w.started).fails(full, "already has the identity provider")
	w.run("apps", "issuers", "delete", "demo", iss)
	w.apply(full)
	w.shows("apps issuers list demo", `"audiences":["phone","web"]`, `"audience_claim":"client_id"`)
	w.terraform("", "state", "rm", "starling_identity_provider.login")
	w.terraform("", "import", "starling_identity_provider.login", "demo/"+iss)
	w.terraform("", "plan", "-detailed-exitcode")
	w.apply(config(`audiences = ["web"]`))
	w.shows("apps issuers list demo", `"audiences":["web"]`, "!client_id")
	w.apply(config(`audiences = ["web"]`, `audience_claim = "aud"`))
	w.apply("")
	w.shows("apps issuers list demo", "!login.example.org")
}

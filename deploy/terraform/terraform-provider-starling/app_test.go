package main

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// protoFields returns the names of the fields of a message of the server API.
func protoFields(t *testing.T, message string) (names []string) {
	t.Helper()
	proto, err := os.ReadFile("../../../api/v1/api.proto")
	if err != nil {
		t.Fatal(err)
	}
	body := regexp.MustCompile(`(?ms)^message ` + message + ` \{$.*?^\}$`).Find(proto)
	for _, field := range regexp.MustCompile(`(?m)^ +[^/\n]* (\w+) = \d+`).FindAllSubmatch(body, -1) {
		names = append(names, string(field[1]))
	}
	if len(names) == 0 {
		t.Fatalf("api.proto has no message %s", message)
	}
	return names
}

// otherValues has a value for each app setting that is not its default.
var otherValues = map[string]string{
	"edit_s": "61", "recall_s": "0", "keep_s": "3600", "keep_messages": "50", "guests": "true", "devices": `"one"`,
	"origins": `"HTTPS://Shop.example.org:443/, http://localhost:3000"`, "reserved_rooms": `"order-*, news"`, "chat_page": "true",
	"stream_unchecked": "true", "user_search": `"users"`, "lock_profiles": "true", "ignore_profile_claims": "true", "link_previews": "true",
	"calls": "true", "e2ee": "true", "turn_urls": `"turn:turn.example.org:3478"`, "locality": "false", "default_rooms": `"general,random"`, "user_invites": "true",
	"guest_search": `"all"`,
}

// TestAppCoversAPI fails when the API gains an app setting or a quota that the provider lacks.
func TestAppCoversAPI(t *testing.T) {
	r := newApp().(*kind[app])
	for _, name := range protoFields(t, "AppSettings") {
		resets := r.defaults[name] != nil && otherValues[name] != ""
		if !slices.Contains(r.settings(), name) || !resets && !slices.Contains(r.kept, name) {
			t.Errorf("the app setting %s needs an attribute and a default in app.go, and an entry in otherValues", name)
		}
	}
	if want := protoFields(t, "Quota"); !slices.Equal(quotas, want) {
		t.Errorf("quotas is %v, but the API has %v", quotas, want)
	}
}

func shopApp(attributes ...string) string {
	return block("app", "shop", append(attributes, `name = "shop"`)...)
}

// TestRemovedAppSettings sets every setting and removes it again, which must give the app as it was created.
func TestRemovedAppSettings(t *testing.T) {
	w := newWorkspace(startMesh(t, "--regions", "fra"))
	w.apply(shopApp())
	fresh := w.run("apps", "show", "shop", "--json")
	var all []string
	for name, value := range otherValues {
		all = append(all, name+" = "+value)
	}
	w.apply(shopApp(all...))
	w.shows("apps show shop", `"guests":true`, `"recall_s":0`, `"user_search":"users"`, `"lock_profiles":true`, `"ignore_profile_claims":true`,
		`"link_previews":true`, `!"locality":true`, `"origins":"https://shop.example.org,http://localhost:3000"`)
	w.has(w.apply(shopApp()), "guests = true -> false")
	if got := w.run("apps", "show", "shop", "--json"); got != fresh {
		t.Fatalf("the app is %s, want %s", got, fresh)
	}
}

// TestRemovedProtections requires that only an explicit false turns encryption at rest off, or early delivery on.
func TestRemovedProtections(t *testing.T) {
	w := newWorkspace(startMesh(t, "--regions", "fra"))
	w.apply(shopApp("sealed = true", "no_early_delivery = true"))
	w.apply(shopApp("guests = true"))
	w.shows("apps show shop", `"sealed":true`, `"no_early_delivery":true`, `"guests":true`)
	w.apply(shopApp("sealed = false", "no_early_delivery = false"))
	w.shows("apps show shop", `"sealed":false`, `!"no_early_delivery"`)
}

// TestUnmanagedAppSettings changes settings outside Terraform.
func TestUnmanagedAppSettings(t *testing.T) {
	w := newWorkspace(startMesh(t, "--regions", "fra"))
	w.apply(shopApp("keep_messages = 5"))
	w.run("apps", "set", "shop", "--guests", "--devices", "one")
	w.write("main.tf", shopApp("keep_messages = 6"))
	w.terraform("", "plan", "-out", "saved")
	w.run("apps", "set", "shop", "--devices", "kind")
	w.terraform("", "apply", "saved")
	w.shows("apps show shop", `"guests":true`, `"devices":"kind"`, `"keep_messages":6`)

	// The configuration takes over a setting that already has its value.
	w.apply(shopApp("keep_messages = 6", "guests = true"))
	w.apply(shopApp("keep_messages = 6", "guests = true", "lifecycle { ignore_changes = all }"))
	w.shows("apps show shop", `"guests":true`, `"keep_messages":6`)
	w.apply(shopApp())
	w.shows("apps show shop", `"guests":false`, `"devices":"kind"`, `"keep_messages":0`)
}

// TestRemovedSettings removes settings of the other resources.
func TestRemovedSettings(t *testing.T) {
	w := newWorkspace(startMesh(t, "--regions", "fra"))
	config := func(hook, bot, key, token, rule string) string {
		return block("webhook", "crm", `app = "demo"`, `name = "crm"`, `url = "http://127.0.0.1:8080/crm"`, hook) +
			block("bot", "helper", `app = "demo"`, `name = "helper"`, `url = "http://127.0.0.1:8080/v1"`, `model = "large"`, bot) +
			block("key", "search", `app = "demo"`, `name = "search"`, key) + block("join_token", "pop", `region = "fra"`, token) +
			block("rule", "eu", `app = "demo"`, `pattern = "eu/*"`, `homes = ["fra"]`, rule)
	}
	w.apply(config("events = [\"edit\"]\nbatch = 7\nbefore_send = false", "max_output_tokens = 77", `scopes = ["read"]`, "many = false", `survive = "node"`))
	w.shows("webhooks list demo", `"batch":7`)
	w.shows("bots list demo", `"max_output_tokens":77`)
	w.has(w.apply(config("", "", "", "", "")), "1 added, 4 changed, 1 destroyed", "starling_key.search must be replaced")
	w.shows("webhooks list demo", `!"batch":7`, `!"edit"`)
	w.shows("bots list demo", `!"max_output_tokens":77`)
}

// TestInvalidPlan requires that mistakes fail the plan, so that nothing is applied.
func TestInvalidPlan(t *testing.T) {
	w := newWorkspace(startMesh(t, "--regions", "fra"))
	var config strings.Builder
	var refusals []string
	for i, c := range []struct{ kind, attributes, refusal string }{
		{"app", `devices = "two"`, `invalid devices "two"`},
		{"app", `keep_s = -1`, `invalid keep_s -1`},
		{"app", `quota = { send = 5 }`, `invalid quota "send"`},
		{"app", `origins = "shop.example.org"`, `invalid origin "shop.example.org"`},
		{"key", `app = "demo"; scopes = ["write"]`, `invalid scope "write"`},
		{"webhook", `app = "demo"; url = "http://127.0.0.1/"; events = ["messages"]`, `invalid event "messages"`},
		{"webhook", `app = "demo"; url = "http://127.0.0.1/"; before_send = true`, `invalid within_ms 0`},
		{"filter", `app = "demo"`, "at least one word"},
		{"room", `app = "demo"; owner = "ann"; access = "Group"`, `invalid access "Group"`},
		{"site", `apps = ["demo"]; nodes = 2`, "invalid nodes 2"},
	} {
		label := "r" + string(rune('a'+i))
		config.WriteString(block(c.kind, label, append(strings.Split(c.attributes, "; "), `name = "`+label+`"`)...))
		refusals = append(refusals, c.refusal)
	}
	config.WriteString(block("identity_provider", "i", `app = "demo"`, `issuer = "i"`, `jwks_uri = "http://127.0.0.1/keys"`, "audiences = []"))
	config.WriteString(block("push", "p", `app = "demo"`, `fcm = { service_account = "key.json" }`))
	config.WriteString(block("join_token", "t", `region = "fra"`, "life_s = 9999999"))
	w.refuses(config.String(), append(refusals, "audiences is empty", "JSON key file", "invalid life_s 9999999")...)
}

// TestListsMatchCluster compares the provider's lists of values with those in the cluster's errors.
func TestListsMatchCluster(t *testing.T) {
	m := startMesh(t, "--regions", "fra").api()
	hook := fields{"name": "h", "kind": heard, "url": "http://127.0.0.1/", "events": []string{"none"}}
	for want, err := range map[string]error{
		strings.Join(eventKinds, ", "): m.call(t.Context(), "HookService/SetHook", fields{"app": "demo", "hook": hook}, &struct{}{}),
		strings.Join(scopes, ", "):     m.call(t.Context(), "AppService/CreateKey", fields{"app": "demo", "keyId": "k", "scopes": []string{"none"}}, &struct{}{}),
	} {
		if err == nil || !strings.Contains(err.Error(), "one of "+want+" (") {
			t.Errorf("the provider has %s, but the cluster says: %v", want, err)
		}
	}
}

package main

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"strings"
	"testing"
)

func (w *workspace) privateKey(key any, err error) string {
	w.must("", err)
	der, err := x509.MarshalPKCS8PrivateKey(key)
	return w.must(string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der})), err)
}

// TestPush sets up, repairs, reduces, imports and destroys an app's push settings.
func TestPush(t *testing.T) {
	w := newWorkspace(startMesh(t, "--regions", "fra"))
	w.write("key.p8", w.privateKey(ecdsa.GenerateKey(elliptic.P256(), rand.Reader)))
	account, err := json.Marshal(fields{
		"type": "service_account", "project_id": "shop-app", "private_key_id": "1", "private_key": w.privateKey(rsa.GenerateKey(rand.Reader, 2048)),
		"client_email": "push@shop-app.example.org", "token_uri": "http://127.0.0.1:8080/token",
	})
	w.write("account.json", w.must(string(account), err))
	config := func(attributes ...string) string { return block("push", "demo", append(attributes, `app = "demo"`)...) }
	const (
		web    = `webpush = { subject = "mailto:ops@example.org" }`
		apple  = `apns = { key = file("key.p8"), key_id = "ABCDEFGHIJ", team_id = "KLMNOPQRST", topic = "org.example.shop", url = "http://127.0.0.1:8080/" }`
		google = `fcm = { service_account = file("account.json"), url = "http://127.0.0.1:8080" }`
	)
	configure := func(change fields) {
		change["app"] = "demo"
		w.must("", w.api().call(t.Context(), "PushService/ConfigurePush", change, &struct{}{}))
	}
	w.has(w.apply(config(apple, google, `privacy = "sender"`)), "!PRIVATE KEY")
	full := config(web, apple, google, `privacy = "sender"`)
	w.apply(full)
	w.has(w.terraform("", "show"), `webpush_public_key = "B`)
	configure(fields{"remove": []string{"fcm"}, "privacy": "text"})
	w.apply(full)
	w.shows("push show --app demo", `"privacy":"sender"`, "ops@example.org", "org.example.shop", "shop-app")

	// The sender's key pair of RFC 8291.
	const private, public = "yfWPiYE-n46HLnH0KqZOF1fJJU3MYrct3AELtAQ-oRw", "BP4z9KsN6nGRTbVYI_c7VJSPQTBtkgcy27ml"
	imported := config(strings.Replace(web, " }", `, private_key = "`+private+`" }`, 1), strings.Replace(apple, " }", `, other_topics = ["org.example.beta"] }`, 1), google, `privacy = "sender"`)
	w.has(w.apply(imported), "!"+private)
	configure(fields{"webpush": fields{"subject": "mailto:ops@example.org", "privateKey": w.privateKey(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))}})
	w.apply(imported)
	w.shows("push show --app demo", public, "org.example.beta")
	w.apply(config(apple))
	w.shows("push show --app demo", `"privacy":"default"`, "!ops@example.org", "org.example.shop", "!shop-app")

	configure(fields{"webpush": fields{"subject": "mailto:other@example.org"}, "privacy": "none"})
	w.terraform("", "state", "rm", "starling_push.demo")
	w.terraform("", "import", "starling_push.demo", "demo")
	w.apply(config(apple))
	w.apply("")
	w.shows("push show --app demo", `"privacy":"none"`, "other@example.org", "!org.example.shop")
	w.apply(config(`privacy = "text"`))
	w.apply("")
	w.shows("push show --app demo", `"privacy":"default"`)
}

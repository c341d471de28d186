package tenant

import (
	"strings"
	"testing"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/wire"
)

func TestOriginsMatchWhatBrowsersSend(t *testing.T) {
	for entry, sent := range map[string]string{
		"https://app.example.org/":        "https://app.example.org",
		"HTTPS://App.Example.ORG":         "https://app.example.org",
		"https://app.example.org:443":     "https://app.example.org",
		"http://localhost:80/":            "http://localhost",
		"http://localhost:443":            "http://localhost:443",
		"http://localhost:03000":          "http://localhost:3000",
		"https://a.test, https://b.test":  "https://b.test",
		"https://*.Example.org:443/":      "https://chat.example.org",
		"https://Bücher.example":          "https://xn--bcher-kva.example",
		"https://*.bücher.example":        "https://shop.xn--bcher-kva.example",
		"http://[0:0:0:0:0:0:0:1]:8080":   "http://[::1]:8080",
		"http://192.168.1.7:3000":         "http://192.168.1.7:3000",
		"http://my_app.test":              "http://my_app.test",
		"Capacitor://localhost/":          "capacitor://localhost",
		"chrome-extension://abcdefghijkl": "chrome-extension://abcdefghijkl",
		"app://.":                         "app://.",
	} {
		var app directory.App
		if err := applySetting(&app.Settings, "origins="+entry); err != nil || !app.Takes(sent) || app.Takes("https://other.test") {
			t.Errorf("%q is stored as %q (%v), which must match only %q", entry, app.Origins, err, sent)
		}
	}
}

func TestOriginsThatCannotMatchAreRefused(t *testing.T) {
	for want, entries := range map[string][]string{
		"empty list":     {"*"},
		"public suffix":  {"https://*.com", "https://*.co.uk"},
		"origin null":    {"null", "file://", "file:///index.html"},
		"scheme://host":  {"example.org", "*.example.org", "localhost:3000", " ", ",", "https://a.test,"},
		"scheme of the":  {"wss://a.test", "htps://a.test"},
		"path":           {"https://a.test/chat", "https://a.test/*", "https://a.test?x", "https://a.test https://b.test/x"},
		"first label":    {"https://*", "https://chat-*.a.test", "https://a.*.test", "https://*a.test", "https://*.*.test", "http://localhost:*"},
		"the host must":  {"https://", "https://*.", "https://.a.test", "https://me@a.test", "http://127.1", "http://*.0.0.1", "http://[1.2.3.4]", "ionic://"},
		"between 1 and ": {"http://a.test:0", "http://a.test:70000", "http://a.test:x"},
	} {
		for _, entry := range entries {
			if got, err := normalizeOrigins(entry); wire.Code(err) != wire.CodeBadRequest || !strings.Contains(err.Error(), want) {
				t.Errorf("%q: got %q, %v; want an error with %q", entry, got, err, want)
			}
		}
	}
}

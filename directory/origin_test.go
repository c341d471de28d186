package directory

import (
	"strings"
	"testing"
)

func TestOrigins(t *testing.T) {
	for origins, code := range map[string]string{
		"":                        "",
		"https://app.example.org": "",
		"https://app.example.org,http://localhost:3000": "",
		"https://[::1]:8443":                            "",
		"https://app.example.org/":                      CodeBadRequest,
		"https://App.example.org":                       CodeBadRequest,
		"https://app.example.org:443":                   CodeBadRequest,
		"http://app.example.org:80":                     CodeBadRequest,
		"https://a@app.example.org":                     CodeBadRequest,
		"app.example.org":                               CodeBadRequest,
		"https://*.example.org?":                        CodeBadRequest,
		"*":                                             CodeBadRequest,
		"null":                                          CodeBadRequest,
		"https://a.test,":                               CodeBadRequest,
		strings.Repeat("https://a.test,", 16) + "https://a.test": CodeTooMany,
	} {
		got := ""
		if r := checkOrigins(App{Settings: Settings{Origins: origins}}); r != nil {
			got = r.Code
		}
		if got != code {
			t.Errorf("%q is refused with %q, want %q", origins, got, code)
		}
	}
	some := App{Settings: Settings{Origins: "https://a.test,https://b.test"}}
	for origin, want := range map[string]bool{"https://b.test": true, "https://c.test": false, "": false, "https://a.test,https://b.test": false} {
		if some.Takes(origin) != want {
			t.Errorf("Takes(%q) = %v", origin, !want)
		}
	}
	if !(App{}).Takes("https://c.test") {
		t.Error("an app without origins refuses an origin")
	}
}

func TestWildcardAndAppOrigins(t *testing.T) {
	a := App{Settings: Settings{Origins: "https://*.example.org,http://*.dev.test:3000,capacitor://localhost,safari-web-extension://ab-12"}}
	if r := checkOrigins(a); r != nil {
		t.Fatal(r)
	}
	for origin, want := range map[string]bool{
		"https://chat.example.org": true, "https://a.b.example.org": true, "http://x.dev.test:3000": true,
		"capacitor://localhost": true, "safari-web-extension://AB-12": true,
		"https://example.org": false, "https://.example.org": false, "https://badexample.org": false,
		"http://chat.example.org": false, "https://chat.example.org:8443": false, "http://x.dev.test": false,
		"https://chat.example.org.other.test": false, "https://other.test/.example.org": false,
		"ionic://localhost": false, "null": false,
	} {
		if a.Takes(origin) != want {
			t.Errorf("Takes(%q) = %v, want %v", origin, !want, want)
		}
	}
}

package provider_test

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/feature/push/provider"
	"github.com/starling-im/starling/internal/feature/push/pushtest"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func newP8(curve elliptic.Curve) string {
	return pushtest.PEM(must(ecdsa.GenerateKey(curve, rand.Reader)))
}

// withField returns a service account file with one field replaced.
func withField(file, name string, value any) string {
	fields := map[string]any{}
	_ = json.Unmarshal([]byte(file), &fields)
	fields[name] = value
	return string(must(json.Marshal(fields)))
}

func TestSubjectMustBeReal(t *testing.T) {
	key := must(provider.GenerateVAPIDKey())
	for subject, valid := range map[string]bool{
		"mailto:ops@example.com": true, "https://example.com/contact": true,
		"": false, "ops@example.com": false, "mailto: ops@example.com": false, "mailto:<ops@example.com>": false, "mailto:mailto:ops@example.com": false,
		"mailto:admin@localhost": false, "mailto:a@chat.local": false, "https://localhost:7400": false, "https://192.0.2.1": false, "http://example.com": false,
	} {
		if _, err := provider.NewVAPID(subject, key); (err == nil) != valid {
			t.Errorf("%q: %v", subject, err)
		}
	}
}

func TestWrongAPNsSettings(t *testing.T) {
	good := *pushtest.New().Setup().APNs
	lines := strings.Split(good.Key, "\n")
	for want, change := range map[string]func(*admin.APNsSetup){
		"not complete PEM":  func(s *admin.APNsSetup) { s.Key = s.Key[:100] },
		"is damaged":        func(s *admin.APNsSetup) { s.Key = strings.Replace(s.Key, lines[1]+"\n", "", 1) },
		"is a certificate":  func(s *admin.APNsSetup) { s.Key = strings.ReplaceAll(s.Key, "PRIVATE KEY", "CERTIFICATE") },
		"unencrypted":       func(s *admin.APNsSetup) { s.Key = strings.ReplaceAll(s.Key, "PRIVATE KEY", "ENCRYPTED PRIVATE KEY") },
		"not a P-256 key":   func(s *admin.APNsSetup) { s.Key = newP8(elliptic.P384()) },
		"larger than 16384": func(s *admin.APNsSetup) { s.Key += strings.Repeat("\n", provider.MaxKeyFileBytes) },
		`key ID "abc"`:      func(s *admin.APNsSetup) { s.KeyID = "abc" },
		`team ID ""`:        func(s *admin.APNsSetup) { s.TeamID = "" },
		`topic "a.b\r\nX"`:  func(s *admin.APNsSetup) { s.Topic = "a.b\r\nX" },
		"have no query":     func(s *admin.APNsSetup) { s.URL += "/?" },
	} {
		setup := good
		change(&setup)
		if _, err := provider.NewAPNsKey(setup); !strings.Contains(fmt.Sprint(err), want) || strings.Contains(fmt.Sprint(err), lines[2][:16]) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestWrongServiceAccounts(t *testing.T) {
	good := pushtest.New().Setup().FCM.ServiceAccount
	for want, file := range map[string]string{
		"not a JSON key file":         good[:500],
		"is google-services.json":     `{"project_info": {"project_id": "a"}, "client": []}`,
		`the type "authorized_user"`:  withField(good, "type", "authorized_user"),
		`invalid project_id "../x"`:   withField(good, "project_id", "../x"),
		`invalid client_email ""`:     withField(good, "client_email", ""),
		"not complete PEM":            withField(good, "private_key", "..."),
		"not an RSA key":              withField(good, "private_key", newP8(elliptic.P256())),
		"token_uri of the service ac": withField(good, "token_uri", "oauth.test"),
	} {
		if _, err := provider.NewServiceAccount(admin.FCMSetup{ServiceAccount: file}); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

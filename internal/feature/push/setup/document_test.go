package setup

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http/httptest"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/hook"
	"github.com/starling-im/starling/internal/feature/push/provider"
	"github.com/starling-im/starling/internal/feature/push/pushtest"
)

func applied(t *testing.T, d document, c admin.PushChange) (document, Settings) {
	t.Helper()
	d, err := d.apply(c)
	if err != nil {
		t.Fatal(err)
	}
	s, err := d.settings()
	if err != nil {
		t.Fatal(err)
	}
	return d, s
}

func TestGeneratedKeysNeverChange(t *testing.T) {
	d, first := applied(t, document{}, pushtest.New().Setup())
	d, off := applied(t, d, admin.PushChange{Remove: []string{"webpush", "apns"}, Privacy: "none"})
	if got := off.forClients(); got.Key != "" || !slices.Equal(got.Providers, []string{"fcm", "other"}) || off.Privacy != "none" || d.APNs != nil {
		t.Errorf("after removing two providers: %+v, privacy %q", got, off.Privacy)
	}
	_, again := applied(t, d, admin.PushChange{WebPush: &admin.WebPushSetup{Subject: "https://example.org"}, Privacy: "default"})
	if again.forClients().Key != first.forClients().Key || !bytes.Equal(again.DeviceKey, first.DeviceKey) || again.Privacy != "" {
		t.Errorf("the keys changed, or the privacy level %q is set", again.Privacy)
	}
	if _, other := applied(t, document{}, pushtest.New().Setup()); other.forClients().Key == first.forClients().Key || bytes.Equal(other.DeviceKey, first.DeviceKey) {
		t.Error("two apps have the same key")
	}
	if got, _ := json.Marshal(Settings{}.forClients()); string(got) != `{"key":"","providers":[]}` {
		t.Errorf("without settings, clients get %s", got)
	}
}

func TestImportedVAPIDKey(t *testing.T) {
	source, want := applied(t, document{}, pushtest.New().Setup())
	key, err := ecdsa.ParseRawPrivateKey(elliptic.P256(), source.VAPIDKey)
	if err != nil {
		t.Fatal(err)
	}
	importing := func(text string) admin.PushChange {
		return admin.PushChange{WebPush: &admin.WebPushSetup{Subject: pushtest.Subject, PrivateKey: text}}
	}
	const parameters = "-----BEGIN EC PARAMETERS-----\nBggqhkjOPQMBBw==\n-----END EC PARAMETERS-----\n"
	generated, _ := applied(t, document{}, importing(""))
	for _, text := range []string{
		base64.RawURLEncoding.EncodeToString(source.VAPIDKey), base64.StdEncoding.EncodeToString(source.VAPIDKey) + "\r\n",
		pushtest.PEM(key), parameters + pushtest.PEM(key),
	} {
		d, _ := applied(t, generated, importing(text))
		if _, got := applied(t, d, importing("")); got.forClients().Key != want.forClients().Key {
			t.Errorf("the key %q was not imported and kept", text)
		}
	}
	for _, text := range []string{want.forClients().Key, strings.Repeat("A", 43), "vapid.pem", parameters, "\n"} {
		if _, err := generated.apply(importing(text)); err == nil || strings.Contains(err.Error(), text) {
			t.Errorf("%q: got %v, want an error that does not quote it", text, err)
		}
	}
}

func TestWrongChanges(t *testing.T) {
	for want, c := range map[string]admin.PushChange{
		`privacy level "all"`:           {Privacy: "all"},
		`remove the provider "gcm"`:     {Remove: []string{"gcm"}},
		"both sets up and removes apns": {APNs: new(admin.APNsSetup), Remove: []string{"apns"}},
	} {
		if _, err := (document{}).apply(c); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

// Endpoints, replaced servers and the token_uri all obey hook_networks. The only address in
// this test is that of its own server.
func TestAddressRulesApplyToAllProviders(t *testing.T) {
	mocks := pushtest.New()
	server := httptest.NewUnstartedServer(mocks)
	mocks.URL = "http://" + server.Listener.Addr().String()
	server.Start()
	defer server.Close()
	_, s := applied(t, document{}, mocks.Setup())
	if urls := s.Credentials.CustomURLs(); len(urls) != 3 {
		t.Errorf("the URLs to check are %q", urls)
	}
	send := func(providerName string, networks ...netip.Prefix) provider.Result {
		client := hook.NewOutboundClient(networks, nil, nil)
		defer client.CloseIdleConnections()
		return provider.NewSender(provider.Config{Transport: client.Transport, NotAllowed: hook.ErrNotAllowed}).Send(t.Context(), s.Credentials, mocks.NewDevice(providerName), provider.Notification{})
	}
	for _, providerName := range []string{provider.WebPush, provider.APNs, provider.FCM} {
		if r := send(providerName); r.Outcome != provider.Rejected || !strings.Contains(r.Reason, "hook_networks") || mocks.Exchanges()+len(mocks.All()) > 0 {
			t.Errorf("%s: %+v", providerName, r)
		}
	}
	for _, providerName := range []string{provider.WebPush, provider.FCM} {
		if r := send(providerName, netip.MustParsePrefix("127.0.0.0/8"), netip.MustParsePrefix("::1/128")); r.Outcome != provider.Sent {
			t.Errorf("%s in an allowed network: %+v", providerName, r)
		}
	}
}

//go:build e2e && unix

package docs_test

import (
	"encoding/json"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/starling-im/starling/internal/feature/push/provider"
	"github.com/starling-im/starling/internal/feature/push/pushtest"
)

// setUpPush runs the page on push. Its only device is at a mock on loopback.
func setUpPush(t *testing.T, page *document) {
	mocks := pushtest.New()
	server := httptest.NewUnstartedServer(mocks)
	mocks.URL = "http://" + server.Listener.Addr().String()
	laptop, setup := mocks.NewDevice(provider.WebPush), mocks.Setup()
	server.Start()
	defer server.Close()
	subscription, err := json.Marshal(map[string]any{"endpoint": laptop.Address, "keys": map[string]string{"p256dh": laptop.P256dh, "auth": laptop.Auth}})
	if err != nil {
		t.Fatal(err)
	}
	dir, _, run := installed(t, page, 1)
	for name, text := range map[string]string{"AuthKey_ABC123DEFG.p8": setup.APNs.Key, "service-account.json": setup.FCM.ServiceAccount, "subscription.json": string(subscription)} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	mesh := run("cluster")
	mesh.wait(t, "chat lobby")
	for _, step := range []struct{ name, want string }{
		{"webpush", "public key B"}, {"apns", "team DEF123GHIJ, key ABC123DEFG"}, {"fcm", "project " + pushtest.ProjectID},
		{"register", "laptop"}, {"test", "HTTP 201"}, {"remove", "removed device laptop"}, {"preferences", "22:00-07:00"},
		{"privacy", "privacy  sender"}, {"other", "huawei:0123"},
	} {
		shell := run(step.name)
		shell.end(t)
		shell.wait(t, step.want)
		if strings.Contains(shell.text(), "PRIVATE KEY") || strings.Contains(shell.text(), laptop.Address) {
			t.Errorf("step %s shows a secret:\n%s", step.name, shell.text())
		}
	}
	if got := mocks.Received(laptop); len(got) != 1 || got[0].User != "alice" {
		t.Errorf("the browser received %+v", got)
	}
	mesh.interrupt(t)
}

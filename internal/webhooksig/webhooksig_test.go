package webhooksig

import (
	"net/http"
	"testing"
	"time"

	standardwebhooks "github.com/standard-webhooks/standard-webhooks/libraries/go"
)

// An independent library verifies a request with either secret, and with no other secret or body.
func TestSignatures(t *testing.T) {
	secrets := [][]byte{[]byte("the new secret of the hook"), []byte("the old secret of the hook")}
	body := []byte(`{"a":1}`)
	h := http.Header{}
	Sign(h, "1", time.Now(), body, secrets...)
	for i, secret := range append(secrets, []byte("another secret altogether")) {
		v, err := standardwebhooks.NewWebhookRaw(secret)
		if err != nil {
			t.Fatal(err)
		}
		if err := v.Verify(body, h); (err == nil) != (i < 2) {
			t.Errorf("secret %d: %v", i, err)
		}
		if err := v.Verify([]byte(`{"a":2}`), h); err == nil {
			t.Errorf("secret %d verifies another body", i)
		}
	}
}

// Package webhooksig signs HTTP requests as the Standard Webhooks specification describes.
// Its tests verify the signatures with the library that receivers use.
package webhooksig

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"net/http"
	"strconv"
	"strings"
	"time"
)

// Sign sets the headers Webhook-Id, Webhook-Timestamp and Webhook-Signature. The last has one
// signature for each key, so that a receiver can verify a request during a key rotation.
func Sign(h http.Header, id string, now time.Time, body []byte, keys ...[]byte) {
	timestamp := strconv.FormatInt(now.Unix(), 10)
	signatures := make([]string, len(keys))
	for i, key := range keys {
		mac := hmac.New(sha256.New, key)
		mac.Write([]byte(id + "." + timestamp + "."))
		mac.Write(body)
		signatures[i] = "v1," + base64.StdEncoding.EncodeToString(mac.Sum(nil))
	}
	h.Set("Webhook-Id", id)
	h.Set("Webhook-Timestamp", timestamp)
	h.Set("Webhook-Signature", strings.Join(signatures, " "))
}

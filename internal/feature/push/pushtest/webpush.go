package pushtest

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"crypto/ecdh"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"errors"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"time"

	"github.com/starling-im/starling/internal/feature/push/provider"
)

const (
	webPushPath     = "/push/"
	maxPayloadBytes = 4096
)

var (
	vapidHeader = regexp.MustCompile(`^vapid t=([\w.-]+), ?k=([\w-]+)$`)
	topicHeader = regexp.MustCompile(`^[\w-]{0,32}$`)
)

func (p *Providers) serveWebPush(w http.ResponseWriter, r *http.Request, body []byte) {
	origin := p.url(r.Host)
	d, known := p.find(origin+r.URL.Path, provider.WebPush, provider.UnifiedPush)
	_, ttlErr := strconv.ParseUint(r.Header.Get("TTL"), 10, 31)
	var f Failure
	switch {
	case !known:
		f = Failure{Status: http.StatusNotFound, Reason: "no such subscription"}
	case len(body) > maxPayloadBytes:
		f = Failure{Status: http.StatusRequestEntityTooLarge, Reason: "the body is too large"}
	case ttlErr != nil, !topicHeader.MatchString(r.Header.Get("Topic")), r.Header.Get("Content-Encoding") != "aes128gcm",
		!slices.Contains([]string{"", "very-low", "low", "normal", "high"}, r.Header.Get("Urgency")):
		f = Failure{Status: http.StatusBadRequest, Reason: "invalid TTL, Topic, Urgency or Content-Encoding"}
	default:
		f = p.checkVAPID(r.Header.Get("Authorization"), origin, d.Address)
	}
	if f.Status == 0 {
		got, err := Push{Address: d.Address}, error(nil)
		if got.Payload, err = decrypt(body, d.key, d.auth); err != nil || json.Unmarshal(got.Payload, &got.Notification) != nil {
			f = Failure{Status: http.StatusBadRequest, Reason: "the device could not read this"}
		} else {
			f = p.accept(w, r, got, Failure{Status: http.StatusGone, Reason: "the subscription has expired"})
		}
	}
	if f.Status != 0 {
		http.Error(w, f.Reason, f.Status)
		return
	}
	w.WriteHeader(http.StatusCreated)
}

// checkVAPID checks an Authorization header. A subscription is bound to the first key that sends to it.
func (p *Providers) checkVAPID(header, origin, address string) Failure {
	match := vapidHeader.FindStringSubmatch(header)
	if match == nil {
		return Failure{Status: http.StatusUnauthorized, Reason: "no VAPID authorization"}
	}
	point, _ := base64.RawURLEncoding.DecodeString(match[2])
	key, err := ecdsa.ParseUncompressedPublicKey(elliptic.P256(), point)
	if err != nil {
		return Failure{Status: http.StatusForbidden, Reason: "invalid VAPID key"}
	}
	c, signed := verify(match[1], key)
	if left := time.Until(time.Unix(c.Exp, 0)); !signed || c.Aud != origin || c.Sub == "" || left <= 0 || left > 24*time.Hour {
		return Failure{Status: http.StatusForbidden, Reason: "invalid VAPID token"}
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	d := p.devices[address]
	if d.vapidKey != "" && d.vapidKey != match[2] {
		return Failure{Status: http.StatusForbidden, Reason: "the subscription belongs to another VAPID key"}
	}
	d.vapidKey = match[2]
	return Failure{}
}

// decrypt reads a message of one record, with HKDF spelled out as in RFC 8291, section 3.4.
func decrypt(body []byte, key *ecdh.PrivateKey, auth []byte) ([]byte, error) {
	const keyAt, recordAt = 21, 86
	if len(body) < recordAt || body[keyAt-1] != recordAt-keyAt {
		return nil, errors.New("invalid header")
	}
	sender, err := ecdh.P256().NewPublicKey(body[keyAt:recordAt])
	if err != nil {
		return nil, err
	}
	mac := func(key []byte, parts ...[]byte) []byte {
		h := hmac.New(sha256.New, key)
		h.Write(slices.Concat(parts...))
		return h.Sum(nil)
	}
	material := mac(mac(auth, must(key.ECDH(sender))), []byte("WebPush: info\x00"), key.PublicKey().Bytes(), sender.Bytes(), []byte{1})
	secret := mac(body[:16], material)
	gcm := must(cipher.NewGCM(must(aes.NewCipher(mac(secret, []byte("Content-Encoding: aes128gcm\x00\x01"))[:16]))))
	padded, err := gcm.Open(nil, mac(secret, []byte("Content-Encoding: nonce\x00\x01"))[:12], body[recordAt:], nil)
	plaintext, last := bytes.CutSuffix(bytes.TrimRight(padded, "\x00"), []byte{2})
	if err != nil || !last {
		return nil, errors.New("invalid record")
	}
	return plaintext, nil
}

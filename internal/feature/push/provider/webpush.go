package provider

import (
	"cmp"
	"context"
	"crypto/ecdh"
	"crypto/rand"
	"encoding/json"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/golang-jwt/jwt/v5"
)

const (
	// vapidLifetime is half of what RFC 8292 allows, because clocks differ.
	// A token is reused for half of it.
	vapidLifetime = 12 * time.Hour
	// maxVAPIDTokens limits the cached tokens, since users choose their push servers.
	maxVAPIDTokens = 4096
)

type vapidAudience struct {
	key    keyID
	origin string
}

func (s *Sender) sendWebPush(ctx context.Context, v *VAPID, d Device, n Notification) Result {
	body, err := webPushBody(d, n)
	if err != nil {
		return rejected("%v", err)
	}
	signed, err := s.vapidToken(v, d.Origin())
	if err != nil {
		return rejected("cannot sign the request: %v", err)
	}
	header := http.Header{}
	header.Set("Authorization", "vapid t="+signed+", k="+v.PublicKey)
	header.Set("Content-Encoding", "aes128gcm")
	header.Set("Content-Type", "application/octet-stream")
	header.Set("TTL", strconv.Itoa(int(TTL.Seconds())))
	header.Set("Urgency", "high")
	if n.Clear || n.Quiet {
		header.Set("Urgency", "normal")
	}
	if topic := n.collapseID(); topic != "" {
		header.Set("Topic", topic)
	}
	a, err := post(ctx, s.cfg.Transport, d.Address, header, body)
	if err != nil {
		return s.unanswered(err)
	}
	r := a.result(s.cfg.Now(), webPushReason(a))
	if a.status == http.StatusNotFound || a.status == http.StatusGone {
		r.Outcome = Gone
	}
	return r
}

func webPushBody(d Device, n Notification) ([]byte, error) {
	payload, err := fit(n, maxWebPushPlaintext, func(n Notification) []byte { return encodeJSON(n) })
	if err != nil {
		return nil, err
	}
	receiver, auth, err := d.subscriptionKeys()
	if err != nil {
		return nil, err
	}
	ephemeral, err := ecdh.P256().GenerateKey(rand.Reader)
	if err != nil {
		return nil, err
	}
	salt := make([]byte, saltBytes)
	rand.Read(salt)
	return encrypt(payload, receiver, auth, ephemeral, salt)
}

func (s *Sender) vapidToken(v *VAPID, origin string) (string, error) {
	audience, now := vapidAudience{v.id, origin}, s.cfg.Now()
	s.mu.Lock()
	cached := s.vapidTokens[audience]
	s.mu.Unlock()
	if cached.valid(now) {
		return cached.text, nil
	}
	claims := jwt.MapClaims{"aud": origin, "exp": now.Add(vapidLifetime).Unix(), "sub": v.Subject}
	signed, err := jwt.NewWithClaims(jwt.SigningMethodES256, claims).SignedString(v.key)
	if err != nil {
		return "", err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.vapidTokens) >= maxVAPIDTokens {
		clear(s.vapidTokens)
	}
	s.vapidTokens[audience] = token{signed, now, now.Add(vapidLifetime / 2)}
	return signed, nil
}

// webPushReason returns a service's explanation of an error. There is no standard for it:
// services use one of a few JSON fields, or plain text.
func webPushReason(a answer) string {
	var fields struct{ Reason, Message, Error string }
	_ = json.Unmarshal(a.body, &fields)
	reason := cmp.Or(fields.Reason, fields.Message, fields.Error)
	if reason == "" && strings.HasPrefix(a.header.Get("Content-Type"), "text/plain") {
		reason, _, _ = strings.Cut(string(a.body), "\n")
	}
	return reason
}

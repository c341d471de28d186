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
	// bridgedPlaintext limits the payload after a status of 413. A service that forwards through
	// another one, as for Firefox on Android, accepts less than the standard's 4 KiB.
	bridgedPlaintext = 2560
)

type vapidAudience struct {
	key    keyID
	origin string
}

func (s *Sender) sendWebPush(ctx context.Context, v *VAPID, d Device, n Notification) Result {
	signed, err := s.vapidToken(v, d.Origin())
	if err != nil {
		return rejected("cannot sign the request: %v", err)
	}
	header := http.Header{}
	header.Set("Authorization", "vapid t="+signed+", k="+v.PublicKey)
	header.Set("Content-Encoding", "aes128gcm")
	header.Set("Content-Type", "application/octet-stream")
	header.Set("TTL", strconv.Itoa(int(n.ttl().Seconds())))
	header.Set("Urgency", "high")
	if n.Clear || n.Quiet {
		header.Set("Urgency", "normal")
	}
	if topic := n.collapseID(); topic != "" && !isFCMEndpoint(d) {
		header.Set("Topic", topic)
	}
	for limit := maxWebPushPlaintext; ; limit = bridgedPlaintext {
		body, err := webPushBody(d, n, limit)
		if err != nil {
			return rejected("%v", err)
		}
		a, err := post(ctx, s.cfg.Transport, d.Address, header.Clone(), body)
		if err != nil {
			return s.unanswered(err)
		}
		if a.status != http.StatusRequestEntityTooLarge || limit == bridgedPlaintext || len(body) <= bridgedPlaintext {
			return webPushResult(a, s.cfg.Now())
		}
	}
}

// isFCMEndpoint reports whether a subscription is Chrome's. FCM treats a topic as a collapse key:
// it keeps four for a device, and throttles the messages that have one.
func isFCMEndpoint(d Device) bool {
	return strings.HasSuffix(d.Origin(), ".googleapis.com") || strings.HasSuffix(d.Origin(), ".google.com")
}

func webPushResult(a answer, now time.Time) Result {
	r := a.result(now, webPushReason(a))
	switch a.status {
	case http.StatusNotFound, http.StatusGone:
		r.Outcome = Gone
	case http.StatusNotAcceptable: // Microsoft's service throttles with this status
		r.Outcome, r.RetryAfter = Retry, cmp.Or(a.retryAfter(now), throttledDelay)
	}
	return r
}

func webPushBody(d Device, n Notification, limit int) ([]byte, error) {
	payload, err := fit(n, limit, func(n Notification) []byte { return encodeJSON(n) })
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

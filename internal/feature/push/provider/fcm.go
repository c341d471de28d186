package provider

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"github.com/golang-jwt/jwt/v5"
)

const (
	fcmScope = "https://www.googleapis.com/auth/firebase.messaging"
	// maxFCMMessageBytes leaves room for the keys that FCM adds to a payload.
	maxFCMMessageBytes = maxPayloadBytes - 256
	// assertionLifetime is the longest that Google allows, and limits the use of an access token.
	assertionLifetime = time.Hour
	// exchangeRetryDelay is how long a failed token exchange answers for all notifications.
	exchangeRetryDelay = 5 * time.Second
)

// fcmMessage returns a message without its target. On Android it is a data message, which
// the app shows itself. It has no collapse key, because FCM keeps only four for a device.
func fcmMessage(n Notification, now time.Time) []byte {
	data := map[string]string{
		"app": n.App, "user": n.User, "room": n.Room, "seq": strconv.FormatUint(n.Seq, 10), "title": n.Title, "body": n.Body,
		"sender": n.Sender, "badge": strconv.Itoa(n.Badge), "tag": n.Tag, "clear": strconv.FormatBool(n.Clear),
	}
	for name, value := range n.optionalFields() {
		data[name] = fmt.Sprint(value)
	}
	if n.Quiet {
		data["quiet"] = "true"
	}
	priority := "HIGH"
	if n.Clear || n.Quiet { // Android demotes apps whose urgent messages alert nobody
		priority = "NORMAL"
	}
	return encodeJSON(map[string]any{
		"data":    data,
		"android": map[string]string{"priority": priority, "ttl": fmt.Sprintf("%.0fs", n.ttl().Seconds())},
		"apns":    map[string]any{"headers": apnsHeaders(n, now), "payload": map[string]any{"aps": newAPS(n)}},
	})
}

func (s *Sender) sendFCM(ctx context.Context, key *ServiceAccount, d Device, n Notification) Result {
	now := s.cfg.Now()
	message, err := fit(n, maxFCMMessageBytes, func(n Notification) []byte { return fcmMessage(n, now) })
	if err != nil {
		return rejected("%v", err)
	}
	target := "token"
	if d.FID {
		target = "fid"
	}
	body := fmt.Appendf(nil, `{"message":{%q:%s,%s}`, target, encodeJSON(d.Address), message[1:])
	endpoint := cmp.Or(key.URL, googleFCMURL) + "/v1/projects/" + key.ProjectID + "/messages:send"
	account, refused := s.account(key.id), ""
	for {
		bearer, failure := s.accessToken(ctx, account, key, refused)
		if bearer == "" {
			return failure
		}
		header := http.Header{"Authorization": {"Bearer " + bearer}, "Content-Type": {"application/json"}}
		a, err := post(ctx, s.cfg.Transport, endpoint, header, body)
		if err != nil {
			return s.unanswered(err)
		}
		r, code := fcmResult(a, s.cfg.Now())
		if a.status != http.StatusUnauthorized || code == "THIRD_PARTY_AUTH_ERROR" || refused != "" {
			return r
		}
		refused = bearer
	}
}

// fcmResult classifies an answer, and also returns FCM's name for the error.
func fcmResult(a answer, now time.Time) (r Result, code string) {
	var body struct {
		Error struct {
			Message, Status string
			Details         []struct{ ErrorCode string }
		}
	}
	_ = json.Unmarshal(a.body, &body)
	for _, detail := range body.Error.Details {
		code = cmp.Or(code, detail.ErrorCode)
	}
	r = a.result(now, cmp.Or(code, body.Error.Status), body.Error.Message)
	switch {
	case a.status == http.StatusNotFound && code == "UNREGISTERED": // a wrong project or URL gives 404 too
		r.Outcome = Gone
	case a.status == http.StatusTooManyRequests:
		r.RetryAfter = max(r.RetryAfter, throttledDelay)
	}
	return r, code
}

// accessToken returns an access token other than refused, or "" and the reason.
// Concurrent callers share one exchange.
func (s *Sender) accessToken(ctx context.Context, a *account, key *ServiceAccount, refused string) (string, Result) {
	if err := a.acquire(ctx); err != nil {
		return "", s.unanswered(err)
	}
	defer a.release()
	switch now := s.cfg.Now(); {
	case a.token.valid(now) && a.token.text != refused:
		return a.token.text, Result{}
	case now.Before(a.failedUntil) && a.failedUntil.Sub(now) <= exchangeRetryDelay:
		return "", a.failure
	}
	a.token, a.failure = s.exchange(ctx, key)
	if a.token.text == "" {
		a.failure.Reason = "cannot get an access token: " + a.failure.Reason
		if ctx.Err() == nil {
			a.failedUntil = s.cfg.Now().Add(exchangeRetryDelay)
		}
	}
	return a.token.text, a.failure
}

// exchange trades a signed assertion for an access token (RFC 7523).
func (s *Sender) exchange(ctx context.Context, key *ServiceAccount) (token, Result) {
	now := s.cfg.Now()
	unsigned := jwt.NewWithClaims(jwt.SigningMethodRS256, jwt.MapClaims{
		"iss": key.ClientEmail, "scope": fcmScope, "aud": key.TokenURL, "iat": now.Unix(), "exp": now.Add(assertionLifetime).Unix(),
	})
	if key.keyName != "" {
		unsigned.Header["kid"] = key.keyName
	}
	assertion, err := unsigned.SignedString(key.key)
	if err != nil {
		return token{}, rejected("%v", err)
	}
	form := url.Values{"grant_type": {"urn:ietf:params:oauth:grant-type:jwt-bearer"}, "assertion": {assertion}}
	a, err := post(ctx, s.cfg.Transport, key.TokenURL, http.Header{"Content-Type": {"application/x-www-form-urlencoded"}}, []byte(form.Encode()))
	if err != nil {
		return token{}, s.unanswered(err)
	}
	var body struct {
		AccessToken string `json:"access_token"`
		ExpiresIn   int32  `json:"expires_in"`
		Error       string `json:"error"`
		Description string `json:"error_description"`
	}
	_ = json.Unmarshal(a.body, &body)
	if r := a.result(now, body.Error, body.Description); r.Outcome != Sent {
		return token{}, r
	}
	if !fcmToken.MatchString(body.AccessToken) {
		return token{}, Result{Outcome: Retry, Reason: "the answer has no access_token"}
	}
	lifetime := assertionLifetime
	if body.ExpiresIn > 0 {
		lifetime = min(lifetime, time.Duration(body.ExpiresIn)*time.Second)
	}
	return token{body.AccessToken, now, now.Add(lifetime * 9 / 10)}, Result{}
}

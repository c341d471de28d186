package pushtest

import (
	"cmp"
	"encoding/json"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/starling-im/starling/internal/feature/push/provider"
)

const apnsPath = "/3/device/"

// APNsStatus is the status of each reason in Apple's "Handling notification responses from APNs".
var APNsStatus = map[string]int{
	"BadCollapseId": 400, "BadDeviceToken": 400, "BadExpirationDate": 400, "BadMessageId": 400, "BadPriority": 400, "BadTopic": 400,
	"DeviceTokenNotForTopic": 400, "DuplicateHeaders": 400, "IdleTimeout": 400, "InvalidPushType": 400, "MissingDeviceToken": 400,
	"MissingTopic": 400, "PayloadEmpty": 400, "TopicDisallowed": 400,
	"BadCertificate": 403, "BadCertificateEnvironment": 403, "ExpiredProviderToken": 403, "Forbidden": 403, "InvalidProviderToken": 403,
	"MissingProviderToken": 403, "UnrelatedKeyIdInToken": 403, "BadEnvironmentKeyIdInToken": 403, "BadEnvironmentKeyInToken": 403,
	"BadPath": 404, "MethodNotAllowed": 405, "ExpiredToken": 410, "Unregistered": 410, "PayloadTooLarge": 413,
	"TooManyProviderTokenUpdates": 429, "TooManyRequests": 429, "InternalServerError": 500, "ServiceUnavailable": 503, "Shutdown": 503,
}

// apnsConnection is what APNs remembers of a connection.
type apnsConnection struct {
	team, key, token string
	updated          time.Time // when the token was last replaced
}

func (p *Providers) serveAPNs(w http.ResponseWriter, r *http.Request, body []byte) {
	if r.ProtoMajor != 2 {
		http.Error(w, "APNs speaks only HTTP/2", http.StatusHTTPVersionNotSupported)
		return
	}
	d, known := p.find(strings.TrimPrefix(r.URL.Path, apnsPath), provider.APNs)
	reason := p.checkProviderToken(r)
	if reason == "" {
		reason = checkAPNsRequest(r.Header, body, cmp.Or(d.Topic, Topic))
	}
	// Apple's servers each know the devices of one environment, and any other host knows both.
	if reason == "" && (!known || strings.HasSuffix(r.Host, ".apple.com") && strings.Contains(r.Host, "sandbox") != (d.Environment == provider.Sandbox)) {
		reason = "BadDeviceToken"
	}
	f := Failure{Status: APNsStatus[reason], Reason: reason}
	if reason == "" {
		f = p.accept(w, r, Push{Notification: readAPNsPayload(body), Address: d.Address, Payload: body}, Failure{Status: http.StatusGone, Reason: "Unregistered"})
	}
	switch {
	case f.Status == http.StatusGone && !d.expired.IsZero():
		writeJSON(w, f.Status, map[string]any{"reason": f.Reason, "timestamp": d.expired.UnixMilli()})
	case f.Status == http.StatusGone:
		writeJSON(w, f.Status, map[string]any{"reason": f.Reason, "timestamp": time.Now().UnixMilli()})
	case f.Status != 0:
		writeJSON(w, f.Status, map[string]any{"reason": f.Reason})
	}
}

// checkProviderToken returns the reason to refuse a request's token, or "". Any team and key
// ID may use the test key. The rules about connections need a real one.
func (p *Providers) checkProviderToken(r *http.Request) string {
	token, ok := strings.CutPrefix(r.Header.Get("Authorization"), "bearer ")
	if !ok {
		return "MissingProviderToken"
	}
	c, signed := verify(token, &appleKey().PublicKey)
	switch {
	case !signed || len(c.Iss) != 10 || len(c.Kid) != 10:
		return "InvalidProviderToken"
	case time.Since(time.Unix(c.Iat, 0)) > time.Hour:
		return "ExpiredProviderToken"
	case r.RemoteAddr == "":
		return ""
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	switch conn := p.connections[r.RemoteAddr]; {
	case conn == nil:
		p.connections[r.RemoteAddr] = &apnsConnection{team: c.Iss, key: c.Kid, token: token}
	case conn.team != c.Iss:
		return "InvalidProviderToken"
	case conn.key != c.Kid:
		return "UnrelatedKeyIdInToken"
	case conn.token != token && time.Since(conn.updated) < 20*time.Minute:
		return "TooManyProviderTokenUpdates"
	case conn.token != token:
		conn.token, conn.updated = token, time.Now()
	}
	return ""
}

// checkAPNsRequest returns the reason to refuse the headers or the payload, or "".
func checkAPNsRequest(h http.Header, body []byte, topic string) string {
	_, expirationErr := strconv.ParseUint("0"+h.Get("Apns-Expiration"), 10, 32)
	switch kind, priority := h.Get("Apns-Push-Type"), h.Get("Apns-Priority"); {
	case h.Get("Apns-Topic") == "":
		return "MissingTopic"
	case h.Get("Apns-Topic") != topic:
		return "DeviceTokenNotForTopic"
	case kind != "alert" && kind != "background":
		return "InvalidPushType"
	case !slices.Contains([]string{"", "1", "5", "10"}, priority), kind == "background" && priority != "5":
		return "BadPriority"
	case expirationErr != nil:
		return "BadExpirationDate"
	case len(h.Get("Apns-Collapse-Id")) > 64:
		return "BadCollapseId"
	case len(body) == 0:
		return "PayloadEmpty"
	case len(body) > maxPayloadBytes:
		return "PayloadTooLarge"
	}
	return ""
}

func readAPNsPayload(body []byte) provider.Notification {
	var payload struct {
		provider.Notification
		APS struct {
			Alert struct{ Title, Body string }
			Badge int
			Sound string
		}
	}
	_ = json.Unmarshal(body, &payload)
	n := payload.Notification
	n.Title, n.Body, n.Badge, n.Quiet = payload.APS.Alert.Title, payload.APS.Alert.Body, payload.APS.Badge, payload.APS.Sound == "" && !n.Clear
	return n
}

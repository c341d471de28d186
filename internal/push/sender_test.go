package push_test

import (
	"crypto/elliptic"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/internal/push"
	"github.com/starling-im/starling/internal/push/pushtest"
)

var (
	providers = []string{push.WebPush, push.UnifiedPush, push.APNs, push.FCM}
	hello     = push.Notification{App: "demo", User: "bob", Room: "lobby", Seq: 7, Title: "Lobby", Body: `<b>"hi" 語`, Sender: "alice", Badge: 3, Tag: strings.Repeat("a-_0", 8)}
)

// world is a sender and the mocks, in virtual time.
type world struct {
	*pushtest.Providers
	t      *testing.T
	sender *push.Sender
	creds  push.Credentials
	skew   time.Duration // of the sender's clock
}

func inWorld(t *testing.T, test func(*world)) {
	synctest.Test(t, func(t *testing.T) {
		w := &world{Providers: pushtest.New(), t: t}
		w.creds = w.Credentials()
		w.sender = push.NewSender(push.Config{Transport: w.Providers, Now: func() time.Time { return time.Now().Add(w.skew) }})
		test(w)
	})
}

// expect sends n and checks the outcome, and that the reason contains a text.
func (w *world) expect(d push.Device, n push.Notification, outcome push.Outcome, reason string) push.Result {
	w.t.Helper()
	r := w.sender.Send(w.t.Context(), w.creds, d, n)
	if r.Outcome != outcome || !strings.Contains(r.Reason, reason) {
		w.t.Errorf("%s: got %+v, want %s with %q", d.Provider, r, outcome, reason)
	}
	return r
}

func (w *world) last() pushtest.Push {
	all := w.All()
	return all[len(all)-1]
}

func TestEachProviderDelivers(t *testing.T) {
	inWorld(t, func(w *world) {
		quiet, cleared := hello, push.Notification{App: "demo", User: "bob", Room: "lobby", Tag: hello.Tag, Clear: true}
		quiet.Quiet = true
		for _, d := range []push.Device{{Provider: push.WebPush}, {Provider: push.UnifiedPush}, {Provider: push.APNs}, {Provider: push.FCM}, {Provider: push.FCM, FID: true}} {
			d = w.Add(d)
			for _, n := range []push.Notification{hello, quiet, cleared} {
				if n.Clear && d.Provider == push.WebPush {
					w.expect(d, n, push.Rejected, "shows nothing")
					continue
				}
				w.expect(d, n, push.Sent, "HTTP 20")
				got := w.last()
				if got.Notification != n || d.Provider != push.FCM && got.Header.Get("Topic")+got.Header.Get("Apns-Collapse-Id") != n.Tag {
					t.Errorf("%s received %+v with %v, want %+v", d.Provider, got.Notification, got.Header, n)
				}
			}
		}
		w.expect(w.NewDevice(push.APNs), push.Notification{}, push.Sent, "")
		if got := w.last().Body; got != "New message" {
			t.Errorf("an alert without text shows %q", got)
		}
		w.creds = push.Credentials{}
		for _, provider := range providers {
			w.expect(w.NewDevice(provider), hello, push.Rejected, provider+" is not set up")
		}
	})
}

func TestLongTextIsShortened(t *testing.T) {
	inWorld(t, func(w *world) {
		for _, provider := range providers {
			d, n := w.NewDevice(provider), hello
			for _, character := range []string{"a", "語", `"`, "\x01"} {
				n.Title, n.Body = strings.Repeat("t", 5000), strings.Repeat(character, 32<<10)
				w.expect(d, n, push.Sent, "")
				got := w.last()
				if text, cut := strings.CutSuffix(got.Body, "…"); !cut || strings.Trim(text, character) != "" || len(got.Title) != 256 || len(got.Payload) < 3800 {
					t.Errorf("%s received %d bytes with a title of %d, and %.40q", provider, len(got.Payload), len(got.Title), got.Body)
				}
			}
			n.Room = strings.Repeat("r", 4096)
			if w.expect(d, n, push.Rejected, "without its text"); w.Requests(d) != 4 {
				t.Errorf("%s got a request that is too large", provider)
			}
		}
	})
}

func TestAnswersAreClassified(t *testing.T) {
	type row struct {
		provider string
		failure  pushtest.Failure
		outcome  push.Outcome
		after    time.Duration
	}
	rows := []row{
		{push.WebPush, pushtest.Failure{Status: 200}, push.Sent, 0},
		{push.WebPush, pushtest.Failure{Status: 429, RetryAfter: "120"}, push.Retry, 2 * time.Minute},
		{push.WebPush, pushtest.Failure{Status: 503, RetryAfter: "Sat, 01 Jan 2000 00:00:30 GMT"}, push.Retry, 30 * time.Second},
		{push.WebPush, pushtest.Failure{Status: 503, RetryAfter: "99999999999999999999"}, push.Retry, time.Hour},
		{push.FCM, pushtest.Failure{Status: 429, RetryAfter: "300"}, push.Retry, 5 * time.Minute},
		{push.FCM, pushtest.Failure{Status: 404}, push.Rejected, 0},
	}
	for status, outcome := range map[int]push.Outcome{307: push.Rejected, 400: push.Rejected, 401: push.Rejected, 403: push.Rejected, 404: push.Gone, 410: push.Gone, 413: push.Rejected, 500: push.Retry} {
		rows = append(rows, row{push.WebPush, pushtest.Failure{Status: status}, outcome, 0})
	}
	special := map[string]row{
		"Unregistered": {outcome: push.Gone}, "ExpiredToken": {outcome: push.Gone}, "IdleTimeout": {outcome: push.Retry},
		"TooManyRequests": {outcome: push.Retry, after: time.Minute}, "TooManyProviderTokenUpdates": {outcome: push.Retry, after: time.Minute},
		"InternalServerError": {outcome: push.Retry, after: 15 * time.Minute}, "ServiceUnavailable": {outcome: push.Retry, after: 15 * time.Minute},
		"Shutdown":     {outcome: push.Retry, after: 15 * time.Minute},
		"UNREGISTERED": {outcome: push.Gone}, "QUOTA_EXCEEDED": {outcome: push.Retry, after: time.Minute}, "INTERNAL": {outcome: push.Retry}, "UNAVAILABLE": {outcome: push.Retry},
	}
	for provider, statuses := range map[string]map[string]int{push.APNs: pushtest.APNsStatus, push.FCM: pushtest.FCMStatus} {
		for reason, status := range statuses {
			r, ok := special[reason]
			if !ok {
				r.outcome = push.Rejected
			}
			rows = append(rows, row{provider, pushtest.Failure{Status: status, Reason: reason}, r.outcome, r.after})
		}
	}
	inWorld(t, func(w *world) {
		for _, r := range rows {
			d, requests := w.NewDevice(r.provider), 1
			w.Fail(d, r.failure)
			if r.failure.Reason == "ExpiredProviderToken" {
				requests = 2
			}
			if got := w.expect(d, hello, r.outcome, r.failure.Reason); got.RetryAfter != r.after || w.Requests(d) != requests {
				t.Errorf("%+v: got %+v after %d requests", r, got, w.Requests(d))
			}
		}
	})
}

func TestExpiredDevicesAreGone(t *testing.T) {
	inWorld(t, func(w *world) {
		for _, provider := range providers {
			d := w.NewDevice(provider)
			w.Expire(d)
			w.expect(d, hello, push.Gone, "")
			if d.Registered = time.Now().Add(time.Second); provider == push.APNs {
				w.expect(d, hello, push.Rejected, "registered again")
			}
		}
	})
}

func TestSilentServerTimesOut(t *testing.T) {
	inWorld(t, func(w *world) {
		for _, provider := range providers {
			d, start := w.NewDevice(provider), time.Now()
			w.Fail(d, pushtest.Failure{Hang: true, Times: 1})
			if w.expect(d, hello, push.Retry, "in time"); time.Since(start) != push.SendTimeout {
				t.Errorf("%s took %v", provider, time.Since(start))
			}
			w.expect(d, hello, push.Sent, "")
		}
	})
}

func TestReasonHidesAddressAndControlCharacters(t *testing.T) {
	inWorld(t, func(w *world) {
		d := w.NewDevice(push.WebPush)
		id := d.Address[strings.LastIndex(d.Address, "/")+1:]
		w.Fail(d, pushtest.Failure{Status: 403, Reason: "\x1b[2Jno " + id + strings.Repeat(" long", 9000)})
		if r := w.expect(d, hello, push.Rejected, "HTTP 403: [2Jno [address] long"); len(r.Reason) > 300 {
			t.Errorf("the reason has %d bytes", len(r.Reason))
		}
	})
}

func TestTokensAreReusedAndRenewedInTime(t *testing.T) {
	inWorld(t, func(w *world) {
		for provider, want := range map[string]int{push.WebPush: 5, push.APNs: 39, push.FCM: 26} {
			d, tokens := w.NewDevice(provider), map[string]bool{}
			for range 26 * 6 {
				w.expect(d, hello, push.Sent, "")
				tokens[w.last().Header.Get("Authorization")] = true
				<-time.After(10 * time.Minute)
			}
			if len(tokens) != want {
				t.Errorf("%s used %d tokens in 26 hours, want %d", provider, len(tokens), want)
			}
		}
	})
}

func TestAPNsRenewsAnExpiredTokenOnce(t *testing.T) {
	inWorld(t, func(w *world) {
		d := w.NewDevice(push.APNs)
		w.expect(d, hello, push.Sent, "")
		var tokens []string
		for range 3 {
			tokens = append(tokens, w.last().Header.Get("Authorization"))
			w.Fail(d, pushtest.Failure{Status: 403, Reason: "ExpiredProviderToken", Times: 1})
			w.expect(d, hello, push.Sent, "")
		}
		if tokens[0] == tokens[1] || tokens[1] != tokens[2] {
			t.Error("want one new token, and no further one within 20 minutes")
		}
		w.skew = -2 * time.Hour
		w.expect(d, hello, push.Rejected, "check this node's clock")
		w.skew = 0
		w.expect(d, hello, push.Sent, "")
	})
}

// The mocks are the transport, so Apple's host names are never contacted.
func TestAPNsServerFollowsTheEnvironment(t *testing.T) {
	inWorld(t, func(w *world) {
		setup := *w.Setup().APNs
		setup.URL = ""
		w.creds.APNs = must(push.NewAPNsKey(setup))
		d := w.Add(push.Device{Provider: push.APNs, Environment: push.Sandbox})
		w.expect(d, hello, push.Sent, "")
		w.expect(w.NewDevice(push.APNs), hello, push.Sent, "")
		d.Environment = push.Production
		w.expect(d, hello, push.Rejected, "BadDeviceToken: check the device's environment")
	})
}

func TestAnotherKeyDoesNotGetTheCachedToken(t *testing.T) {
	inWorld(t, func(w *world) {
		d := w.NewDevice(push.APNs)
		w.expect(d, hello, push.Sent, "")
		setup := *w.Setup().APNs
		setup.Key = newP8(elliptic.P256())
		w.creds.APNs = must(push.NewAPNsKey(setup))
		w.expect(d, hello, push.Rejected, "InvalidProviderToken")
	})
}

func TestFCMSharesTokenExchanges(t *testing.T) {
	inWorld(t, func(w *world) {
		d := w.NewDevice(push.FCM)
		burst := func(outcome push.Outcome, reason string, exchanges int) {
			var sends sync.WaitGroup
			for range 20 {
				sends.Go(func() { w.expect(d, hello, outcome, reason) })
			}
			if sends.Wait(); w.Exchanges() != exchanges {
				t.Errorf("%d exchanges, want %d", w.Exchanges(), exchanges)
			}
		}
		burst(push.Sent, "", 1)
		w.RevokeAccessTokens()
		burst(push.Sent, "", 2)
		setup := *w.Setup().FCM
		setup.ServiceAccount = withField(setup.ServiceAccount, "client_email", "other@example.com")
		w.creds.FCM = must(push.NewServiceAccount(setup))
		burst(push.Rejected, fmt.Sprintf("cannot get an access token: HTTP %d: invalid_grant", http.StatusBadRequest), 3)
		<-time.After(time.Minute)
		burst(push.Rejected, "invalid_grant", 4)
	})
}

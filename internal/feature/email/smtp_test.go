package email

import (
	"context"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/feature/email/emailtest"
)

type dialFunc = func(context.Context, string, bool) (net.Conn, error)

func newService(dial dialFunc) *Service {
	return &Service{cfg: Config{Cluster: cluster.New(cluster.Config{Now: time.Now}), Dial: dial}}
}

func relayOf(t *testing.T, e admin.EmailSettings) *smtpRelay {
	t.Helper()
	if err := prepare(&e); err != nil {
		t.Fatal(err)
	}
	return newRelay("", storedRelay{EmailSettings: e})
}

func send(t *testing.T, to *emailtest.Relay, e admin.EmailSettings, m Message) *failure {
	t.Helper()
	if err := clean(&m); err != nil {
		t.Fatal(err)
	}
	return newService(to.Dial).deliver(t.Context(), "demo", relayOf(t, e), &m)
}

var toAnn = Message{To: "ann@example.com", Subject: "Hello", Text: "Hello\n"}

func TestEachSecurityAndLoginWorks(t *testing.T) {
	for _, port := range []string{":587", ":465"} {
		for offer, want := range map[string]string{"LOGIN PLAIN": "PLAIN", "XOAUTH2 LOGIN": "LOGIN"} {
			relay, e := &emailtest.Relay{Mechanisms: offer}, emailtest.Settings()
			e.Relay = emailtest.Host + port
			if f := send(t, relay, e, toAnn); f != nil {
				t.Fatal(f.text)
			}
			if m := relay.Mails()[0]; m.Mechanism != want || m.From != "chat@example.com" || m.To != toAnn.To {
				t.Errorf("%s with %s: got %+v", port, offer, m)
			}
		}
	}
}

func TestFailuresNameTheirCause(t *testing.T) {
	type settings = admin.EmailSettings
	type relay = emailtest.Relay
	const permanent = "550 5.1.1 <RECIPIENT>: no such user"
	for want, change := range map[string]func(*relay, *settings){
		"connection: connection refused":  func(r *relay, _ *settings) { r.SetDown(true) },
		"does not offer STARTTLS":         func(r *relay, _ *settings) { r.NoSTARTTLS = true },
		"the name in its certificate":     func(_ *relay, e *settings) { e.Relay = "other.test" },
		"timed out; this port may":        func(_ *relay, e *settings) { e.Relay, e.Security = "smtp.test:465", "starttls" },
		"the login failed: 535 5.7.8":     func(_ *relay, e *settings) { e.Password = "wrong" },
		"offers only XOAUTH2":             func(r *relay, _ *settings) { r.Mechanisms = "XOAUTH2" },
		"it may need --user":              func(_ *relay, e *settings) { e.User, e.Password = "", "" },
		"without TLS only to a loopback":  func(_ *relay, e *settings) { e.Relay, e.Security = "localhost", "none" },
		"recipient was not accepted: 451": func(r *relay, _ *settings) { r.Reply(toAnn.To, "451 4.7.1 later") },
		"554 5.7.1 [2JNo relaying":        func(r *relay, _ *settings) { r.Reply(toAnn.To, "554 5.7.1 \x1b[2JNo relaying") },
		"550 5.4.5 Daily limit":           func(r *relay, _ *settings) { r.Reply(toAnn.To, "550 5.4.5 Daily limit") },
		permanent:                         func(r *relay, _ *settings) { r.Refuse(toAnn.To) },
	} {
		synctest.Test(t, func(t *testing.T) {
			r, e := new(relay), emailtest.Settings()
			change(r, &e)
			f := send(t, r, e, toAnn)
			if f == nil || !strings.Contains(f.text, want) || Permanent(f.wireError()) != (want == permanent) {
				t.Errorf("got %+v, want %q", f, want)
			}
			if len(r.Mails()) > 0 {
				t.Errorf("%s: the mail was sent", want)
			}
		})
	}
}

func TestEndlessGreetingIsCutOff(t *testing.T) {
	written := make(chan int)
	s := newService(func(context.Context, string, bool) (net.Conn, error) {
		client, server := net.Pipe()
		go func() {
			n, _ := io.WriteString(server, strings.Repeat("220-more\r\n", maxReplyBytes))
			written <- n
		}()
		return client, nil
	})
	f := s.deliver(t.Context(), "demo", relayOf(t, emailtest.Settings()), nil)
	if n := <-written; f == nil || f.step != stepGreeting || n > maxReplyBytes {
		t.Errorf("got %+v after %d bytes", f, n)
	}
}

// tokenServer is an OAuth token endpoint that records the grants of its requests.
type tokenServer struct {
	grants []string
	token  string
}

func (s *tokenServer) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	w.Header().Set("Content-Type", "application/json")
	s.grants = append(s.grants, r.FormValue("grant_type")+r.FormValue("scope")+r.FormValue("refresh_token"))
	body := `{"access_token":"` + s.token + `","expires_in":3600}`
	if r.FormValue("client_id") != "id" || r.FormValue("client_secret") != emailtest.Password {
		w.WriteHeader(http.StatusUnauthorized)
		body = `{"error":"invalid_client","error_description":"the secret has expired"}`
	}
	_, _ = w.WriteString(body)
	return w.Result(), nil
}

func TestXOAUTH2RenewsItsToken(t *testing.T) {
	for grant, refreshToken := range map[string]string{"client_credentials/smtp": "", "refresh_token/long": "/long"} {
		synctest.Test(t, func(t *testing.T) {
			relay, tokens, e := new(emailtest.Relay), &tokenServer{token: "revoked"}, emailtest.Settings()
			e.TokenURL, e.ClientID, e.Scope, e.RefreshToken = "https://login.test/token", "id", "/smtp", refreshToken
			s, r := newService(relay.Dial), relayOf(t, e)
			s.cfg.HTTP = &http.Client{Transport: tokens}
			expect := func(when string, mails, requests int) *failure {
				f := s.deliver(t.Context(), "demo", r, &toAnn)
				if len(relay.Mails()) != mails || len(tokens.grants) != requests || tokens.grants[requests-1] != grant {
					t.Fatalf("%s: %+v; %d mails after the requests %q", when, f, len(relay.Mails()), tokens.grants)
				}
				return f
			}
			expect("with a revoked token", 0, 1)
			tokens.token = emailtest.Token
			expect("with the next one", 1, 2)
			expect("while it is valid", 2, 2)
			time.Sleep(time.Hour)
			r.Password = "wrong"
			if f := expect("after it has expired", 2, 3); !strings.Contains(f.text, "invalid_client the secret has expired") {
				t.Errorf("got %s", f.text)
			}
		})
	}
}

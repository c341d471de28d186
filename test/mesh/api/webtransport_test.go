package api_test

import (
	"errors"
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quic-go/quic-go/http3"
	"github.com/quic-go/webtransport-go"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/wire"
)

// A web page connects over WebTransport on the node's single UDP port, receives other users'
// messages, and gets the standard client close codes when its session ends.
func TestWebTransport(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewWorld(t, "fra")
		w.Start("fra-1")
		time.Sleep(10 * time.Second)
		alice := w.Browser("alice")
		s, commands, answers := alice.Open("")
		f, err := answers.Frame()
		ok(t, err)
		if f.GetWelcome().GetUser() != "alice" {
			t.Fatalf("heard %v", f)
		}
		_, err = commands.Write(wire.AppendMessage(nil, &wire.Frame{Id: 2, Body: &wire.Frame_Follow{Follow: &wire.Follow{Room: "lobby"}}}))
		ok(t, err)
		if f, err = answers.Frame(); err != nil || f.Id != 2 || f.GetError() != nil {
			t.Fatalf("heard %v, %v", f, err)
		}
		bob := w.Dial("bob", 0)
		simcluster.Say(t, bob, client.Message{Room: "lobby", ID: "1", Content: "hello, page"})
		events, err := s.AcceptUniStream(t.Context())
		ok(t, err)
		if f, err = wire.NewReader(events, wire.ClientFrame).Frame(); err != nil || len(f.GetEvents().GetEvents()) == 0 {
			t.Errorf("heard %v, %v", f, err)
		}
		ok(t, bob.Close())
		w.StopAll()
		_, err = answers.Frame()
		for err == nil {
			_, err = answers.Frame()
		}
		if code := closed(s); code != wire.CloseShuttingDown {
			t.Errorf("the session ended with %d", code)
		}
	})
}

// closed waits for a session to end and returns its close code.
func closed(s *webtransport.Session) webtransport.SessionErrorCode {
	<-s.Context().Done()
	_, err := s.OpenStream()
	var why *webtransport.SessionError
	if !errors.As(err, &why) {
		return 0
	}
	return why.ErrorCode
}

// A rejected client gets the reason and the standard close code, and holds no connection slot.
func TestWebTransportRefuses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewWorld(t, "fra")
		w.Start("fra-1")
		time.Sleep(10 * time.Second)
		b := w.Browser("mallory")
		b.Token = "a.b.c"
		s, _, answers := b.Open("")
		if f, err := answers.Frame(); err != nil || f.GetError().GetCode() != wire.CodeUnauthenticated {
			t.Errorf("heard %v, %v", f, err)
		}
		if code := closed(s); code != wire.CloseUnauthenticated {
			t.Errorf("the session ended with %d", code)
		}
		how := b.Bootstrap()
		_, s, err := b.Transport(how.CertificateHashes).Dial(t.Context(), "https://"+how.Nodes[0]+"/wt", nil)
		ok(t, err)
		began := time.Now()
		if code := closed(s); code != wire.CloseOverloaded || time.Since(began).Round(time.Second) != wire.AuthenticateWithin {
			t.Errorf("without a Hello the session ended with %d after %v", code, time.Since(began))
		}
		if _, _, err := b.Transport([][]byte{{1}}).Dial(t.Context(), "https://"+how.Nodes[0]+"/wt", nil); err == nil {
			t.Error("a page that knows another hash comes in")
		}
		time.Sleep(time.Second)
		if open := w.First().Stats().Sessions; open != 0 {
			t.Errorf("%d connections are open", open)
		}
		w.StopAll()
	})
}

// A node serves the same responses over HTTP/3 as over TCP.
func TestHTTP3(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewWorld(t, "fra")
		w.Start("fra-1")
		time.Sleep(10 * time.Second)
		b := w.Browser("alice")
		dialer := b.Transport(b.Bootstrap().CertificateHashes)
		wires := &http3.Transport{TLSClientConfig: dialer.TLSClientConfig, Dial: dialer.DialAddr}
		defer wires.Close()
		answer, err := (&http.Client{Transport: wires}).Get("https://" + w.Peers[0].Addr + "/healthz")
		ok(t, err)
		text, err := io.ReadAll(answer.Body)
		if err != nil || answer.StatusCode != http.StatusOK || !strings.Contains(string(text), `"ready":true`) {
			t.Errorf("%s %s, %v", answer.Status, text, err)
		}
		if answer.Header.Get("X-Content-Type-Options") != "nosniff" {
			t.Errorf("headers are %v", answer.Header)
		}
		ok(t, wires.Close())
		w.StopAll()
	})
}

// An app's allowed origins apply on every transport.
func TestOriginsOfAnApp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewWorld(t, "fra")
		w.Start("fra-1")
		time.Sleep(10 * time.Second)
		alice := w.Browser("alice")
		const page, other = "https://page.test", "https://other.test"
		allows := func(origin string) string {
			answer := alice.Get("/v1/bootstrap", origin)
			ok(t, answer.Body.Close())
			return answer.Status + answer.Header.Get("Access-Control-Allow-Origin")
		}
		if got := allows(other); got != "200 OK" {
			t.Errorf("without origins a page is answered %s", got)
		}
		_, err := w.First().Operate(t.Context(), "apps.set", "1", "demo", "origins="+page)
		ok(t, err)
		if got := allows(page); got != "200 OK"+page {
			t.Errorf("a page of the app is answered %s", got)
		}
		if got := allows(other); got != "403 Forbidden" {
			t.Errorf("another one is answered %s", got)
		}
		if answer, text := w.Over(0, "GET", "/v1/bootstrap", nil); answer.StatusCode != http.StatusUnauthorized || !strings.Contains(text, `"code":"unauthenticated"`) {
			t.Errorf("without a token the answer is %s %s", answer.Status, text)
		}
		for origin, want := range map[string]string{page: "", other: wire.CodeForbidden} {
			s, _, answers := alice.Open(origin)
			f, err := answers.Frame()
			if err != nil || f.GetError().GetCode() != want {
				t.Errorf("over WebTransport a page of %s hears %v, %v", origin, f, err)
			}
			ok(t, s.CloseWithError(wire.CloseNormal, ""))
			l := alice.Listen(origin, "")
			l.Say(&wire.Frame{Id: 1, Body: &wire.Frame_Hello{Hello: &wire.Hello{Token: alice.Token}}})
			if f := l.Hear(); f.GetError().GetCode() != want {
				t.Errorf("over HTTP alone a page of %s hears %v", origin, f)
			}
			ok(t, l.Body.Close())
		}
		alice.Backend.HTTP.CloseIdleConnections()
		w.StopAll()
	})
}

package mesh_test

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"crypto/tls"
	"encoding/json"
	"errors"
	"io"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quic-go/quic-go"
	"github.com/quic-go/quic-go/http3"
	"github.com/quic-go/webtransport-go"

	"github.com/starling-im/starling"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/wire"
)

// browser connects like a web page: it asks a node for connection details and trusts certificates
// by hash.
type browser struct {
	*world
	backend *backend
	token   string
	quic    *quic.Transport
}

func (w *world) browser(user string) *browser {
	b := &browser{world: w, backend: w.backend(w.key, edge.Claims{User: user}, 0)}
	var err error
	b.token, err = edge.Mint(w.key, edge.Claims{User: user, Expires: time.Now().Add(time.Hour)})
	ok(w.t, err)
	w.next++
	b.quic = &quic.Transport{Conn: w.net.Conn(netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 0, 0, byte(10 + w.next)}), 9000).String())}
	w.t.Cleanup(func() { _ = b.quic.Close() })
	return b
}

// get sends a request to a node over TCP.
func (b *browser) get(path, origin string) *http.Response {
	b.t.Helper()
	r, err := http.NewRequestWithContext(b.t.Context(), http.MethodGet, b.backend.url+path, nil)
	ok(b.t, err)
	if origin != "" {
		r.Header.Set("Origin", origin)
	}
	answer, err := b.backend.http.Do(r)
	ok(b.t, err)
	return answer
}

func (b *browser) bootstrap() (how starling.Bootstrap) {
	b.t.Helper()
	answer := b.get("/v1/bootstrap", "")
	defer answer.Body.Close()
	ok(b.t, json.NewDecoder(answer.Body).Decode(&how))
	return how
}

// transport dials as a browser with serverCertificateHashes does.
func (b *browser) transport(hashes [][]byte) *webtransport.Transport {
	return &webtransport.Transport{
		TLSClientConfig: &tls.Config{NextProtos: []string{http3.NextProtoH3}, InsecureSkipVerify: true, VerifyConnection: func(s tls.ConnectionState) error {
			shown := sha256.Sum256(s.PeerCertificates[0].Raw)
			if !slices.ContainsFunc(hashes, func(h []byte) bool { return bytes.Equal(h, shown[:]) }) {
				return errors.New("a certificate with another hash")
			}
			return nil
		}},
		DialAddr: func(ctx context.Context, addr string, t *tls.Config, q *quic.Config) (*quic.Conn, error) {
			return b.quic.Dial(ctx, net.UDPAddrFromAddrPort(netip.MustParseAddrPort(addr)), t, q)
		},
	}
}

// open opens a session and sends Hello.
func (b *browser) open(origin string) (*webtransport.Session, *webtransport.Stream, *wire.Reader) {
	b.t.Helper()
	how := b.bootstrap()
	url := strings.Replace(how.Transports[0].URL, "{node}", how.Nodes[0], 1)
	_, s, err := b.transport(how.CertificateHashes).Dial(b.t.Context(), url, http.Header{"Origin": {cmp.Or(origin, "https://page.test")}})
	ok(b.t, err)
	commands, err := s.OpenStreamSync(b.t.Context())
	ok(b.t, err)
	_, err = commands.Write(wire.AppendMessage(nil, &wire.Frame{Id: 1, Body: &wire.Frame_Hello{Hello: &wire.Hello{Token: b.token}}}))
	ok(b.t, err)
	return s, commands, wire.NewReader(commands, wire.ClientFrame)
}

// A web page connects over WebTransport on the node's single UDP port, receives other users'
// messages, and gets the standard client close codes when its session ends.
func TestWebTransport(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, "fra")
		w.start("fra-1")
		time.Sleep(10 * time.Second)
		alice := w.browser("alice")
		s, commands, answers := alice.open("")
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
		bob := w.dial("bob", 0)
		say(t, bob, client.Message{Room: "lobby", ID: "1", Content: "hello, page"})
		events, err := s.AcceptUniStream(t.Context())
		ok(t, err)
		if f, err = wire.NewReader(events, wire.ClientFrame).Frame(); err != nil || len(f.GetEvents().GetEvents()) == 0 {
			t.Errorf("heard %v, %v", f, err)
		}
		ok(t, bob.Close())
		w.stopAll()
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
		w := newWorld(t, "fra")
		w.start("fra-1")
		time.Sleep(10 * time.Second)
		b := w.browser("mallory")
		b.token = "a.b.c"
		s, _, answers := b.open("")
		if f, err := answers.Frame(); err != nil || f.GetError().GetCode() != wire.CodeUnauthenticated {
			t.Errorf("heard %v, %v", f, err)
		}
		if code := closed(s); code != wire.CloseUnauthenticated {
			t.Errorf("the session ended with %d", code)
		}
		how := b.bootstrap()
		_, s, err := b.transport(how.CertificateHashes).Dial(t.Context(), "https://"+how.Nodes[0]+"/wt", nil)
		ok(t, err)
		began := time.Now()
		if code := closed(s); code != wire.CloseOverloaded || time.Since(began).Round(time.Second) != wire.AuthenticateWithin {
			t.Errorf("without a Hello the session ended with %d after %v", code, time.Since(began))
		}
		if _, _, err := b.transport([][]byte{{1}}).Dial(t.Context(), "https://"+how.Nodes[0]+"/wt", nil); err == nil {
			t.Error("a page that knows another hash comes in")
		}
		time.Sleep(time.Second)
		if open := w.first().Stats().Sessions; open != 0 {
			t.Errorf("%d connections are open", open)
		}
		w.stopAll()
	})
}

// A node serves the same responses over HTTP/3 as over TCP.
func TestHTTP3(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, "fra")
		w.start("fra-1")
		time.Sleep(10 * time.Second)
		b := w.browser("alice")
		dialer := b.transport(b.bootstrap().CertificateHashes)
		wires := &http3.Transport{TLSClientConfig: dialer.TLSClientConfig, Dial: dialer.DialAddr}
		defer wires.Close()
		answer, err := (&http.Client{Transport: wires}).Get("https://" + w.peers[0].Addr + "/healthz")
		ok(t, err)
		text, err := io.ReadAll(answer.Body)
		if err != nil || answer.StatusCode != http.StatusOK || !strings.Contains(string(text), `"ready":true`) {
			t.Errorf("%s %s, %v", answer.Status, text, err)
		}
		if answer.Header.Get("X-Content-Type-Options") != "nosniff" {
			t.Errorf("headers are %v", answer.Header)
		}
		ok(t, wires.Close())
		w.stopAll()
	})
}

// An app's allowed origins apply on every transport.
func TestOriginsOfAnApp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, "fra")
		w.start("fra-1")
		time.Sleep(10 * time.Second)
		alice := w.browser("alice")
		const page, other = "https://page.test", "https://other.test"
		allows := func(origin string) string {
			answer := alice.get("/v1/bootstrap", origin)
			ok(t, answer.Body.Close())
			return answer.Status + answer.Header.Get("Access-Control-Allow-Origin")
		}
		if got := allows(other); got != "200 OK" {
			t.Errorf("without origins a page is answered %s", got)
		}
		_, err := w.first().Operate(t.Context(), "apps.set", "1", "demo", "origins="+page)
		ok(t, err)
		if got := allows(page); got != "200 OK"+page {
			t.Errorf("a page of the app is answered %s", got)
		}
		if got := allows(other); got != "403 Forbidden" {
			t.Errorf("another one is answered %s", got)
		}
		if answer, text := w.over(0, "GET", "/v1/bootstrap", nil); answer.StatusCode != http.StatusUnauthorized || !strings.Contains(text, `"code":"unauthenticated"`) {
			t.Errorf("without a token the answer is %s %s", answer.Status, text)
		}
		for origin, want := range map[string]string{page: "", other: wire.CodeForbidden} {
			s, _, answers := alice.open(origin)
			f, err := answers.Frame()
			if err != nil || f.GetError().GetCode() != want {
				t.Errorf("over WebTransport a page of %s hears %v, %v", origin, f, err)
			}
			ok(t, s.CloseWithError(wire.CloseNormal, ""))
			l := alice.listen(origin, "")
			l.say(&wire.Frame{Id: 1, Body: &wire.Frame_Hello{Hello: &wire.Hello{Token: alice.token}}})
			if f := l.hear(); f.GetError().GetCode() != want {
				t.Errorf("over HTTP alone a page of %s hears %v", origin, f)
			}
			ok(t, l.body.Close())
		}
		alice.backend.http.CloseIdleConnections()
		w.stopAll()
	})
}

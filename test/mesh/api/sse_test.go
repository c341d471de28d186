package api_test

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/identity"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/wire"
)

// With only HTTP available, a session uses one event stream and several POSTs, and can resume on
// another stream.
func TestServerSentEvents(t *testing.T) {
	for _, version := range []int{1, 2} {
		t.Run(fmt.Sprint("HTTP ", version), func(t *testing.T) { synctest.Test(t, func(t *testing.T) { chatByEvents(t, version) }) })
	}
}

// The same works with JSON, for curl users.
func TestServerSentJSON(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewWorld(t, "fra")
		w.Start("fra-1")
		time.Sleep(10 * time.Second)
		b := w.Browser("alice")
		l := b.Listen("", "?protocol="+wire.WebSocketJSON)
		for _, said := range []struct {
			frame, answer string
			status        int
		}{
			{`{"id": 1, "hello": {"token": "` + b.Token + `"}}`, `{"id":1,"welcome":{`, http.StatusNoContent},
			{`{"id": 2, "publish": {"room": "lobby", "client_msg_id": "1", "kind": "message", "content": "a\nb"}}`, `{"id":2,"ack":{"client_msg_id":"1",`, http.StatusNoContent},
			{`{"id": 3, "history": {"room": "lobby"}}`, `"content":"a\nb"`, http.StatusNoContent},
			{`{"id": 4, "histories": {}}`, "", http.StatusBadRequest},
		} {
			if status := l.Post(l.ID + " " + said.frame); status != said.status {
				t.Errorf("%s is answered %d", said.frame, status)
			}
			if said.answer == "" {
				continue
			}
			if _, text := l.Event(); !strings.Contains(text, said.answer) {
				t.Errorf("to %s comes %s", said.frame, text)
			}
		}
		ok(t, l.Body.Close())
		b.Backend.HTTP.CloseIdleConnections()
		w.StopAll()
	})
}

func chatByEvents(t *testing.T, version int) {
	w := simcluster.NewWorld(t, "fra")
	w.Start("fra-1")
	time.Sleep(10 * time.Second)
	b := w.Browser("alice")
	if version == 1 {
		wires := &http.Transport{
			DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
				return w.Net.Dial(ctx, "10.0.0.99", w.Peers[0].Addr)
			},
			TLSClientConfig: &tls.Config{RootCAs: w.Roots, ServerName: identity.ServerName("sim")},
		}
		b.Backend.HTTP = &http.Client{Transport: wires}
	}
	l := b.Listen("", "")
	l.Say(&wire.Frame{Id: 1, Body: &wire.Frame_Hello{Hello: &wire.Hello{Token: b.Token}}})
	welcome := l.Hear().GetWelcome()
	if welcome.GetUser() != "alice" {
		t.Fatalf("heard %v", welcome)
	}
	l.Say(&wire.Frame{Id: 2, Body: &wire.Frame_Publish{Publish: &wire.Publish{Room: "lobby", ClientMsgId: "1", Kind: wire.Kind_KIND_MESSAGE, Content: "hello"}}})
	if f := l.Hear(); f.Id != 2 || f.GetAck().GetSeq() == 0 {
		t.Errorf("heard %v", f)
	}
	for range 5 { // longer than the request and response timeouts
		time.Sleep(wire.IdleTimeout / 3)
		l.Say(&wire.Frame{Id: 3, Body: &wire.Frame_Ping{Ping: &wire.Ping{}}})
		if f := l.Hear(); f.Id != 3 {
			t.Errorf("heard %v", f)
		}
	}
	for range 5 { // a hidden tab only answers pings
		if kind, _ := l.Event(); kind != "ping" || l.Post(l.ID) != http.StatusNoContent {
			t.Fatalf("a silent client got the event %q, or its answer was refused", kind)
		}
	}
	for text, want := range map[string]int{
		"nobody AAAA":                      http.StatusNotFound,
		l.ID + " ?":                        http.StatusBadRequest,
		l.ID + strings.Repeat(" ", 200000): http.StatusRequestEntityTooLarge,
	} {
		if got := l.Post(text); got != want {
			t.Errorf("%.20q is answered %d, want %d", text, got, want)
		}
	}

	forger := b.Listen("", "")
	forger.Say(&wire.Frame{Id: 1, Body: &wire.Frame_Hello{Hello: &wire.Hello{Token: "a.b.c"}}})
	if f := forger.Hear(); f.GetError().GetCode() != wire.CodeUnauthenticated {
		t.Errorf("who has no token hears %v", f)
	}
	ok(t, forger.Body.Close())

	next := b.Listen("", "")
	next.Say(&wire.Frame{Id: 1, Body: &wire.Frame_Hello{Hello: &wire.Hello{Resume: welcome.ResumeToken}}})
	if again := next.Hear().GetWelcome(); again.GetSession() != welcome.Session {
		t.Errorf("the session is %q, not %q", again.GetSession(), welcome.Session)
	}
	if f := l.Hear(); f.GetError().GetCode() != wire.CodeConflict {
		t.Errorf("the connection of before hears %v", f)
	}
	if kind, data := l.Event(); kind != "close" || !strings.Contains(data, "3007") {
		t.Errorf("it ends with %s %s", kind, data)
	}
	time.Sleep(wire.IdleTimeout + time.Second)
	if kind, _ := next.Event(); kind != "ping" {
		t.Errorf("a silent client gets %s, not a ping", kind)
	}
	if kind, data := next.Event(); kind != "close" || !strings.Contains(data, "3000") {
		t.Errorf("a silent client ends with %s %s", kind, data)
	}
	ok(t, l.Body.Close())
	ok(t, next.Body.Close())
	b.Backend.HTTP.CloseIdleConnections()
	w.StopAll()
}

package mesh_test

import (
	"bufio"
	"bytes"
	"context"
	"crypto/tls"
	"encoding/base64"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/identity"
	"github.com/starling-im/starling/wire"
)

// streamed is a client that can use only HTTP.
type streamed struct {
	*browser
	id    string
	lines *bufio.Scanner
	body  io.Closer
}

// listen opens a session over plain HTTP requests.
func (b *browser) listen(origin, query string) *streamed {
	b.t.Helper()
	answer := b.get("/sse"+query, origin)
	l := &streamed{browser: b, lines: bufio.NewScanner(answer.Body), body: answer.Body}
	kind := ""
	if kind, l.id = l.event(); kind != "open" {
		b.t.Fatalf("the first event is %q %q", kind, l.id)
	}
	if kind, id := l.event(); kind != "session" || id != l.id {
		b.t.Fatalf("the second event is %q %q", kind, id)
	}
	return l
}

// event returns the next server-sent event.
func (l *streamed) event() (kind, data string) {
	l.t.Helper()
	for l.lines.Scan() && l.lines.Text() != "" {
		if text, ok := strings.CutPrefix(l.lines.Text(), "event: "); ok {
			kind = text
		}
		if text, ok := strings.CutPrefix(l.lines.Text(), "data: "); ok {
			data = text
		}
	}
	ok(l.t, l.lines.Err())
	return kind, data
}

// hear returns the frame of the next event.
func (l *streamed) hear() *wire.Frame {
	l.t.Helper()
	kind, data := l.event()
	frames, err := base64.StdEncoding.DecodeString(data)
	if err != nil || kind != "" {
		l.t.Fatalf("heard %q %q, %v", kind, data, err)
	}
	f, err := wire.NewReader(bytes.NewReader(frames), wire.ClientFrame).Frame()
	ok(l.t, err)
	return f
}

// post sends a request and returns the status code.
func (l *streamed) post(text string) int {
	l.t.Helper()
	answer, err := l.backend.http.Post(l.backend.url+"/sse", "text/plain", strings.NewReader(text))
	ok(l.t, err)
	defer answer.Body.Close()
	return answer.StatusCode
}

func (l *streamed) say(f *wire.Frame) {
	l.t.Helper()
	if status := l.post(l.id + " " + base64.StdEncoding.EncodeToString(wire.AppendMessage(nil, f))); status != http.StatusNoContent {
		l.t.Fatalf("a POST is answered %d", status)
	}
}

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
		w := newWorld(t, "fra")
		w.start("fra-1")
		time.Sleep(10 * time.Second)
		b := w.browser("alice")
		l := b.listen("", "?protocol="+wire.WebSocketJSON)
		for _, said := range []struct {
			frame, answer string
			status        int
		}{
			{`{"id": 1, "hello": {"token": "` + b.token + `"}}`, `{"id":1,"welcome":{`, http.StatusNoContent},
			{`{"id": 2, "publish": {"room": "lobby", "client_msg_id": "1", "kind": "message", "content": "a\nb"}}`, `{"id":2,"ack":{"client_msg_id":"1",`, http.StatusNoContent},
			{`{"id": 3, "history": {"room": "lobby"}}`, `"content":"a\nb"`, http.StatusNoContent},
			{`{"id": 4, "histories": {}}`, "", http.StatusBadRequest},
		} {
			if status := l.post(l.id + " " + said.frame); status != said.status {
				t.Errorf("%s is answered %d", said.frame, status)
			}
			if said.answer == "" {
				continue
			}
			if _, text := l.event(); !strings.Contains(text, said.answer) {
				t.Errorf("to %s comes %s", said.frame, text)
			}
		}
		ok(t, l.body.Close())
		b.backend.http.CloseIdleConnections()
		w.stopAll()
	})
}

func chatByEvents(t *testing.T, version int) {
	w := newWorld(t, "fra")
	w.start("fra-1")
	time.Sleep(10 * time.Second)
	b := w.browser("alice")
	if version == 1 {
		wires := &http.Transport{
			DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
				return w.net.Dial(ctx, "10.0.0.99", w.peers[0].Addr)
			},
			TLSClientConfig: &tls.Config{RootCAs: w.roots, ServerName: identity.ServerName("sim")},
		}
		b.backend.http = &http.Client{Transport: wires}
	}
	l := b.listen("", "")
	l.say(&wire.Frame{Id: 1, Body: &wire.Frame_Hello{Hello: &wire.Hello{Token: b.token}}})
	welcome := l.hear().GetWelcome()
	if welcome.GetUser() != "alice" {
		t.Fatalf("heard %v", welcome)
	}
	l.say(&wire.Frame{Id: 2, Body: &wire.Frame_Publish{Publish: &wire.Publish{Room: "lobby", ClientMsgId: "1", Kind: wire.Kind_KIND_MESSAGE, Content: "hello"}}})
	if f := l.hear(); f.Id != 2 || f.GetAck().GetSeq() == 0 {
		t.Errorf("heard %v", f)
	}
	for range 5 { // longer than the request and response timeouts
		time.Sleep(wire.IdleTimeout / 3)
		l.say(&wire.Frame{Id: 3, Body: &wire.Frame_Ping{Ping: &wire.Ping{}}})
		if f := l.hear(); f.Id != 3 {
			t.Errorf("heard %v", f)
		}
	}
	for range 5 { // a hidden tab only answers pings
		if kind, _ := l.event(); kind != "ping" || l.post(l.id) != http.StatusNoContent {
			t.Fatalf("a silent client got the event %q, or its answer was refused", kind)
		}
	}
	for text, want := range map[string]int{
		"nobody AAAA":                      http.StatusNotFound,
		l.id + " ?":                        http.StatusBadRequest,
		l.id + strings.Repeat(" ", 200000): http.StatusRequestEntityTooLarge,
	} {
		if got := l.post(text); got != want {
			t.Errorf("%.20q is answered %d, want %d", text, got, want)
		}
	}

	forger := b.listen("", "")
	forger.say(&wire.Frame{Id: 1, Body: &wire.Frame_Hello{Hello: &wire.Hello{Token: "a.b.c"}}})
	if f := forger.hear(); f.GetError().GetCode() != wire.CodeUnauthenticated {
		t.Errorf("who has no token hears %v", f)
	}
	ok(t, forger.body.Close())

	next := b.listen("", "")
	next.say(&wire.Frame{Id: 1, Body: &wire.Frame_Hello{Hello: &wire.Hello{Resume: welcome.ResumeToken}}})
	if again := next.hear().GetWelcome(); again.GetSession() != welcome.Session {
		t.Errorf("the session is %q, not %q", again.GetSession(), welcome.Session)
	}
	if f := l.hear(); f.GetError().GetCode() != wire.CodeConflict {
		t.Errorf("the connection of before hears %v", f)
	}
	if kind, data := l.event(); kind != "close" || !strings.Contains(data, "3007") {
		t.Errorf("it ends with %s %s", kind, data)
	}
	time.Sleep(wire.IdleTimeout + time.Second)
	if kind, _ := next.event(); kind != "ping" {
		t.Errorf("a silent client gets %s, not a ping", kind)
	}
	if kind, data := next.event(); kind != "close" || !strings.Contains(data, "3000") {
		t.Errorf("a silent client ends with %s %s", kind, data)
	}
	ok(t, l.body.Close())
	ok(t, next.body.Close())
	b.backend.http.CloseIdleConnections()
	w.stopAll()
}

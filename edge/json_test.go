package edge

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/gobwas/ws"

	"github.com/starling-im/starling/wire"
)

// text is a whole message.
func text(s string) []byte { return frame(ws.OpText, true, []byte(s)) }

// connectJSON opens a JSON session and reads the Welcome frame.
func (h *testServer) connectJSON(more ...[]byte) *testClient {
	h.Helper()
	token := mint(h.T, key, Claims{User: "alice", Expires: time.Now().Add(time.Hour)})
	g := h.upgradeWith(wire.WebSocketJSON, append([][]byte{text(fmt.Sprintf(`{"id": 1, "hello": {"token": %q}}`, token))}, more...)...)
	if is := g.read(); !strings.HasPrefix(is, `{"id":1,"welcome":{"session":"`) {
		h.Fatalf("got %s", is)
	}
	return g
}

// read is the next message, which is text.
func (g *testClient) read() string {
	g.Helper()
	f := g.recvRaw()
	if f.Header.OpCode != ws.OpText {
		g.Fatalf("got %+v %q", f.Header, f.Payload)
	}
	return string(f.Payload)
}

// Each message is one frame, however it is fragmented. An invalid one with an ID gets an error
// response, and the session continues.
func TestJSONSession(t *testing.T) {
	h := openTCP(t, echo)
	g := h.connectJSON(text(`{"id": 2, "publish": {"room": "lobby", "content": "early"}}`))
	want := func(want string) {
		t.Helper()
		if is := g.read(); is != want {
			t.Errorf("got %.200s, not %.200s", is, want)
		}
	}
	want(`{"id":2,"publish":{"room":"lobby","content":"early"}}`)
	ping := frame(ws.OpPing, true, nil)
	whole := []byte(`{"id": 3, "publish": {"content": "in parts"}}`)
	for i := range whole {
		g.write(frame(ws.OpText, false, whole[:i]), ping, frame(ws.OpContinuation, false, whole[i:]), ping, frame(ws.OpContinuation, true, nil), text(""))
		for range 2 {
			if f := g.recvRaw(); f.Header.OpCode != ws.OpPong {
				t.Fatalf("got %+v", f.Header)
			}
		}
		want(`{"id":3,"publish":{"content":"in parts"}}`)
	}
	g.write(text(`{"id": 4, "publish": {"text": "hi"}}`))
	want(`{"id":4,"error":{"code":"bad_request","message":"invalid frame: (line 1:23): unknown field \"text\""}}`)
	large := strings.Repeat("\n", 40_000) // takes two bytes each
	g.write(text(fmt.Sprintf(`{"id": 5, "publish": {"content": %q}}`, large)))
	want(fmt.Sprintf(`{"id":5,"publish":{"content":%q}}`, large))
	g.write(frame(ws.OpClose, true, ws.NewCloseFrameBody(1000, "bye")))
	if code := g.recvClose(); code != 1000 {
		t.Errorf("closed with %d", code)
	}
}

// A protocol violation gets a JSON error and ends the connection.
func TestJSONRefuses(t *testing.T) {
	large := strings.Repeat("x", wire.ClientFrame)
	for name, c := range map[string]struct {
		input []byte
		want  string
	}{
		"binary":      {binary(publishFrame(2, "x")), "messages of subprotocol im.1.json must be text and must not be interleaved"},
		"no JSON":     {text("hello"), "invalid frame: syntax error (line 1:1): invalid value hello"},
		"no id":       {text(`{"unfollow": {"folow": 3}}`), `invalid frame: (line 1:15): unknown field \"folow\"`},
		"large frame": {text(`{"id": 2, "publish": {"content": "` + large + `"}}`), "frame of 65546 bytes exceeds the limit of 65536 bytes"},
		"large text":  {text(strings.Repeat(" ", wire.ClientText) + "{}"), "message of 262146 bytes exceeds the limit of 262144 bytes"},
		"large parts": {append(frame(ws.OpText, false, make([]byte, wire.ClientText)), frame(ws.OpContinuation, true, []byte("{}"))...), "message of 262146 bytes exceeds the limit of 262144 bytes"},
	} {
		t.Run(name, func(t *testing.T) {
			h := openTCP(t, func(_ context.Context, c Client) error {
				_, err := c.Frames.Frame()
				var e *wire.Error
				if errors.As(err, &e) {
					_, _ = c.Commands.Write(wire.AppendMessage(nil, &wire.Frame{Body: &wire.Frame_Error{Error: e}}))
				}
				return err
			})
			g := h.connectJSON(c.input)
			if is := g.read(); !strings.Contains(is, c.want) {
				t.Errorf("got %.200s, not %q", is, c.want)
			}
			if code := g.recvClose(); code != wire.CloseProtocol {
				t.Errorf("closed with %d", code)
			}
		})
	}
}

// An invalid Hello gets an explanation, even before authentication.
func TestJSONHello(t *testing.T) {
	h := openTCP(t, echo)
	g := h.upgradeWith(wire.WebSocketJSON, text(`{"id": 1, "hello": {"tokn": "x"}}`), text(`{"id": 2, "hello": {"token": "x"}}`))
	for _, want := range []string{`{"id":1,"error":{"code":"bad_request","message":"invalid frame: (line 1:21): unknown field \"tokn\""}}`, `{"id":2,"error":{"code":"unauthenticated","message":"the token is not a valid JWT: token is malformed: token contains an invalid number of segments"}}`} {
		if is := g.read(); is != want {
			t.Errorf("got %s, not %s", is, want)
		}
	}
	if code := g.recvClose(); code != wire.CloseUnauthenticated {
		t.Errorf("closed with %d", code)
	}
}

// Frames of one Send arrive in order, even if JSON makes them many times larger.
func TestJSONSends(t *testing.T) {
	const frames = 100
	h := openTCP(t, func(_ context.Context, c Client) error {
		all := make([]byte, wire.Headroom)
		for id := range uint64(frames) {
			all = append(all, publishFrame(id+1, strings.Repeat("\x01", 5000))...)
		}
		sent := make(chan error, 1)
		done, err := c.Commands.(sender).Send(bytes.Clone(all), func(err error) { sent <- err })
		if !done {
			err = <-sent
		}
		if err == nil {
			_, err = c.Frames.Frame()
		}
		return err
	})
	g := h.connectJSON()
	for id := range frames {
		if is := g.read(); !strings.HasPrefix(is, fmt.Sprintf(`{"id":%d,`, id+1)) || len(is) < 30_000 {
			t.Fatalf("got %.60s… with %d bytes", is, len(is))
		}
	}
}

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

// enterJSON comes in with JSON, and hears the welcome.
func (h *house) enterJSON(more ...[]byte) *guest {
	h.Helper()
	token := mint(h.T, key, Claims{User: "alice", Expires: time.Now().Add(time.Hour)})
	g := h.comeWith(wire.WebSocketJSON, append([][]byte{text(fmt.Sprintf(`{"id": 1, "hello": {"token": %q}}`, token))}, more...)...)
	if is := g.read(); !strings.HasPrefix(is, `{"id":1,"welcome":{"session":"`) {
		h.Fatalf("heard %s", is)
	}
	return g
}

// read is the next message, which is text.
func (g *guest) read() string {
	g.Helper()
	f := g.heard()
	if f.Header.OpCode != ws.OpText {
		g.Fatalf("heard %+v %q", f.Header, f.Payload)
	}
	return string(f.Payload)
}

// A message is a frame, however it is cut; what is none is answered, and the session goes on.
func TestJSONSession(t *testing.T) {
	h := openTCP(t, echo)
	g := h.enterJSON(text(`{"id": 2, "publish": {"room": "lobby", "content": "early"}}`))
	want := func(want string) {
		t.Helper()
		if is := g.read(); is != want {
			t.Errorf("heard %.200s, not %.200s", is, want)
		}
	}
	want(`{"id":2,"publish":{"room":"lobby","content":"early"}}`)
	ping := frame(ws.OpPing, true, nil)
	whole := []byte(`{"id": 3, "publish": {"content": "in parts"}}`)
	for i := range whole {
		g.write(frame(ws.OpText, false, whole[:i]), ping, frame(ws.OpContinuation, false, whole[i:]), ping, frame(ws.OpContinuation, true, nil), text(""))
		for range 2 {
			if f := g.heard(); f.Header.OpCode != ws.OpPong {
				t.Fatalf("heard %+v", f.Header)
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
	if code := g.goodbye(); code != 1000 {
		t.Errorf("closed with %d", code)
	}
}

// Who breaks the rules hears why, in JSON too, and the connection ends.
func TestJSONRefuses(t *testing.T) {
	large := strings.Repeat("x", wire.ClientFrame)
	for name, c := range map[string]struct {
		said []byte
		want string
	}{
		"binary":      {binary(say(2, "x")), "messages of subprotocol im.1.json must be text and must not be interleaved"},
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
			g := h.enterJSON(c.said)
			if is := g.read(); !strings.Contains(is, c.want) {
				t.Errorf("heard %.200s, not %q", is, c.want)
			}
			if code := g.goodbye(); code != wire.CloseProtocol {
				t.Errorf("closed with %d", code)
			}
		})
	}
}

// A stranger too hears what is wrong with a Hello.
func TestJSONHello(t *testing.T) {
	h := openTCP(t, echo)
	g := h.comeWith(wire.WebSocketJSON, text(`{"id": 1, "hello": {"tokn": "x"}}`), text(`{"id": 2, "hello": {"token": "x"}}`))
	for _, want := range []string{`{"id":1,"error":{"code":"bad_request","message":"invalid frame: (line 1:21): unknown field \"tokn\""}}`, `{"id":2,"error":{"code":"unauthenticated","message":"the token is not a valid JWT: token is malformed: token contains an invalid number of segments"}}`} {
		if is := g.read(); is != want {
			t.Errorf("heard %s, not %s", is, want)
		}
	}
	if code := g.goodbye(); code != wire.CloseUnauthenticated {
		t.Errorf("closed with %d", code)
	}
}

// What is sent at once may be many times as long as JSON, and comes in order all the same.
func TestJSONSends(t *testing.T) {
	const frames = 100
	h := openTCP(t, func(_ context.Context, c Client) error {
		all := make([]byte, wire.Headroom)
		for id := range uint64(frames) {
			all = append(all, say(id+1, strings.Repeat("\x01", 5000))...)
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
	g := h.enterJSON()
	for id := range frames {
		if is := g.read(); !strings.HasPrefix(is, fmt.Sprintf(`{"id":%d,`, id+1)) || len(is) < 30_000 {
			t.Fatalf("heard %.60s… with %d bytes", is, len(is))
		}
	}
}

package edge

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/starling-im/starling/wire"
)

// echoUntilEnded echoes until the Door ends the session, and then sends the error, like a real
// session.
func echoUntilEnded(ctx context.Context, c Client) error {
	defer context.AfterFunc(ctx, func() { _ = c.Commands.SetReadDeadline(time.Unix(1, 0)) })()
	err := echo(ctx, c)
	var wireErr *wire.Error
	if errors.As(context.Cause(ctx), &wireErr) {
		_, _ = c.Commands.Write(wire.AppendMessage(nil, &wire.Frame{Body: &wire.Frame_Error{Error: wireErr}}))
		return wireErr
	}
	return err
}

// small allows two connections per user and enables resume tokens.
func small(c *Config) { c.PerUser, c.Secret = 2, []byte(strings.Repeat("c", 32)) }

// sendHello connects, sends hello and returns the response.
func (h *testServer) sendHello(hello *wire.Hello) (*testClient, *wire.Frame) {
	h.Helper()
	g := h.upgrade(binary(wire.AppendMessage(nil, &wire.Frame{Id: 1, Body: &wire.Frame_Hello{Hello: hello}})))
	return g, g.recv()
}

// helloAs returns a Hello with a new token for the claims.
func helloAs(t *testing.T, k Key, c Claims) *wire.Hello {
	c.Expires = time.Now().Add(time.Hour)
	return &wire.Hello{Token: mint(t, k, c)}
}

// A client can resume any number of times. Each new connection replaces the previous one, which
// gets a conflict error. Other sessions are unaffected.
func TestResumeReplacesConnection(t *testing.T) {
	h := openTCP(t, echoUntilEnded, small)
	other, f := h.sendHello(helloAs(t, key, Claims{User: "alice"}))
	if f.GetWelcome() == nil {
		t.Fatalf("got %v", f)
	}
	previous, f := h.sendHello(helloAs(t, key, Claims{User: "alice"}))
	session := f.GetWelcome().GetSession()
	for range 5 {
		resume := f.GetWelcome().GetResumeToken()
		var back *testClient
		if back, f = h.sendHello(&wire.Hello{Resume: resume}); f.GetWelcome().GetSession() != session {
			t.Fatalf("got %v, want the session %s", f, session)
		}
		if f := previous.recv(); f.GetError().GetCode() != wire.CodeConflict {
			t.Errorf("the previous connection got %v", f)
		}
		if code := previous.recvClose(); code != wire.CloseConflict {
			t.Errorf("the previous connection ends with %d", code)
		}
		previous = back
	}
	for name, g := range map[string]*testClient{"the last": previous, "another session of the user": other} {
		g.write(binary(publishFrame(7, "hi")))
		if f := g.recv(); f.Id != 7 {
			t.Errorf("%s got %v", name, f)
		}
	}
	if _, f := h.sendHello(helloAs(t, key, Claims{User: "alice"})); f.GetError().GetCode() != wire.CodeTooMany {
		t.Errorf("a third session of the user got %v", f)
	}
	if ended := h.Stats().Ended[wire.CodeConflict]; ended != 5 {
		t.Errorf("%d sessions have ended with %s, want 5", ended, wire.CodeConflict)
	}
}

// Knowing the session ID of another user or app does not allow ending that session.
func TestResumeRequiresSameIdentity(t *testing.T) {
	elsewhere := Key{ID: "e", App: "else", Secret: key.Secret}
	h := openTCP(t, echoUntilEnded, small, func(c *Config) { c.Key = keys(key, elsewhere) })
	alice, f := h.sendHello(helloAs(t, key, Claims{User: "alice"}))
	for name, c := range map[string]*caller{
		"another user": {Identity: Identity{App: "demo", User: "mallory"}, key: key},
		"another app":  {Identity: Identity{App: "else", User: "alice"}, key: elsewhere},
	} {
		c.session, c.claims = f.GetWelcome().GetSession(), Claims{User: c.User, Expires: time.Now().Add(time.Hour)}
		if _, f := h.sendHello(&wire.Hello{Resume: h.resumeToken(c)}); f.GetWelcome().GetSession() != c.session {
			t.Fatalf("%s: got %v", name, f)
		}
		alice.write(binary(publishFrame(7, "hi")))
		if f := alice.recv(); f.Id != 7 {
			t.Errorf("after %s has come with the session's id, it got %v", name, f)
		}
	}
}

// Three apps each open as many connections as they can, and each gets some. They use backend
// tokens, to which PerUser does not apply.
func TestAppsShareConnections(t *testing.T) {
	apps := []Key{{ID: "a", App: "a"}, {ID: "b", App: "b"}, {ID: "c", App: "c"}}
	for i := range apps {
		apps[i].Secret = key.Secret
	}
	h := openTCP(t, echoUntilEnded, func(c *Config) { c.Connections, c.Key = 40, keys(apps...) })
	for i, slots := range []int{37, 2, 1} {
		server := helloAs(t, apps[i], Claims{User: "server", ActAs: "*"})
		for n := range slots {
			if _, f := h.sendHello(server); f.GetWelcome() == nil {
				t.Fatalf("connection %d of app %s got %v", n+1, apps[i].App, f)
			}
		}
		if i == 2 {
			break // the node is full
		}
		g, f := h.sendHello(server)
		if e := f.GetError(); e.GetCode() != wire.CodeTooMany || e.Limit != uint64(slots) {
			t.Fatalf("one more of app %s got %v, want a limit of %d", apps[i].App, f, slots)
		}
		g.recvClose() // its slot is free again
	}
}

// keys returns a Config.Key function for the given keys.
func keys(all ...Key) func(kid string) (Key, bool, bool) {
	return func(kid string) (Key, bool, bool) {
		for _, k := range all {
			if k.ID == kid {
				return k, true, true
			}
		}
		return Key{}, false, true
	}
}

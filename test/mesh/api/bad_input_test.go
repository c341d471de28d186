package api_test

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/wire"
)

// A client that fails to authenticate or violates the protocol gets a typed error, and a close code
// that says whether to reconnect.
func TestFault24DoorRefuses(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewWorld(t, "fra", "iad", "sin")
		for _, p := range w.Peers {
			w.Start(p.ID)
		}
		c := w.Dial("alice", 0)
		_, err := c.Publish(t.Context(), client.Message{Room: "lobby", Content: "the mesh is up"})
		ok(t, err)
		defer w.StopAll()
		defer c.Close()

		foreign := w.Key
		foreign.Secret = []byte(strings.Repeat("x", 32))
		unknown := foreign
		unknown.ID = "no-such-key"
		otherApp := w.Key
		otherApp.App = "other"
		good := simcluster.TokenFor(t, w.Key, time.Hour)
		none := "eyJhbGciOiJub25lIiwia2lkIjoiZGVtby0xIn0." + strings.Split(good, ".")[1] + "."
		huge := []byte{wire.Version, 0, 0xff, 0xff, 0xff, 0xff}
		for _, x := range []struct {
			name   string
			bytes  []byte
			code   string
			closed uint64
		}{
			{"no token", simcluster.Hello(""), wire.CodeUnauthenticated, wire.CloseUnauthenticated},
			{"not a token", simcluster.Hello("abc"), wire.CodeUnauthenticated, wire.CloseUnauthenticated},
			{"signed with a wrong secret", simcluster.Hello(simcluster.TokenFor(t, foreign, time.Hour)), wire.CodeUnauthenticated, wire.CloseUnauthenticated},
			{"signed by nobody known", simcluster.Hello(simcluster.TokenFor(t, unknown, time.Hour)), wire.CodeUnauthenticated, wire.CloseUnauthenticated},
			{"for another app than the key's", simcluster.Hello(simcluster.TokenFor(t, otherApp, time.Hour)), wire.CodeUnauthenticated, wire.CloseUnauthenticated},
			{"alg none", simcluster.Hello(none), wire.CodeUnauthenticated, wire.CloseUnauthenticated},
			{"expired", simcluster.Hello(simcluster.TokenFor(t, w.Key, -time.Minute)), wire.CodeTokenExpired, wire.CloseTokenExpired},
			{"not Hello", wire.AppendMessage(nil, &wire.Frame{Id: 1, Body: &wire.Frame_Query{Query: &wire.Query{}}}), wire.CodeProtocol, wire.CloseProtocol},
			{"a frame too large", huge, wire.CodeTooLarge, wire.CloseProtocol},
			{"a frame too large after Hello", append(simcluster.Hello(good), huge...), "", wire.CloseProtocol},
			{"a newer frame", []byte{wire.Version + 1, 0, 0, 0, 0, 0}, wire.CodeProtocol, wire.CloseProtocol},
			{"not our protocol", []byte("GET / HTTP/1.1\r\nHost: x\r\n\r\n"), wire.CodeProtocol, wire.CloseProtocol},
			{"silence, not even a stream to answer on", nil, "", wire.CloseOverloaded},
		} {
			code, closed := w.Refusal(x.bytes)
			if code != x.code || closed != x.closed {
				t.Errorf("%s: code %q, close %d; want %q, %d", x.name, code, closed, x.code, x.closed)
			}
		}
	})
}

// Each forbidden action of an app's user is rejected with its own code, and the session stays open.
func TestSendsThatAreRejected(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewWorld(t, "fra", "iad", "sin")
		for _, p := range w.Peers {
			w.Start(p.ID)
		}
		c := w.Dial("alice", 0)
		defer w.StopAll()
		defer c.Close()
		_, err := c.Publish(t.Context(), client.Message{Room: "lobby", ID: "1", Content: "one"})
		ok(t, err)
		for _, x := range []struct {
			name string
			m    client.Message
			code string
		}{
			{"a room with control characters", client.Message{Room: "lob\tby", Content: "x"}, wire.CodeBadRequest},
			{"a room without a name", client.Message{Content: "x"}, wire.CodeBadRequest},
			{"a room with a long name", client.Message{Room: strings.Repeat("r", 129), Content: "x"}, wire.CodeBadRequest},
			{"content above the limit", client.Message{Room: "lobby", Content: strings.Repeat("x", wire.Content+1)}, wire.CodeTooLarge},
			{"another user's name", client.Message{Room: "lobby", Content: "x", ActAs: "bob"}, wire.CodeForbidden},
			{"an id used for something else", client.Message{Room: "lobby", ID: "1", Content: "two"}, wire.CodeConflict},
		} {
			_, err := c.Publish(t.Context(), x.m)
			var rejected *client.Rejected
			if !errors.As(err, &rejected) || rejected.Err.Code != x.code {
				t.Errorf("%s: %v, want %s", x.name, err, x.code)
			}
		}
		ack, err := c.Publish(t.Context(), client.Message{Room: "lobby", ID: "1", Content: "one"})
		if err != nil || !ack.Duplicate || ack.Seq != 1 {
			t.Errorf("the same message again: %+v, %v; want seq 1, a duplicate", ack, err)
		}
		for _, what := range []string{"members", "groups", "links"} {
			if _, err := c.Query(t.Context(), what); wire.Code(err) != wire.CodeForbidden {
				t.Errorf("a user's query %q: %v, want %s", what, err, wire.CodeForbidden)
			}
		}
	})
}

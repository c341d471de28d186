package mesh_test

import (
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/wire"
)

// A session outlives its tokens because the client renews them.
func TestSessionOutlivesItsTokens(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, "fra")
		w.tokenLife = 5 * time.Minute
		w.start("fra-1")
		alice := w.dial("alice", 0)
		f, err := alice.Follow(t.Context(), "lobby", 0)
		ok(t, err)
		time.Sleep(65 * time.Minute)
		say(t, alice, client.Message{Room: "lobby", Content: "still here"})
		_, err = f.Next(t.Context())
		ok(t, err)
		if ends := alice.Ends(); ends != (client.Ends{}) {
			t.Errorf("sessions ended: %+v", ends)
		}
		ok(t, alice.Close())
		w.stopAll()
	})
}

// A mouth sends frames to a node; an ear receives the node's next frame.
type (
	mouth func(*wire.Frame)
	ear   func() *wire.Frame
)

func (w *world) voice(s io.Writer, answers *wire.Reader) (mouth, ear) {
	return func(f *wire.Frame) {
			_, err := s.Write(wire.AppendMessage(nil, f))
			ok(w.t, err)
		}, func() *wire.Frame {
			f, err := answers.Frame()
			ok(w.t, err)
			return f
		}
}

// On every transport, the node announces token expiry and accepts a new token for the same user.
func TestRenewalAtEachDoor(t *testing.T) {
	for name, open := range map[string]func(*browser) (mouth, ear){
		"QUIC": func(b *browser) (mouth, ear) {
			s, err := b.raw().OpenStreamSync(b.t.Context())
			ok(b.t, err)
			say, hear := b.voice(s, wire.NewReader(s, wire.ClientFrame))
			say(&wire.Frame{Id: 1, Body: &wire.Frame_Hello{Hello: &wire.Hello{Token: b.token}}})
			return say, hear
		},
		"WebTransport": func(b *browser) (mouth, ear) {
			_, s, answers := b.open("")
			return b.voice(s, answers)
		},
		"HTTP alone": func(b *browser) (mouth, ear) {
			l := b.listen("", "")
			l.say(&wire.Frame{Id: 1, Body: &wire.Frame_Hello{Hello: &wire.Hello{Token: b.token}}})
			return l.say, l.hear
		},
	} {
		t.Run(name, func(t *testing.T) { synctest.Test(t, func(t *testing.T) { renew(t, open) }) })
	}
}

func renew(t *testing.T, open func(*browser) (mouth, ear)) {
	w := newWorld(t, "fra")
	w.start("fra-1")
	time.Sleep(10 * time.Second)
	token := func(user string, life time.Duration) string {
		token, err := edge.Mint(w.key, edge.Claims{User: user, Expires: time.Now().Add(life)})
		ok(t, err)
		return token
	}
	b := w.browser("alice")
	const life = 10 * time.Second
	b.token = token("alice", life-wire.ClockSkew) // nodes accept it for the allowed clock skew
	end := time.Now().Add(life)
	say, hear := open(b)
	if f := hear(); f.GetWelcome() == nil {
		t.Fatalf("heard %v", f)
	}
	f := hear()
	if left, said := time.Until(end), time.Duration(f.GetExpiring().GetInMs())*time.Millisecond; said < life/3 || (left-said).Abs() > time.Second {
		t.Errorf("%v before the end heard %v", left, f)
	}
	say(&wire.Frame{Id: 2, Body: &wire.Frame_Refresh{Refresh: &wire.Refresh{Token: token("bob", time.Hour)}}})
	if f := hear(); f.Id != 2 || f.GetError().GetCode() != wire.CodeForbidden {
		t.Errorf("with the token of another user heard %v", f)
	}
	say(&wire.Frame{Id: 3, Body: &wire.Frame_Refresh{Refresh: &wire.Refresh{Token: token("alice", time.Hour)}}})
	if f := hear(); f.Id != 3 || f.GetRefreshed().GetResumeToken() == "" {
		t.Errorf("heard %v", f)
	}
	time.Sleep(time.Until(end) + time.Second)
	say(&wire.Frame{Id: 4, Body: &wire.Frame_Ping{Ping: &wire.Ping{}}})
	if f := hear(); f.Id != 4 || f.GetPong() == nil {
		t.Errorf("after the end of the first token heard %v", f)
	}
	b.backend.http.CloseIdleConnections()
	w.stopAll()
}

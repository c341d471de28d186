package access_test

import (
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/wire"
)

// A session outlives its tokens because the client renews them.
func TestSessionOutlivesItsTokens(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewWorld(t, "fra")
		w.TokenLife = 5 * time.Minute
		w.Start("fra-1")
		alice := w.Dial("alice", 0)
		f, err := alice.Follow(t.Context(), "lobby", 0)
		ok(t, err)
		time.Sleep(65 * time.Minute)
		simcluster.Say(t, alice, client.Message{Room: "lobby", Content: "still here"})
		_, err = f.Next(t.Context())
		ok(t, err)
		if ends := alice.Ends(); ends != (client.Ends{}) {
			t.Errorf("sessions ended: %+v", ends)
		}
		ok(t, alice.Close())
		w.StopAll()
	})
}

// A mouth sends frames to a node; an ear receives the node's next frame.
type (
	mouth func(*wire.Frame)
	ear   func() *wire.Frame
)

func voice(w *simcluster.World, s io.Writer, answers *wire.Reader) (mouth, ear) {
	return func(f *wire.Frame) {
			_, err := s.Write(wire.AppendMessage(nil, f))
			ok(w.T, err)
		}, func() *wire.Frame {
			f, err := answers.Frame()
			ok(w.T, err)
			return f
		}
}

// On every transport, the node announces token expiry and accepts a new token for the same user.
func TestRenewalAtEachDoor(t *testing.T) {
	for name, open := range map[string]func(*simcluster.Browser) (mouth, ear){
		"QUIC": func(b *simcluster.Browser) (mouth, ear) {
			s, err := b.Raw().OpenStreamSync(b.T.Context())
			ok(b.T, err)
			say, hear := voice(b.World, s, wire.NewReader(s, wire.ClientFrame))
			say(&wire.Frame{Id: 1, Body: &wire.Frame_Hello{Hello: &wire.Hello{Token: b.Token}}})
			return say, hear
		},
		"WebTransport": func(b *simcluster.Browser) (mouth, ear) {
			_, s, answers := b.Open("")
			return voice(b.World, s, answers)
		},
		"HTTP alone": func(b *simcluster.Browser) (mouth, ear) {
			l := b.Listen("", "")
			l.Say(&wire.Frame{Id: 1, Body: &wire.Frame_Hello{Hello: &wire.Hello{Token: b.Token}}})
			return l.Say, l.Hear
		},
	} {
		t.Run(name, func(t *testing.T) { synctest.Test(t, func(t *testing.T) { renew(t, open) }) })
	}
}

func renew(t *testing.T, open func(*simcluster.Browser) (mouth, ear)) {
	w := simcluster.NewWorld(t, "fra")
	w.Start("fra-1")
	time.Sleep(10 * time.Second)
	token := func(user string, life time.Duration) string {
		token, err := edge.Mint(w.Key, edge.Claims{User: user, Expires: time.Now().Add(life)})
		ok(t, err)
		return token
	}
	b := w.Browser("alice")
	const life = 10 * time.Second
	b.Token = token("alice", life-wire.ClockSkew) // nodes accept it for the allowed clock skew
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
	b.Backend.HTTP.CloseIdleConnections()
	w.StopAll()
}

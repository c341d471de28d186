package relay

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/wire"
)

func refresh(id uint64, token string) *wire.Frame {
	return &wire.Frame{Id: id, Body: &wire.Frame_Refresh{Refresh: &wire.Refresh{Token: token}}}
}

// A peer is warned before its token expires. Without a refresh, the session ends with
// token_expired.
func TestSessionEndsWithItsToken(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, hub := newStore()
		defer hub.Close()
		who := Peer{App: "demo", User: "u"}
		p := start(t, SessionConfig{Peer: who, Hub: hub, Backend: new(backend), Until: time.Now().Add(time.Minute), Refresh: refresher(who)})
		began := time.Now()
		after := func(want time.Duration, f *wire.Frame) *wire.Frame {
			t.Helper()
			if is := time.Since(began); is != want {
				t.Errorf("%v comes after %v, not after %v", f, is, want)
			}
			return f
		}
		expiring := func(at, left time.Duration) {
			t.Helper()
			if f := after(at, p.recv()); f.GetExpiring().GetInMs() != uint32(left.Milliseconds()) {
				t.Errorf("got %v, and %v are left", f, left)
			}
		}
		expiring(30*time.Second, 30*time.Second) // at half of a short lifetime
		p.send(refresh(1, ""))
		if f := p.recv(); f.GetError().GetCode() != wire.CodeUnauthenticated {
			t.Errorf("got %v", f)
		}
		p.send(refresh(2, "a new one"))
		if f := p.recv(); f.GetRefreshed() == nil {
			t.Errorf("got %v", f)
		}
		end := 30*time.Second + 10*time.Minute
		expiring(end-wire.TokenWarning, wire.TokenWarning)
		p.send(refresh(3, "ends soon")) // same expiry as the current token
		if f := p.recv(); f.GetRefreshed() == nil {
			t.Errorf("got %v", f)
		}
		expiring(end-wire.TokenWarning/2, wire.TokenWarning/2)
		if f := after(end, p.recv()); f.Id != 0 || f.GetError().GetCode() != wire.CodeTokenExpired {
			t.Errorf("got %v", f)
		}
		if err := <-p.end; wire.Code(err) != wire.CodeTokenExpired || !wire.Reconnect(wire.CloseCode(err)) {
			t.Errorf("ended with %v", err)
		}
	})
}

// After a refresh, a session loses exactly what the new token does not allow.
func TestRefreshWithFewerRights(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, hub := newStore()
		defer hub.Close()
		who := Peer{App: "demo", User: "u"}
		signals := NewSignals(SignalsConfig{Self: "here", Parent: func(Subject) string { return "" }})
		p := start(t, SessionConfig{Peer: who, Hub: hub, Backend: new(backend), Refresh: refresher(who), Signals: signals})
		p.send(follow(9, 0))
		p.recv()
		p.send(&wire.Frame{Id: 10, Body: &wire.Frame_Presence{Presence: &wire.Presence{Own: wire.State_STATE_ONLINE, Watch: []string{"bob"}}}})
		p.recv()
		p.send(refresh(11, "lacks read"))
		if f := p.recv(); f.Id != 9 || f.GetError().GetCode() != wire.CodeForbidden {
			t.Errorf("the subscription got %v", f)
		}
		if f := p.recv(); f.Id != 11 || f.GetRefreshed() == nil {
			t.Errorf("got %v", f)
		}
		s.apply(theRoom, 10)
		p.send(follow(12, 0))
		if f := p.recv(); f.Id != 12 || f.GetError().GetCode() != wire.CodeForbidden {
			t.Errorf("got %v", f)
		}
		if n := signals.users.listeners; n > 0 {
			t.Errorf("%d sessions watch bob", n)
		}
		p.send(refresh(13, "a new one"))
		p.recv()
		p.send(follow(14, 0))
		if f := p.recv(); f.GetFollowed().GetHeadSeq() != 1 {
			t.Errorf("got %v", f)
		}
	})
}

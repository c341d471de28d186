package relay

import (
	"testing"
	"testing/synctest"

	"github.com/starling-im/starling/wire"
)

func TestFuturePositionSkipsNoBan(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, hub := newStore()
		defer hub.Close()
		s.apply(theRoom, 10)
		subscribe := func(user string) *peer {
			p := start(t, SessionConfig{Peer: Peer{App: "demo", User: user}, Hub: hub, Backend: new(backend)})
			p.send(follow(9, 3))
			p.recv()
			return p
		}
		alice, eve := subscribe("alice"), subscribe("eve")
		s.take(theRoom, wire.EncodeEvent(&wire.Event{Seq: 2, Kind: wire.Kind_KIND_BAN, User: "alice", Detail: &wire.Detail{Subject: "eve"}}))
		s.apply(theRoom, 10)
		s.apply(theRoom, 10)
		if f := eve.recv(); f.GetError().GetCode() != wire.CodeEpochChanged {
			t.Errorf("the banned user got %v", f)
		}
		if events := alice.recv().GetEvents().GetEvents(); len(events) != 1 || events[0].Seq != 4 {
			t.Errorf("got %v, want only event 4", events)
		}
	})
}

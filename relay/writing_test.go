package relay

import (
	"context"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/wire"
)

// A client that is slow to read its event stream gets a room's last event before the error.
func TestErrorFollowsLastEvent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, hub := newStore()
		defer hub.Close()
		s.apply(theRoom, 10)
		ours, theirs := net.Pipe()
		defer ours.Close()
		p := start(t, SessionConfig{
			Peer: Peer{App: "demo", User: "bob"}, Hub: hub, Backend: new(backend),
			Events: func(context.Context) (Stream, error) { return theirs, nil },
		})
		p.send(follow(9, 1))
		if f := p.recv(); f.GetFollowed() == nil {
			t.Fatalf("got %v, want Followed", f)
		}
		s.take(theRoom, wire.EncodeEvent(&wire.Event{Seq: 2, Kind: wire.Kind_KIND_DELETE}))

		_ = p.conn.SetReadDeadline(time.Now().Add(time.Second))
		if f, err := p.r.Frame(); err == nil {
			t.Fatalf("%v overtook the last event", f)
		}
		events := &peer{t: t, hub: hub, r: wire.NewReader(ours, wire.NodeFrame)}
		if f := events.recv(); len(f.GetEvents().GetEvents()) != 1 {
			t.Errorf("got %v, want the deletion", f)
		}
		if f := events.recv(); f.Id != 9 || f.GetError().GetCode() != wire.CodeDeleted {
			t.Errorf("got %v, want the error deleted", f)
		}
	})
}

package relay

import (
	"slices"
	"testing"

	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// manualBackend records which sends allow early acceptance, and lets the test complete them.
type manualBackend struct {
	took  []string
	done  map[string]func(*wire.Ack, error)
	later map[string]func(*wire.Ack, error) bool
}

func (x *manualBackend) backend() *backend {
	x.done, x.later = map[string]func(*wire.Ack, error){}, map[string]func(*wire.Ack, error) bool{}
	return &backend{
		publish: func(c room.Command, done func(*wire.Ack, error)) {
			x.took = append(x.took, c.ClientMsgID)
			x.done[c.ClientMsgID] = done
		},
		accept: func(c room.Command, done func(*wire.Ack, error), later func(*wire.Ack, error) bool) {
			x.took = append(x.took, c.ClientMsgID+" may wait")
			x.done[c.ClientMsgID], x.later[c.ClientMsgID] = done, later
		},
	}
}

func publishAt(id uint64, room string, level wire.AckLevel) *wire.Frame {
	f := publish(id, 0)
	f.GetPublish().Room, f.GetPublish().Ack = room, level
	return f
}

// A send is accepted early only if it allows that and no strict send is in flight before it.
func TestEarlyAcceptance(t *testing.T) {
	const committed, accepted = wire.AckLevel_ACK_LEVEL_COMMITTED, wire.AckLevel_ACK_LEVEL_ACCEPTED
	_, hub := newStore()
	defer hub.Close()
	var x manualBackend
	p := start(t, SessionConfig{Peer: Peer{App: "demo", User: "u"}, Hub: hub, Backend: x.backend()})
	p.send(publishAt(1, "r", accepted))
	p.send(publishAt(2, "r", committed))
	p.send(publishAt(3, "r", accepted))
	p.send(publishAt(4, "other", accepted))
	p.send(publishAt(5, "r", 4))
	if f := p.recv(); f.Id != 5 || f.GetError().GetCode() != wire.CodeBadRequest {
		t.Errorf("unknown ack level: got %v", f)
	}
	if want := []string{"1 may wait", "2", "3", "4 may wait"}; !slices.Equal(x.took, want) {
		t.Errorf("the backend got %q, want %q", x.took, want)
	}
	for _, id := range []string{"2", "3"} {
		x.done[id](&wire.Ack{ClientMsgId: id, Seq: 1}, nil)
		p.recv()
	}
	p.send(publishAt(6, "r", accepted))
	p.send(publishAt(7, "r", 4))
	p.recv()
	if last := x.took[len(x.took)-1]; last != "6 may wait" {
		t.Errorf("with no strict send in flight, the backend got %q", last)
	}

	x.done["1"](&wire.Ack{ClientMsgId: "1", Level: accepted}, nil)
	if f := p.recv(); f.Id != 1 || f.GetAck().GetLevel() != accepted {
		t.Errorf("first ack: %v", f)
	}
	if !x.later["1"](&wire.Ack{ClientMsgId: "1", Seq: 7}, nil) {
		t.Error("the final result did not reach an open session")
	}
	if f := p.recv(); f.Id != 1 || f.GetAck().GetSeq() != 7 {
		t.Errorf("final ack: %v", f)
	}
	p.send(publishAt(8, "r", wire.AckLevel_ACK_LEVEL_GEO))
	p.send(publishAt(9, "r", 4))
	p.recv()
	x.done["8"](&wire.Ack{ClientMsgId: "8", Seq: 9}, nil)
	if f := p.recv(); f.GetAck().GetLevel() != wire.AckLevel_ACK_LEVEL_GEO {
		t.Errorf("geo ack: got %v", f)
	}
	_ = p.conn.Close()
	<-p.end
	if x.later["4"](&wire.Ack{}, nil) {
		t.Error("the final result reached an ended session")
	}
}

// Pending sends are shown to subscriptions that request them, until the subscription ends.
func TestPendingIsShown(t *testing.T) {
	_, hub := newStore()
	defer hub.Close()
	b := new(backend)
	p := start(t, SessionConfig{Peer: Peer{App: "demo", User: "u"}, Hub: hub, Backend: b})
	p.send(follow(8, 0))
	p.recv()
	if b.watched.Load() != nil {
		t.Error("the room is watched although the subscription did not request it")
	}
	f := follow(9, 0)
	f.GetFollow().Pending = true
	p.send(f)
	p.recv()
	for b.watched.Load() == nil { // Watch is called just after the response
		p.send(&wire.Frame{Id: 1, Body: &wire.Frame_Ping{Ping: &wire.Ping{}}})
		p.recv()
	}
	notify := *b.watched.Load()
	go notify(&wire.Pending{Events: []*wire.Event{{User: "a", ClientMsgId: "1"}}, Ended: []*wire.Event{{User: "b", ClientMsgId: "2"}}})
	first, then := p.recv().GetPending(), p.recv().GetPending()
	if first.GetFollow() != 9 || len(first.Events) != 1 || len(then.GetEnded()) != 1 {
		t.Errorf("got %v and %v", first, then)
	}
	p.send(&wire.Frame{Body: &wire.Frame_Unfollow{Unfollow: &wire.Unfollow{Follow: 9}}})
	p.send(&wire.Frame{Id: 2, Body: &wire.Frame_Ping{Ping: &wire.Ping{}}})
	p.recv()
	if b.watched.Load() != nil {
		t.Error("the subscription has ended, and the room is still watched")
	}
}

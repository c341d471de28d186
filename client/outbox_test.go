package client

import (
	"context"
	"net"
	"testing"

	"github.com/starling-im/starling/wire"
)

// TestSendAllocates limits the allocations of a send beyond its frame. A successful send must
// allocate no errors.
func TestSendAllocates(t *testing.T) {
	near, far := net.Pipe()
	t.Cleanup(func() { near.Close(); far.Close() })
	session := NewSession(SessionConfig{Commands: near})
	o := &outbox{queues: make(map[string]*roomQueue), onStall: func(*Session, bool) {}}
	o.up(session, 1)
	t.Cleanup(func() { o.close(ErrClosed) })
	frame := &wire.Frame{Body: &wire.Frame_Publish{Publish: &wire.Publish{Room: "r", ClientMsgId: "m"}}}
	ack := &wire.Frame{Body: &wire.Frame_Ack{Ack: &wire.Ack{Seq: 1}}}
	base := testing.AllocsPerRun(200, func() {
		f := &wire.Frame{Body: frame.Body}
		if err := session.TryCall(f, func(*wire.Frame, error) {}); err != nil {
			t.Fatal(err)
		}
		session.take(f.Id)
	})
	got := testing.AllocsPerRun(200, func() {
		s := &send{id: "m", frame: func(uint32) *wire.Frame { return &wire.Frame{Body: frame.Body} }, done: func(Ack, error) {}}
		o.add(context.Background(), "r", s)
		session.take(session.last)(ack, nil)
	})
	// The send, its queue, the queue's slice and the response callback, and one to spare.
	if own := got - base; own > 5 {
		t.Errorf("%v allocations a send besides the %v of its session", own, base)
	}
}

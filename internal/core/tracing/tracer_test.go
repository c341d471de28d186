package tracing

import (
	"encoding/binary"
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

func tracedCommand(trace string) room.Command {
	return room.Command{ID: room.ID{App: "demo", Room: "r"}, User: "u", ClientMsgID: "m", Kind: room.Message, Content: "hello", Access: room.Open, Placement: 7, Trace: trace}
}

func tracedEvent(trace string) []byte {
	return wire.EncodeRoomEvent(&room.Event{Seq: 9, User: "u", Kind: room.Message, Content: "hello", ClientMsgID: "m", MsgID: "01HF7YAT00XEG0HYE6QWA87ZF0", Trace: trace})
}

// An untraced message causes no allocation in any recording method.
func TestUntracedCostsNothing(t *testing.T) {
	n := New("fra-1", "fra")
	c := tracedCommand("")
	command, event := c.Append(nil), tracedEvent("")
	done := func(*wire.Ack, error) {}
	begun := time.Now()
	if allocated := testing.AllocsPerRun(1000, func() {
		n.Published(&c, done)
		n.Sent(command, "fra-1")
		if n.Proposed(command) != nil {
			t.Fatal("an untraced command was traced")
		}
		n.Arrived(event, admin.HopApply, "", begun)
		n.Wrote(event, relay.Peer{User: "u"}, begun)
	}); allocated != 0 {
		t.Errorf("%v allocations per message without a trace", allocated)
	}
	if len(n.traces) != 0 {
		t.Errorf("%d traces, want 0", len(n.traces))
	}
	with := testing.AllocsPerRun(1000, func() { tracedEvent("") })
	without := testing.AllocsPerRun(1000, func() {
		wire.EncodeEvent(&wire.Event{Seq: 9, User: "u", Kind: wire.Kind_KIND_MESSAGE, Content: "hello", ClientMsgId: "m", MsgId: "01HF7YAT00XEG0HYE6QWA87ZF0"})
	})
	if with != without {
		t.Errorf("encoding an event takes %v allocations, without the field %v", with, without)
	}
}

// Only the first hops of a trace are kept, however many subscribers a room has.
// Further writes do not allocate.
func TestTracedCostsLittle(t *testing.T) {
	const trace = "0123456789abcdef"
	n := New("fra-1", "fra")
	event := tracedEvent(trace)
	write := func() { n.Wrote(event, relay.Peer{User: "u"}, time.Now()) }
	if allocated := testing.AllocsPerRun(1000, write); allocated != 0 {
		t.Errorf("%v allocations per write of an event without a recorded arrival", allocated)
	}
	n.Arrived(event, admin.HopApply, "", time.Now())
	for range maxHops {
		write()
	}
	if allocated := testing.AllocsPerRun(1000, write); allocated != 0 {
		t.Errorf("%v allocations per write beyond the hops that are kept", allocated)
	}
	if hops := n.Hops(ID([]byte(trace))); len(hops) != maxHops {
		t.Errorf("%d hops, want %d", len(hops), maxHops)
	}
}

func TestTracerIsBounded(t *testing.T) {
	n := New("fra-1", "fra")
	id := func(i int) string {
		return string(binary.BigEndian.AppendUint64(make([]byte, room.TraceBytes-8), uint64(i)))
	}
	for i := range maxTraces + 10 {
		for range maxHops + 10 {
			n.Arrived(tracedEvent(id(i)), admin.HopRelay, "iad-1", time.Time{})
		}
	}
	if len(n.traces) != maxTraces {
		t.Errorf("%d traces, want %d", len(n.traces), maxTraces)
	}
	for i, want := range map[int]int{9: 0, 10: maxHops, maxTraces + 9: maxHops} {
		if got := len(n.Hops(ID([]byte(id(i))))); got != want {
			t.Errorf("trace %d has %d hops, want %d", i, got, want)
		}
	}
}

// A single node is edge, leader and replica, and records all of their hops.
func TestHops(t *testing.T) {
	const trace = "0123456789abcdef"
	n := New("fra-1", "fra")
	c := tracedCommand(trace)
	command, event := c.Append(nil), tracedEvent(trace)
	n.Wrote(event, relay.Peer{User: "early"}, time.Now()) // a history read: no arrival is recorded
	done := n.Published(&c, func(*wire.Ack, error) {})
	n.Sent(command, "fra-1")
	n.Proposed(command)()
	began := time.Now()
	n.Arrived(event, admin.HopApply, "", began)
	n.Wrote(event, relay.Peer{Node: "iad-1"}, began.Add(time.Minute))
	n.Wrote(event, relay.Peer{User: "u"}, began)
	done(&wire.Ack{Seq: 9}, nil)
	done(nil, wire.Errorf(wire.CodeUnavailable, "lost"))
	want := []admin.TraceHop{
		{What: admin.HopEdge, App: "demo", Room: "r", To: "fra-1", User: "u"}, {What: admin.HopPropose}, {What: admin.HopApply, Seq: 9},
		{What: admin.HopWrite, Seq: 9, To: "iad-1"}, {What: admin.HopWrite, Seq: 9, User: "u"}, {What: admin.HopAck, App: "demo", Room: "r", Seq: 9, User: "u"},
	}
	hops := n.Hops(ID([]byte(trace)))
	if len(hops) != len(want) {
		t.Fatalf("%d hops, want %d: %+v", len(hops), len(want), hops)
	}
	for i, h := range hops {
		if h.Left < h.Arrived || h.Arrived == 0 || h.To == "iad-1" && h.Queued < (59*time.Second).Microseconds() {
			t.Errorf("inconsistent times in %+v", h)
		}
		h.Arrived, h.Left, h.Queued = 0, 0, 0
		want[i].Node, want[i].Region, want[i].Message = "fra-1", "fra", "m"
		if h != want[i] {
			t.Errorf("hop %d is %+v, want %+v", i, h, want[i])
		}
	}
}

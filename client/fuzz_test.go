package client

import (
	"context"
	"io"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/wire"
)

// encodeFrames returns the frames as one byte stream.
func encodeFrames(frames ...*wire.Frame) (b []byte) {
	for _, f := range frames {
		b = wire.AppendMessage(b, f)
	}
	return b
}

// FuzzNode feeds arbitrary bytes to both streams of a client that subscribes and sends. The client
// must yield no gap or duplicate, and leave no goroutine behind after Close.
func FuzzNode(f *testing.F) {
	welcome := &wire.Frame{Id: 1, Body: &wire.Frame_Welcome{Welcome: &wire.Welcome{Node: "a", HeartbeatMs: 20_000, Limits: &wire.Limits{InFlight: 64}}}}
	followed := &wire.Frame{Id: 2, Body: &wire.Frame_Followed{Followed: &wire.Followed{Recovered: true, HeadSeq: 3, Epoch: 1}}}
	events := func(seqs ...uint64) *wire.Frame {
		e := &wire.Events{Follow: 2}
		for _, seq := range seqs {
			e.Events = append(e.Events, &wire.Event{Seq: seq, Content: "x"})
		}
		return &wire.Frame{Body: &wire.Frame_Events{Events: e}}
	}
	f.Add(encodeFrames(welcome), encodeFrames(followed), encodeFrames(events(1, 2), events(2, 3, 5)))
	f.Add(encodeFrames(welcome), encodeFrames(followed, &wire.Frame{Id: 3, Body: &wire.Frame_Ack{Ack: &wire.Ack{Seq: 4, Level: wire.AckLevel_ACK_LEVEL_ACCEPTED}}}), encodeFrames(events(0, 1<<63)))
	f.Add(encodeFrames(welcome), encodeFrames(&wire.Frame{Body: &wire.Frame_Goaway{Goaway: &wire.Goaway{Alternates: []string{"", "b:1"}, AfterMinMs: 9, AfterMaxMs: 3}}}), encodeFrames(followed))
	f.Add(encodeFrames(&wire.Frame{Id: 1, Body: &wire.Frame_Welcome{Welcome: &wire.Welcome{Limits: &wire.Limits{InFlight: 1 << 31}}}}), encodeFrames(followed), encodeFrames())
	f.Add(encodeFrames(welcome), encodeFrames(followed, &wire.Frame{Body: &wire.Frame_Signals{Signals: &wire.Signals{Follow: 2, Typing: []string{"u"}, Said: 1 << 40, Live: []*wire.Line{{User: "u"}}, States: []*wire.UserState{{User: "u", State: 77}}}}}), encodeFrames())
	f.Add(encodeFrames(welcome), encodeFrames(&wire.Frame{Id: 2, Body: &wire.Frame_Error{Error: wire.Errorf(wire.CodeTooFar, "gone")}}), encodeFrames())
	f.Fuzz(func(t *testing.T, greeting, commands, events []byte) {
		synctest.Test(t, func(t *testing.T) { runAgainstScript(t, greeting, commands, events) })
	})
}

// runAgainstScript connects a client to a node that writes greeting at once, and the other bytes
// after the client has subscribed.
func runAgainstScript(t *testing.T, greeting, commands, events []byte) {
	met := false
	connect := func(context.Context, string) (*conn, error) {
		if met {
			return nil, net.ErrClosed
		}
		met = true
		near, far := net.Pipe()
		eventsNear, eventsFar := net.Pipe()
		go func() { _, _ = io.Copy(io.Discard, far) }()
		go func() {
			_, _ = far.Write(greeting)
			time.Sleep(time.Second)
			go func() { _, _ = eventsFar.Write(events) }()
			_, _ = far.Write(commands)
		}()
		return &conn{
			commands: near,
			events:   func(context.Context) (EventStream, error) { return eventsNear, nil },
			close:    func() { _, _, _, _ = near.Close(), far.Close(), eventsNear.Close(), eventsFar.Close() },
		}, nil
	}
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	c, err := dial(ctx, Config{Addrs: []string{"a:1"}, Token: token}, connect)
	if err != nil {
		return
	}
	defer c.Close()
	f, err := c.Follow(ctx, "r", 0, WithLive(func(Live) {}), WithSignals(func(Signals) {}))
	if err != nil {
		return
	}
	c.Send(ctx, Message{Room: "r", Content: "hi"}, func(Ack, error) {})
	last := uint64(0)
	for e, err := range f.Events(ctx) {
		if err != nil {
			return
		}
		if e.Seq != last+1 {
			t.Fatalf("seq %d after %d", e.Seq, last)
		}
		last = e.Seq
	}
}

package messaging_test

import (
	"context"
	"net"
	"slices"
	"sync"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/wire"
)

// A form says how a subscriber has learned of a send.
type form string

// The forms: an early copy, the end of one, and a committed event.
const (
	asCopy  form = "copy"
	asEnd   form = "end"
	asEvent form = "event"
)

// An arrival is one thing that a frameReader has received.
type arrival struct {
	*wire.Event
	form form
}

// A frameReader subscribes to a room of the demo app inside a node, without the client library, which would
// hide a copy that comes after its event. It subscribes again whenever the subscription ends.
type frameReader struct {
	mu       sync.Mutex
	arrivals []arrival
	until    time.Time // see stall
}

// readFrames starts a frameReader, which stops with ctx. request names the room and the options.
func readFrames(ctx context.Context, n *simcluster.TestNode, user string, request *wire.Follow) *frameReader {
	r := new(frameReader)
	ours, theirs := net.Pipe()
	context.AfterFunc(ctx, func() { _ = ours.Close() })
	go func() {
		_ = n.Serve(ctx, stallingConn{theirs, r}, "demo", user)
		_ = theirs.Close()
	}()
	go r.run(ours, request)
	return r
}

// stallingConn is the node's end of a frameReader's connection. It implements relay.Sender, so that the
// session notices a stall at once, and not only when a buffer is full.
type stallingConn struct {
	net.Conn
	reader *frameReader
}

func (c stallingConn) Send(buf []byte, sent func(error)) (done bool, err error) {
	frames := slices.Clone(buf[wire.Headroom:])
	c.reader.mu.Lock()
	defer c.reader.mu.Unlock()
	time.AfterFunc(time.Until(c.reader.until), func() {
		_ = c.SetWriteDeadline(time.Time{}) // that of the last reply
		_, err := c.Write(frames)
		sent(err)
	})
	return false, nil
}

func (r *frameReader) run(conn net.Conn, request *wire.Follow) {
	const resubscribeDelay = 50 * time.Millisecond
	frames := wire.NewReader(conn, wire.ClientFrame)
	for id := uint64(1); ; id++ {
		follow := wire.AppendMessage(nil, &wire.Frame{Id: id, Body: &wire.Frame_Follow{Follow: request}})
		time.AfterFunc(resubscribeDelay, func() { _, _ = conn.Write(follow) }) // after an error, the read fails too
		for ended := false; !ended; {
			f, err := frames.Frame()
			if err != nil {
				return
			}
			if events := f.GetEvents().GetEvents(); len(events) > 0 {
				request.AfterSeq, request.FromHead = events[len(events)-1].Seq, false
			}
			r.note(f)
			ended = f.GetError() != nil
		}
	}
}

func (r *frameReader) note(f *wire.Frame) {
	r.mu.Lock()
	defer r.mu.Unlock()
	add := func(as form, events []*wire.Event) {
		for _, e := range events {
			r.arrivals = append(r.arrivals, arrival{e, as})
		}
	}
	add(asCopy, f.GetPending().GetEvents())
	add(asEnd, f.GetPending().GetEnded())
	add(asEvent, f.GetEvents().GetEvents())
}

// stall holds up the node's writes of events until d from now.
func (r *frameReader) stall(d time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.until = time.Now().Add(d)
}

// all returns all that the reader has received, in order.
func (r *frameReader) all() []arrival {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.arrivals)
}

// of returns what the reader has received about the sends with a client_msg_id.
func (r *frameReader) of(id string) []arrival {
	return slices.DeleteFunc(r.all(), func(s arrival) bool { return s.ClientMsgId != id })
}

// expect checks the forms in which the reader has learned of a send.
func (r *frameReader) expect(t *testing.T, id string, want ...form) {
	t.Helper()
	var got []form
	for _, s := range r.of(id) {
		got = append(got, s.form)
	}
	if !slices.Equal(got, want) {
		t.Errorf("%s came as %v, want %v", id, got, want)
	}
}

// expectShownEarly checks that a send came as a copy, and then as an event that agrees with it.
func (r *frameReader) expectShownEarly(t *testing.T, id string) {
	t.Helper()
	r.expect(t, id, asCopy, asEvent)
	if got := r.of(id); len(got) == 2 && !isCopyOf(got[0].Event, got[1].Event) {
		t.Errorf("the copy %v became the event %v", got[0].Event, got[1].Event)
	}
}

// isCopyOf reports whether a copy is an event without the fields that its commit has decided.
func isCopyOf(early, event *wire.Event) bool {
	want := proto.CloneOf(event)
	want.Seq, want.MsgId, want.Uncounted, want.Trace, want.TsMs = 0, "", 0, nil, early.TsMs
	return proto.Equal(early, want) && early.TsMs <= event.TsMs
}

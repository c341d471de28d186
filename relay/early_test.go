package relay

import (
	"context"
	"fmt"
	"net"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/wire"
)

// earlyRoom is a public room with one message, on a hub whose leader the test plays.
type earlyRoom struct {
	*store
	t          *testing.T
	shortOfCPU bool
}

// earlyPeer is a subscriber with a separate stream of events.
type earlyPeer struct {
	*peer
	events net.Conn
	frames *wire.Reader
}

func inEarlyRoom(t *testing.T, test func(*earlyRoom)) {
	synctest.Test(t, func(t *testing.T) {
		r := &earlyRoom{store: new(store), t: t}
		r.hub = NewHub(HubConfig{Feed: r.store, ShortOfCPU: func() bool { return r.shortOfCPU }})
		defer r.hub.Close()
		r.commit("first")
		test(r)
	})
}

func messageByAnn(id string) *wire.Event {
	return &wire.Event{Kind: wire.Kind_KIND_MESSAGE, User: "ann", ClientMsgId: id, Content: "text"}
}

func (r *earlyRoom) commit(id string) { r.commitEvent(messageByAnn(id)) }

func (r *earlyRoom) commitEvent(e *wire.Event) {
	e.Seq = r.head() + 1
	r.take(theRoom, wire.EncodeEvent(e))
	time.Sleep(maxBatchDelay)
}

func (r *earlyRoom) show(id string) bool {
	defer time.Sleep(maxBatchDelay)
	return r.hub.AddEarly(theRoom, Head{Seq: r.head(), Epoch: 1}, messageByAnn(id))
}

// subscribe returns a peer that has asked for early copies. It reads only in expect, and until
// then the first write to its stream of events waits.
func (r *earlyRoom) subscribe(cfg SessionConfig) *earlyPeer {
	cfg.Hub, cfg.Backend, cfg.Packer = r.hub, new(backend), new(wire.Packer)
	ours, theirs := net.Pipe()
	r.t.Cleanup(func() { _ = ours.Close() })
	cfg.Events = func(context.Context) (Stream, error) { return theirs, nil }
	p := start(r.t, cfg)
	request := &wire.Follow{Room: theRoom.Room, FromHead: true, Early: true}
	if cfg.Peer.Node != "" {
		request.App = theRoom.App
	}
	p.send(&wire.Frame{Id: 9, Body: &wire.Frame_Follow{Follow: request}})
	if f := p.recv(); f.GetFollowed() == nil {
		r.t.Fatalf("the answer is %v", f)
	}
	synctest.Wait()
	return &earlyPeer{p, ours, wire.NewReader(ours, wire.NodeFrame)}
}

func (r *earlyRoom) reader(user string) *earlyPeer {
	return r.subscribe(SessionConfig{Peer: Peer{App: "demo", User: user}})
}

// expect reads until nothing more comes.
func (r *earlyRoom) expect(p *earlyPeer, want ...string) {
	r.t.Helper()
	var got []string
	add := func(form string, events []*wire.Event) {
		for _, e := range events {
			got = append(got, form+" "+e.ClientMsgId)
		}
	}
	_ = p.events.SetReadDeadline(time.Now().Add(50 * time.Millisecond))
	for f, err := p.frames.Frame(); err == nil; f, err = p.frames.Frame() {
		if early := f.GetPending(); early != nil && (!early.Early || early.Follow != 9) {
			r.t.Errorf("got the frame %v", f)
		}
		add("copy", f.GetPending().GetEvents())
		add("end", f.GetPending().GetEnded())
		add("event", f.GetEvents().GetEvents())
	}
	if !slices.Equal(got, want) {
		r.t.Errorf("got %q, want %q", got, want)
	}
}

func TestEarlyCopyPrecedesItsEventOrEnd(t *testing.T) {
	inEarlyRoom(t, func(r *earlyRoom) {
		bo := r.reader("bo")
		r.show("a")
		r.show("b")
		late := r.reader("cy")
		r.expect(bo, "copy a", "copy b")
		r.commit("a")
		r.hub.EndEarly(theRoom, "ann", "b")
		r.expect(bo, "event a", "end b")
		r.expect(late, "event a", "end b")
	})
}

func TestSlowReaderSkipsEarlyCopies(t *testing.T) {
	inEarlyRoom(t, func(r *earlyRoom) {
		bo := r.reader("bo")
		r.commit("blocks") // the write waits for the reader
		r.show("committed")
		r.show("failed")
		r.commit("committed")
		r.hub.EndEarly(theRoom, "ann", "failed")
		r.show("open")
		r.expect(bo, "event blocks", "event committed", "end failed", "copy open")

		r.commit("open")
		r.show("expired")
		time.Sleep(maxEarlyAge)
		r.expect(bo, "event open")
	})
}

func TestRemovedReaderGetsNoEarlyCopy(t *testing.T) {
	inEarlyRoom(t, func(r *earlyRoom) {
		eve, bo := r.reader("eve"), r.reader("bo")
		r.commit("blocks")
		r.show("of-the-last-leader")
		r.commitEvent(&wire.Event{Kind: wire.Kind_KIND_BAN, ClientMsgId: "ban", Detail: &wire.Detail{Subject: "eve"}})
		r.show("secret")
		r.expect(eve, "event blocks", "event ban")
		r.expect(bo, "event blocks", "event ban", "copy secret")
	})
}

// The leader's state can be ahead of the hub, which may then still lack a removal.
func TestEarlyCopyWaitsForEarlierEvents(t *testing.T) {
	inEarlyRoom(t, func(r *earlyRoom) {
		bo := r.reader("bo")
		if r.hub.AddEarly(theRoom, Head{Seq: 1, Epoch: 2}, messageByAnn("other-epoch")) {
			t.Error("the hub takes a copy of another epoch")
		}
		r.hub.AddEarly(theRoom, Head{Seq: 2, Epoch: 1}, messageByAnn("b"))
		r.expect(bo)
		r.commit("a")
		r.expect(bo, "event a", "copy b")
	})
}

func TestLimitsOfEarlyCopies(t *testing.T) {
	inEarlyRoom(t, func(r *earlyRoom) {
		expect := func(when string, want bool) {
			r.t.Helper()
			if synctest.Wait(); r.hub.WantsEarly(theRoom) != want || r.show(when) != want {
				r.t.Errorf("%s: want copies to be %v", when, want)
			}
		}
		expect("without readers", false)
		var readers []*earlyPeer
		for i := range MaxEarlyReaders {
			readers = append(readers, r.reader(fmt.Sprint("user", i)))
		}
		expect("at the limit", true)
		r.shortOfCPU = true
		expect("short of CPU", false)
		r.shortOfCPU = false
		readers = append(readers, r.reader("one more"))
		expect("beyond the limit", false)
		for _, p := range readers {
			_, _ = p.conn.Close(), p.events.Close()
		}
		if time.Sleep(time.Second); r.hub.HasEarlyReaders() {
			r.t.Error("readers who have left still count")
		}
	})
}

func TestEarlyCopiesBetweenNodes(t *testing.T) {
	inEarlyRoom(t, func(r *earlyRoom) {
		neighbor := r.subscribe(SessionConfig{Peer: Peer{Node: "near"}, RelaysEarly: func() bool { return true }})
		distant := r.subscribe(SessionConfig{Peer: Peer{Node: "far"}, RelaysEarly: func() bool { return false }})
		r.commit("a")
		r.hub.RelayEarly(theRoom, 1, &wire.Pending{Events: []*wire.Event{messageByAnn("a")}}) // from a source that lags
		r.hub.RelayEarly(theRoom, 2, &wire.Pending{Events: []*wire.Event{messageByAnn("b")}})
		r.expect(neighbor, "event a", "copy b")
		r.hub.RelayEarly(theRoom, 2, &wire.Pending{Ended: []*wire.Event{{User: "ann", ClientMsgId: "b"}}})
		r.expect(neighbor, "end b")
		r.expect(distant, "event a")
	})
}

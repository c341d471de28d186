package relay

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/starling-im/starling/grant"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// A fakeNode is an in-memory Feed and Backend for several apps. Sends commit at once.
type fakeNode struct {
	hub     *Hub
	signals *Signals

	mu    sync.Mutex
	rooms map[room.ID][][]byte
}

func newFakeNode() *fakeNode {
	w := &fakeNode{rooms: map[room.ID][][]byte{}}
	w.hub = NewHub(HubConfig{Feed: w, TailBytes: 4 << 10, NodeBytes: 16 << 10, Topics: 12})
	w.signals = NewSignals(SignalsConfig{Self: "fra", Parent: func(Subject) string { return "" }, Send: func(string, *wire.Frame, int) bool { return true }})
	return w
}

func (w *fakeNode) head(id room.ID) uint64 {
	w.mu.Lock()
	defer w.mu.Unlock()
	return uint64(len(w.rooms[id]))
}

// Run, Read and Head implement Feed.
func (w *fakeNode) Run(ctx context.Context, id room.ID, _ Duty, _ func() (uint64, bool)) {
	w.hub.Begin(id, w.head(id), 1)
	<-ctx.Done()
}

func (w *fakeNode) Read(_ context.Context, id room.ID, after uint64, max int) (page [][]byte, err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	all := w.rooms[id]
	for _, e := range all[min(after, uint64(len(all))):] {
		if max -= len(e); max < 0 && len(page) > 0 {
			break
		}
		page = append(page, e)
	}
	return page, nil
}

func (w *fakeNode) Head(_ context.Context, id room.ID) (Head, error) {
	return Head{Seq: w.head(id), Epoch: 1}, nil
}

// Moment and those that follow implement Backend.
func (w *fakeNode) Moment() uint64 { return 0 }

func (w *fakeNode) Publish(c room.Command, _ uint64, done func(*wire.Ack, error)) {
	w.mu.Lock()
	seq := uint64(len(w.rooms[c.ID]) + 1)
	e := wire.EncodeEvent(&wire.Event{Seq: seq, User: c.User, Kind: wire.Kind(c.Kind), Type: c.Type, Content: c.Content, ClientMsgId: c.ClientMsgID, Trace: []byte(c.Trace)})
	w.rooms[c.ID] = append(w.rooms[c.ID], e)
	w.mu.Unlock()
	w.hub.Append(c.ID, seq, e)
	done(&wire.Ack{ClientMsgId: c.ClientMsgID, Seq: seq, Epoch: 1, Level: wire.AckLevel_ACK_LEVEL_COMMITTED}, nil)
}

// Accept keeps a send for a second.
func (w *fakeNode) Accept(c room.Command, generation uint64, done func(*wire.Ack, error), later func(*wire.Ack, error) bool) {
	done(&wire.Ack{ClientMsgId: c.ClientMsgID, Level: wire.AckLevel_ACK_LEVEL_ACCEPTED}, nil)
	time.AfterFunc(time.Second, func() {
		w.Publish(c, generation, func(ack *wire.Ack, err error) { later(ack, err) })
	})
}

func (w *fakeNode) Spread(_ room.ID, done func(bool)) { done(true) }

func (w *fakeNode) Watch(_ room.ID, notify func(*wire.Pending)) (stop func()) {
	notify(&wire.Pending{})
	return func() {}
}

func (w *fakeNode) Propose(group uint32, _ []byte, done func(*wire.Ack, error)) {
	done(nil, wire.Errorf(wire.CodeNotLeader, "group %d is elsewhere", group))
}

func (w *fakeNode) History(ctx context.Context, _ Peer, id room.ID, h *wire.History, max int) (*wire.Page, error) {
	events, err := w.Read(ctx, id, h.AfterSeq, max)
	p := &wire.Page{HeadSeq: w.head(id), Epoch: 1}
	for _, b := range events {
		e, err := wire.DecodeEvent(b)
		if err != nil {
			return nil, err
		}
		p.Events = append(p.Events, e)
	}
	return p, err
}

func (w *fakeNode) Readable(Peer, room.ID) error { return nil }

func (w *fakeNode) Admit(context.Context, Peer, room.ID) (Entry, error) {
	return Entry{Receipts: true}, nil
}

func (w *fakeNode) Query(_ context.Context, p Peer, q *wire.Query) ([]byte, error) {
	if !p.Operator {
		return nil, wire.Errorf(wire.CodeForbidden, "not for you")
	}
	return fmt.Appendf(nil, "%q", q.What), nil
}

func (w *fakeNode) Copy(context.Context, Peer, *wire.Copy) (*wire.Parts, error) {
	return nil, wire.Errorf(wire.CodeNotFound, "no such copy")
}

func (w *fakeNode) Adopt(_ context.Context, p *wire.Parts) (*wire.Parts, error) { return p, nil }

// refresher accepts any non-empty token. The token's text selects its permissions and lifetime.
func refresher(p Peer) func(token string) (Peer, time.Time, string, error) {
	return func(token string) (Peer, time.Time, string, error) {
		if token == "" {
			return Peer{}, time.Time{}, "", wire.Errorf(wire.CodeUnauthenticated, "no token was given")
		}
		fresh := p
		switch token {
		case "lacks read":
			fresh.Lacks = grant.Read
		case "ends soon":
			return fresh, time.Now().Add(wire.TokenWarning), "", nil
		}
		return fresh, time.Now().Add(10 * time.Minute), "come back", nil
	}
}

// A testClient is the client end of a fakeNode session. It reads everything unless paused.
type testClient struct {
	session *Session
	conn    net.Conn
	pause   atomic.Int64 // until when it reads nothing, Unix ns
	ended   error        // the result of Run; valid once done is closed
	done    chan struct{}

	mu       sync.Mutex
	received []*wire.Frame
	bad      error // from decoding the received frames
}

func (w *fakeNode) connect(t *testing.T, a *Admission, p Peer, limits Limits) *testClient {
	ours, theirs := net.Pipe()
	cfg := SessionConfig{
		Peer: p, Frames: wire.NewReader(theirs, wire.ClientFrame), Replies: theirs, Hub: w.hub, Backend: w,
		Limits: limits, Signals: w.signals, Admission: a, Refresh: refresher(p),
	}
	g := &testClient{session: NewSession(cfg), conn: ours, done: make(chan struct{})}
	go func() {
		defer close(g.done)
		g.ended = g.session.Run(t.Context())
		_ = theirs.Close()
	}()
	go g.listen()
	return g
}

func (g *testClient) listen() {
	for r := wire.NewReader(paused{g}, wire.NodeFrame); ; {
		f, err := r.Frame()
		g.mu.Lock()
		if err != nil {
			if wire.Code(err) != "" {
				g.bad = err
			}
			g.mu.Unlock()
			return
		}
		g.received = append(g.received, f)
		g.mu.Unlock()
	}
}

// paused is a reader that honors the client's pause.
type paused struct{ *testClient }

func (p paused) Read(b []byte) (int, error) {
	time.Sleep(time.Until(time.Unix(0, p.pause.Load())))
	return p.conn.Read(b)
}

// frames returns the frames received so far.
func (g *testClient) frames() []*wire.Frame {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.received
}

func (g *testClient) leave() {
	_ = g.conn.Close()
	<-g.done
}

// inconsistent runs all invariant checks.
func (w *fakeNode) inconsistent(a *Admission, s *Session) error {
	return errors.Join(w.hub.Check(), w.signals.Check(), a.Check(), s.check())
}

func (w *fakeNode) check(t *testing.T, a *Admission, s *Session) {
	t.Helper()
	if err := w.inconsistent(a, s); err != nil {
		t.Fatal(err)
	}
}

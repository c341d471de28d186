package relay

import (
	"context"
	"fmt"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// store is a feed over a list of events, as a replica's is.
type store struct {
	mu     sync.Mutex
	events [][]byte
	hub    *Hub
}

func (s *store) Run(ctx context.Context, id room.ID, _ Duty, _ func() (uint64, bool)) {
	s.hub.Begin(id, s.head(), 1)
	<-ctx.Done()
}

func (s *store) head() uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return uint64(len(s.events))
}

func (s *store) Read(_ context.Context, _ room.ID, after uint64, max int) ([][]byte, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	var page [][]byte
	for i := after; i < uint64(len(s.events)) && max > 0; i++ {
		page = append(page, s.events[i])
		max -= len(s.events[i])
	}
	return page, nil
}

func (s *store) Head(context.Context, room.ID) (Head, error) {
	return Head{Seq: s.head(), Epoch: 1}, nil
}

// apply appends a message with size bytes of content.
func (s *store) apply(id room.ID, size int) { s.take(id, event(s.head()+1, size)) }

// take is what a replica does with the next event: first the store, then the hub.
func (s *store) take(id room.ID, e []byte) {
	s.mu.Lock()
	s.events = append(s.events, e)
	s.mu.Unlock()
	s.hub.Append(id, wire.EventSeq(e), e)
}

// backend is a Backend whose sends the test controls.
type backend struct {
	publish func(c room.Command, done func(*wire.Ack, error))
	accept  func(c room.Command, done func(*wire.Ack, error), later func(*wire.Ack, error) bool)
	propose func(group uint32, done func(*wire.Ack, error))
	watched atomic.Pointer[func(*wire.Pending)] // the latest Watch callback
}

func (b *backend) Moment() uint64 { return 0 }

func (b *backend) Publish(c room.Command, _ uint64, done func(*wire.Ack, error)) { b.publish(c, done) }
func (b *backend) Accept(c room.Command, _ uint64, done func(*wire.Ack, error), later func(*wire.Ack, error) bool) {
	b.accept(c, done, later)
}
func (b *backend) Spread(_ room.ID, done func(bool)) { done(true) }
func (b *backend) Watch(_ room.ID, notify func(*wire.Pending)) (stop func()) {
	b.watched.Store(&notify)
	return func() { b.watched.Store(nil) }
}
func (b *backend) Propose(group uint32, _ []byte, done func(*wire.Ack, error)) {
	b.propose(group, done)
}
func (b *backend) Readable(Peer, room.ID) error { return nil }

func (b *backend) Admit(context.Context, Peer, room.ID) (Entry, error) {
	return Entry{Receipts: true}, nil
}
func (b *backend) History(context.Context, Peer, room.ID, *wire.History, int) (*wire.Page, error) {
	return &wire.Page{}, nil
}
func (b *backend) Query(context.Context, Peer, *wire.Query) ([]byte, error) { return nil, nil }
func (b *backend) Copy(context.Context, Peer, *wire.Copy) (*wire.Parts, error) {
	return &wire.Parts{}, nil
}
func (b *backend) Adopt(context.Context, *wire.Parts) (*wire.Parts, error) { return &wire.Parts{}, nil }

// peer is the other end of a session.
type peer struct {
	t    *testing.T
	hub  *Hub
	conn net.Conn
	r    *wire.Reader
	end  chan error
}

// start runs a session over a pipe, replies and events on one stream.
func start(t *testing.T, cfg SessionConfig) *peer {
	ours, theirs := net.Pipe()
	if cfg.Admission == nil {
		cfg.Admission = NewAdmission(AdmissionConfig{})
	}
	cfg.Frames, cfg.Replies = wire.NewReader(theirs, wire.NodeFrame), theirs
	p := &peer{t: t, hub: cfg.Hub, conn: ours, r: wire.NewReader(ours, wire.NodeFrame), end: make(chan error, 1)}
	ended := func(err error) {
		p.end <- err
		_ = theirs.Close()
	}
	if cfg.Peer.Node == "" { // as on a node
		NewSession(cfg).Start(t.Context(), ended)
	} else {
		go func() { ended(NewSession(cfg).Run(t.Context())) }()
	}
	t.Cleanup(func() { _ = ours.Close() })
	return p
}

func (p *peer) send(f *wire.Frame) {
	p.t.Helper()
	if _, err := p.conn.Write(wire.AppendMessage(nil, f)); err != nil {
		p.t.Fatal(err)
	}
}

func (p *peer) recv() *wire.Frame {
	p.t.Helper()
	f, err := p.r.Frame()
	if err == nil {
		err = p.hub.Check()
	}
	if err != nil {
		p.t.Fatal(err)
	}
	return f
}

func publish(id uint64, attempt uint32) *wire.Frame {
	return &wire.Frame{Id: id, Body: &wire.Frame_Publish{Publish: &wire.Publish{
		Room: "r", ClientMsgId: fmt.Sprint(id), Kind: wire.Kind_KIND_MESSAGE, Content: "hi", Attempt: attempt,
	}}}
}

func follow(id, after uint64) *wire.Frame {
	return &wire.Frame{Id: id, Body: &wire.Frame_Follow{Follow: &wire.Follow{Room: "r", AfterSeq: after}}}
}

var theRoom = room.ID{App: "demo", Room: "r"}

func newStore() (*store, *Hub) {
	s := new(store)
	s.hub = NewHub(HubConfig{Feed: s, TailBytes: 64 << 10})
	return s, s.hub
}

// A reader that stops for a while gets every seq afterwards, from history, and
// meanwhile holds no more memory than its bounds.
func TestSlowReaderFallsBackToHistory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, hub := newStore()
		defer hub.Close()
		for range 500 {
			s.apply(theRoom, 200)
		}
		p := start(t, SessionConfig{Peer: Peer{App: "demo", User: "u"}, Hub: hub, Backend: new(backend), Limits: Limits{WriteStall: time.Minute}})
		p.send(follow(9, 0))
		if f := p.recv().GetFollowed(); f.GetHeadSeq() != 500 {
			t.Fatalf("followed at %d, want 500", f.GetHeadSeq())
		}
		for range 20_000 { // 4 MB: the tail holds 64 KiB of it
			s.apply(theRoom, 200)
		}
		synctest.Wait()
		if n := hub.Bytes(); n > 64<<10 {
			t.Errorf("the tail holds %d bytes", n)
		}
		want := uint64(1)
		for want <= 20_500 {
			for _, e := range p.recv().GetEvents().GetEvents() {
				if e.Seq != want {
					t.Fatalf("seq %d, want %d", e.Seq, want)
				}
				want++
			}
		}
	})
}

func TestStalledReaderIsDisconnected(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, hub := newStore()
		defer hub.Close()
		p := start(t, SessionConfig{Peer: Peer{App: "demo", User: "u"}, Hub: hub, Backend: new(backend)})
		p.send(follow(9, 0))
		p.recv()
		began := time.Now()
		for range 3000 {
			s.apply(theRoom, 200)
		}
		err := <-p.end
		if wire.Code(err) != wire.CodeSlowReader {
			t.Errorf("ended with %v, want %s", err, wire.CodeSlowReader)
		}
		if took := time.Since(began); took < wire.WriteStall || took > wire.WriteStall+time.Second {
			t.Errorf("ended after %v, want %v", took, wire.WriteStall)
		}
	})
}

// Sends queued behind a failed send must not overtake it.
func TestSendsBehindAFailureAreRefused(t *testing.T) {
	s, hub := newStore()
	_ = s
	fail := true
	b := &backend{publish: func(_ room.Command, done func(*wire.Ack, error)) {
		if fail {
			fail = false
			done(nil, wire.Errorf(wire.CodeUnavailable, "leader lost"))
			return
		}
		done(&wire.Ack{Seq: 1}, nil)
	}}
	p := start(t, SessionConfig{Peer: Peer{App: "demo", User: "u"}, Hub: hub, Backend: b})
	for i, c := range []struct {
		attempt uint32
		want    string
	}{{0, wire.CodeUnavailable}, {0, wire.CodeOutOfOrder}, {0, wire.CodeOutOfOrder}, {1, ""}, {1, ""}} {
		p.send(publish(uint64(i+1), c.attempt))
		if got := p.recv().GetError().GetCode(); got != c.want {
			t.Errorf("send %d of attempt %d: %q, want %q", i+1, c.attempt, got, c.want)
		}
	}
}

// A node's commands to a group do not overtake one that failed transiently. A rejection by the room
// blocks nothing.
func TestCommandsBehindAFailureAreRefused(t *testing.T) {
	_, hub := newStore()
	next := ""
	b := &backend{propose: func(_ uint32, done func(*wire.Ack, error)) {
		if next != "" {
			done(nil, wire.Errorf(next, "no"))
			return
		}
		done(&wire.Ack{Seq: 1}, nil)
	}}
	p := start(t, SessionConfig{Peer: Peer{Node: "fra-1"}, Hub: hub, Backend: b})
	for i, c := range []struct {
		group   uint32
		attempt uint64
		becomes string
		want    string
	}{
		{1, 4, "", ""}, {1, 4, wire.CodeNotMember, wire.CodeNotMember}, {1, 4, wire.CodeNotLeader, wire.CodeNotLeader},
		{1, 4, "", wire.CodeOutOfOrder}, {2, 4, "", ""}, {1, 5, "", ""}, {1, 4, "", wire.CodeOutOfOrder}, {1, 5, "", ""},
	} {
		next = c.becomes
		p.send(&wire.Frame{Id: uint64(i + 1), Body: &wire.Frame_Propose{Propose: &wire.Propose{Group: c.group, Attempt: c.attempt}}})
		if got := p.recv().GetError().GetCode(); got != c.want {
			t.Errorf("command %d for group %d, attempt %d: %q, want %q", i+1, c.group, c.attempt, got, c.want)
		}
	}
}

// A group refuses later commands only until the callback of a failed one returns, so that callback
// must not return while the next command is being submitted.
func TestFailureWaitsForTheNextProposal(t *testing.T) {
	_, hub := newStore()
	var first func(*wire.Ack, error)
	returned, overtaken := make(chan struct{}), make(chan bool, 1)
	b := &backend{propose: func(_ uint32, done func(*wire.Ack, error)) {
		if first == nil {
			first = done
			return
		}
		go func() {
			first(nil, wire.Errorf(wire.CodeNotLeader, "no"))
			close(returned)
		}()
		select {
		case <-returned:
			overtaken <- true
		case <-time.After(50 * time.Millisecond): // a mutex does not block in virtual time
			overtaken <- false
		}
	}}
	p := start(t, SessionConfig{Peer: Peer{Node: "fra-1"}, Hub: hub, Backend: b})
	for id := range uint64(2) {
		p.send(&wire.Frame{Id: id + 1, Body: &wire.Frame_Propose{Propose: &wire.Propose{Group: 1}}})
	}
	if <-overtaken {
		t.Error("the failure was reported before the next command reached the group")
	}
	<-returned
}

// Exceeding each limit gives its error code.
func TestLimits(t *testing.T) {
	never := &backend{publish: func(room.Command, func(*wire.Ack, error)) {}}
	at := func(n int, f func(id uint64) *wire.Frame) []*wire.Frame {
		var all []*wire.Frame
		for i := range n {
			all = append(all, f(uint64(i+1)))
		}
		return all
	}
	for _, c := range []struct {
		name   string
		limits Limits
		frames []*wire.Frame
		want   string
		retry  bool
	}{
		{"sends in flight", Limits{}, at(wire.InFlight+1, func(id uint64) *wire.Frame { return publish(id, 0) }), wire.CodeOverloaded, true},
		{"sends per second", Limits{InFlight: 1000}, at(101, func(id uint64) *wire.Frame { return publish(id, 0) }), wire.CodeRateLimited, true},
		{"sends in flight of a node", Limits{InFlight: 1 << 20, SendsPerSecond: -1}, at(16<<10+1, func(id uint64) *wire.Frame {
			f := publish(id, 0)
			f.GetPublish().Room = fmt.Sprint(id) // so that no room's rate is exceeded
			return f
		}), wire.CodeOverloaded, true},
		{"sends per second to a room", Limits{InFlight: 1 << 20, SendsPerSecond: -1}, at(2500, func(id uint64) *wire.Frame { return publish(id, 0) }), wire.CodeRateLimited, true},
		{"requests per second", Limits{AsksPerSecond: 10, AsksBurst: 3, Asks: 100}, at(4, func(id uint64) *wire.Frame {
			return &wire.Frame{Id: id, Body: &wire.Frame_History{History: &wire.History{Room: "r"}}}
		}), wire.CodeRateLimited, true},
		{"follows", Limits{Follows: 3}, at(4, func(id uint64) *wire.Frame { return follow(id, 0) }), wire.CodeTooMany, false},
		{"an id used twice", Limits{}, []*wire.Frame{follow(1, 0), follow(1, 0)}, wire.CodeBadRequest, false},
		{"act_as without the grant", Limits{}, []*wire.Frame{{Id: 1, Body: &wire.Frame_Publish{Publish: &wire.Publish{
			Room: "r", ClientMsgId: "1", Kind: wire.Kind_KIND_MESSAGE, ActAs: "somebody"}}}}, wire.CodeForbidden, false},
		{"control characters in a room's name", Limits{}, []*wire.Frame{{Id: 1, Body: &wire.Frame_Follow{Follow: &wire.Follow{Room: "a\nb"}}}}, wire.CodeBadRequest, false},
		{"content", Limits{}, []*wire.Frame{{Id: 1, Body: &wire.Frame_Publish{Publish: &wire.Publish{
			Room: "r", ClientMsgId: "1", Kind: wire.Kind_KIND_MESSAGE, Content: string(make([]byte, wire.Content+1))}}}}, wire.CodeTooLarge, false},
		{"a client that proposes", Limits{}, []*wire.Frame{{Id: 1, Body: &wire.Frame_Propose{Propose: &wire.Propose{}}}}, wire.CodeForbidden, false},
		{"a frame from the future", Limits{}, []*wire.Frame{{Id: 1}}, wire.CodeUnsupported, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			_, hub := newStore()
			defer hub.Close()
			p := start(t, SessionConfig{Peer: Peer{App: "demo", User: "u"}, Hub: hub, Backend: never, Limits: c.limits})
			go func() {
				for _, f := range c.frames {
					if _, err := p.conn.Write(wire.AppendMessage(nil, f)); err != nil {
						return // the test has seen what it wanted
					}
				}
			}()
			for {
				f := p.recv()
				if e := f.GetError(); e != nil {
					if e.Code != c.want || e.Retryable != c.retry || c.retry && e.RetryAfterMs == 0 {
						t.Errorf("refused with %v, want %s", e, c.want)
					}
					return
				}
			}
		})
	}
}

func TestGarbageEndsTheSession(t *testing.T) {
	_, hub := newStore()
	p := start(t, SessionConfig{Peer: Peer{App: "demo", User: "u"}, Hub: hub, Backend: new(backend)})
	go func() { _, _ = p.conn.Write([]byte("GET / HTTP/1.1\r\n\r\n")) }()
	if err := <-p.end; wire.Code(err) != wire.CodeProtocol {
		t.Errorf("ended with %v", err)
	}
	_ = p.conn.SetReadDeadline(time.Now().Add(5 * time.Second))
	if _, err := io.Copy(io.Discard, p.conn); err != nil { // part of the final error may still arrive
		t.Errorf("the stream is still open: %v", err)
	}
}

// A room's rate limit holds when senders' timestamps arrive out of order.
func TestRoomLimitWithClocksOutOfOrder(t *testing.T) {
	a := NewAdmission(AdmissionConfig{InFlight: 1 << 20, RoomPerSecond: 500, RoomBurst: 2000})
	began, admitted := time.Now(), 0
	for i := range 20_000 {
		now := began.Add(time.Duration(i) * 50 * time.Microsecond)
		if i%2 == 1 {
			now = now.Add(-100 * time.Millisecond)
		}
		if a.admit(theRoom, "u", now) == nil {
			admitted++
		}
	}
	if limit := 2000 + 500; admitted > limit {
		t.Errorf("%d sends within a second, want at most %d", admitted, limit)
	}
}

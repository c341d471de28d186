package client

import (
	"context"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/starling-im/starling/internal/sendq"
	"github.com/starling-im/starling/wire"
)

// A fakeCluster is an in-memory cluster as a client sees it: rooms, and nodes by address.
type fakeCluster struct {
	t testingT
	// publish decides how a send ends before it takes effect: an error, or a
	// cut connection. It may be nil.
	publish func(p *wire.Publish) (*wire.Error, cut)
	// hello may refuse a client. It may be nil.
	hello func(addr string, h *wire.Hello) *wire.Error
	// dropEvent selects events that are not pushed to subscribers.
	dropEvent func(seq uint64) bool
	// follow may refuse a Follow.
	follow      func(f *wire.Follow) *wire.Error
	epoch       uint64
	query       *wire.Error // the answer to the next Query
	resume      string      // the resume token of every session
	presenceErr *wire.Error // the answer to the next Presence
	// noSignals simulates a node without capacity for signals.
	noSignals   bool
	ignorePings bool
	user        string // the user in every Welcome
	noWelcome   bool   // accepts Hello without a response
	// unreachable makes sends with LevelAccepted stay pending.
	unreachable bool

	mu       sync.Mutex
	down     map[string]bool
	dialed   []string
	rooms    map[string][]*wire.Event
	acks     map[string]*wire.Ack
	sessions map[*fakeSession]bool
	frames   []*wire.Frame // all frames received from clients
	pending  []*pendingSend
}

// pendingSend is an accepted send and the call that awaits its outcome.
type pendingSend struct {
	s  *fakeSession
	id uint64
	p  *wire.Publish
}

type cut int

const (
	cutNot    cut = iota
	cutBefore     // the send is lost
	cutAfter      // the ack is lost
	ignore        // neither an effect nor an answer
)

func newFakeCluster(t testingT) *fakeCluster {
	return &fakeCluster{t: t, epoch: 1, down: map[string]bool{}, rooms: map[string][]*wire.Event{}, acks: map[string]*wire.Ack{}, sessions: map[*fakeSession]bool{}}
}

type fakeSession struct {
	w               *fakeCluster
	addr            string
	commands        Stream
	replies, pushes *sendq.Queue
	cut             func() // ends the connection
	follows         map[uint64]string
}

// connect is a client's dialer.
func (w *fakeCluster) connect(_ context.Context, addr string) (*conn, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.dialed = append(w.dialed, addr)
	if w.down[addr] {
		return nil, net.ErrClosed
	}
	near, far := net.Pipe()
	eventsNear, eventsFar := net.Pipe()
	s := w.session(addr, far, eventsFar, func() { far.Close(); eventsFar.Close() })
	done := make(chan struct{})
	go func() { defer close(done); s.serve() }()
	return &conn{
		commands: near,
		events:   func(context.Context) (EventStream, error) { return eventsNear, nil },
		close:    func() { near.Close(); eventsNear.Close(); <-done },
	}, nil
}

// session makes a session, to be served; w is locked.
func (w *fakeCluster) session(addr string, commands Stream, events sendq.Writer, cut func()) *fakeSession {
	queue := sendq.Config{Max: 64 << 20}
	s := &fakeSession{
		w: w, addr: addr, commands: commands, cut: cut, follows: map[uint64]string{},
		replies: sendq.New(commands, queue), pushes: sendq.New(events, queue),
	}
	w.sessions[s] = true
	return s
}

func (s *fakeSession) serve() {
	r := wire.NewReader(s.commands, wire.ClientFrame)
	for {
		f, err := r.Frame()
		if err != nil || !s.handle(f) {
			break
		}
	}
	s.cut()
	s.w.mu.Lock()
	defer s.w.mu.Unlock()
	delete(s.w.sessions, s)
}

func (s *fakeSession) reply(f *wire.Frame) { _ = s.replies.Push(wire.AppendMessage(nil, f)) }

func (s *fakeSession) fail(id uint64, e *wire.Error) {
	s.reply(&wire.Frame{Id: id, Body: &wire.Frame_Error{Error: e}})
}

func (s *fakeSession) handle(f *wire.Frame) bool {
	w := s.w
	w.mu.Lock()
	defer w.mu.Unlock()
	w.frames = append(w.frames, f)
	switch b := f.Body.(type) {
	case *wire.Frame_Hello:
		if w.hello != nil {
			if e := w.hello(s.addr, b.Hello); e != nil {
				s.fail(f.Id, e)
				return true
			}
		}
		if !w.noWelcome {
			s.reply(&wire.Frame{Id: f.Id, Body: &wire.Frame_Welcome{Welcome: &wire.Welcome{Node: s.addr, User: w.user, ResumeToken: w.resume}}})
		}
	case *wire.Frame_Refresh:
		s.reply(&wire.Frame{Id: f.Id, Body: &wire.Frame_Refreshed{Refreshed: &wire.Refreshed{ResumeToken: w.resume + " renewed"}}})
	case *wire.Frame_Publish:
		return s.published(f.Id, b.Publish)
	case *wire.Frame_Create:
		if len(w.rooms[b.Create.Room]) > 0 {
			s.fail(f.Id, wire.Errorf(wire.CodeExists, "it is there"))
			return true
		}
		s.reply(&wire.Frame{Id: f.Id, Body: &wire.Frame_Ack{Ack: w.append(b.Create.Room, b.Create.ClientMsgId, "")}})
	case *wire.Frame_Follow:
		s.follow(f.Id, b.Follow)
	case *wire.Frame_Unfollow:
		delete(s.follows, b.Unfollow.Follow)
	case *wire.Frame_History:
		all := w.rooms[b.History.Room]
		page := &wire.Page{HeadSeq: uint64(len(all)), Epoch: w.epoch}
		for _, e := range all[min(b.History.AfterSeq, page.HeadSeq):] {
			if len(page.Events) == int(b.History.Limit) {
				page.HasMore = true
				break
			}
			page.Events = append(page.Events, e)
		}
		s.reply(&wire.Frame{Id: f.Id, Body: &wire.Frame_Page{Page: page}})
	case *wire.Frame_Query:
		if e := w.query; e != nil {
			w.query = nil
			s.fail(f.Id, e)
			return true
		}
		s.reply(answer(f.Id, b.Query.What))
	case *wire.Frame_Ping:
		if !w.ignorePings {
			s.reply(&wire.Frame{Id: f.Id, Body: &wire.Frame_Pong{Pong: &wire.Pong{}}})
		}
	case *wire.Frame_Presence:
		if e := w.presenceErr; e != nil {
			w.presenceErr = nil
			s.fail(f.Id, e)
			return true
		}
		s.reply(answer(f.Id, ""))
	default:
		s.fail(f.Id, wire.Errorf(wire.CodeUnsupported, "unknown"))
	}
	return true
}

func (s *fakeSession) published(id uint64, p *wire.Publish) bool {
	how := cutNot
	if s.w.publish != nil {
		var e *wire.Error
		if e, how = s.w.publish(p); e != nil {
			s.fail(id, e)
			return true
		}
	}
	switch how {
	case ignore:
		return true
	case cutBefore:
		return false
	}
	ack := s.w.acks[p.Room+p.ClientMsgId]
	if ack == nil && s.w.unreachable && p.Ack == wire.AckLevel_ACK_LEVEL_ACCEPTED {
		s.accept(id, p)
		return how != cutAfter
	}
	if ack == nil {
		ack = s.w.append(p.Room, p.ClientMsgId, p.Content)
	} else {
		ack.Duplicate = true
	}
	s.reply(&wire.Frame{Id: id, Body: &wire.Frame_Ack{Ack: ack}})
	return how != cutAfter
}

func (s *fakeSession) accept(id uint64, p *wire.Publish) {
	i := slices.IndexFunc(s.w.pending, func(k *pendingSend) bool { return k.p.ClientMsgId == p.ClientMsgId })
	if i < 0 {
		i = len(s.w.pending)
		s.w.pending = append(s.w.pending, nil)
	}
	s.w.pending[i] = &pendingSend{s, id, p}
	s.reply(&wire.Frame{Id: id, Body: &wire.Frame_Ack{Ack: &wire.Ack{ClientMsgId: p.ClientMsgId, Level: wire.AckLevel_ACK_LEVEL_ACCEPTED}}})
}

// commitPending commits all pending sends, but rejects the one with the ID refuse.
func (w *fakeCluster) commitPending(refuse string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.unreachable = false
	for _, k := range w.pending {
		if k.p.ClientMsgId == refuse {
			k.s.fail(k.id, wire.Errorf(wire.CodeNotMember, "not a member"))
		} else {
			k.s.reply(&wire.Frame{Id: k.id, Body: &wire.Frame_Ack{Ack: w.append(k.p.Room, k.p.ClientMsgId, k.p.Content)}})
		}
	}
	w.pending = nil
}

// append adds an event and pushes it to all subscribers. w.mu must be held.
func (w *fakeCluster) append(room, id, content string) *wire.Ack {
	e := &wire.Event{Seq: uint64(len(w.rooms[room])) + 1, Kind: wire.Kind_KIND_MESSAGE, Content: content, ClientMsgId: id}
	w.rooms[room] = append(w.rooms[room], e)
	w.acks[room+id] = &wire.Ack{ClientMsgId: id, Seq: e.Seq, Epoch: w.epoch}
	if w.dropEvent == nil || !w.dropEvent(e.Seq) {
		for s := range w.sessions {
			for follow, r := range s.follows {
				if r == room {
					s.push(follow, e)
				}
			}
		}
	}
	return w.acks[room+id]
}

func (s *fakeSession) push(follow uint64, events ...*wire.Event) {
	_ = s.pushes.Push(wire.AppendMessage(nil, &wire.Frame{Body: &wire.Frame_Events{Events: &wire.Events{Follow: follow, Events: events}}}))
}

func (s *fakeSession) follow(id uint64, f *wire.Follow) {
	if s.w.follow != nil {
		if e := s.w.follow(f); e != nil {
			s.fail(id, e)
			return
		}
	}
	all := s.w.rooms[f.Room]
	head := uint64(len(all))
	after := min(f.AfterSeq, head)
	if f.FromHead {
		after = head
	}
	s.follows[id] = f.Room
	for _, e := range all[after:] {
		s.push(id, e) // perhaps before the client reads Followed
	}
	s.reply(&wire.Frame{Id: id, Body: &wire.Frame_Followed{Followed: &wire.Followed{
		Recovered: f.Epoch == 0 || f.Epoch == s.w.epoch, HeadSeq: head, Epoch: s.w.epoch, NoSignals: s.w.noSignals,
	}}})
}

// addMessages adds events to a room.
func (w *fakeCluster) addMessages(room string, contents ...string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, c := range contents {
		w.append(room, c, c)
	}
}

// cutAll drops all connections.
func (w *fakeCluster) cutAll() {
	w.mu.Lock()
	var all []*fakeSession
	for s := range w.sessions {
		all = append(all, s)
	}
	w.mu.Unlock()
	for _, s := range all {
		s.cut()
	}
}

// broadcast sends a frame to all clients.
func (w *fakeCluster) broadcast(f *wire.Frame) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for s := range w.sessions {
		s.reply(f)
	}
}

// receivedFrames returns the non-nil results of pick for all frames received from clients.
func receivedFrames[T any](w *fakeCluster, pick func(*wire.Frame) *T) (all []*T) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, f := range w.frames {
		if x := pick(f); x != nil {
			all = append(all, x)
		}
	}
	return all
}

// dial returns a client that is connected to the cluster.
func (w *fakeCluster) dial(addrs ...string) *Client {
	w.t.Helper()
	if addrs == nil {
		addrs = []string{"a:1", "b:1"}
	}
	c, err := dial(context.Background(), Config{Addrs: addrs, Token: token}, w.connect)
	if err != nil {
		w.t.Fatal(err)
	}
	w.t.Cleanup(func() { c.Close() })
	return c
}

func token(context.Context) (string, error) { return "token", nil }

// discardWriter drops all writes.
type discardWriter struct{}

func (discardWriter) Write(p []byte) (int, error)      { return len(p), nil }
func (discardWriter) SetWriteDeadline(time.Time) error { return nil }

func newBlackHole() *sendq.Queue { return sendq.New(discardWriter{}, sendq.Config{Max: 1 << 20}) }

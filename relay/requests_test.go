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

// fullPages is a backend that returns pages of the maximum size.
type fullPages struct{ backend }

func (b *fullPages) History(_ context.Context, _ Peer, _ room.ID, _ *wire.History, max int) (*wire.Page, error) {
	return &wire.Page{Events: []*wire.Event{{Seq: 1, Content: string(make([]byte, max-200))}}}, nil
}

// A session survives concurrent history pages that exceed UnsentBytes, if the client reads them.
func TestManyPagesAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, hub := newStore()
		p := start(t, SessionConfig{Peer: Peer{App: "demo", User: "u"}, Hub: hub, Backend: new(fullPages)})
		var all []byte
		for id := uint64(1); id <= 16; id++ {
			all = wire.AppendMessage(all, &wire.Frame{Id: id, Body: &wire.Frame_History{History: &wire.History{Room: "r"}}})
		}
		if _, err := p.conn.Write(all); err != nil {
			t.Fatal(err)
		}
		for range 16 {
			if f := p.recv(); f.GetPage() == nil {
				t.Fatalf("answered with %v", f)
			}
		}
		_ = p.conn.Close()
		<-p.end
		hub.Close()
	})
}

// An Unfollow right behind its Follow ends it.
func TestUnfollowRightBehindFollow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, hub := newStore()
		s.apply(theRoom, 10)
		x := startSignals(t)
		p := start(t, SessionConfig{Peer: Peer{App: "demo", User: "u"}, Hub: hub, Backend: new(backend), Signals: x})
		go func() { _, _ = io.Copy(io.Discard, p.conn) }()
		f := follow(9, 0)
		f.GetFollow().Signals = true
		both := wire.AppendMessage(wire.AppendMessage(nil, f), &wire.Frame{Id: 10, Body: &wire.Frame_Unfollow{Unfollow: &wire.Unfollow{Follow: 9}}})
		if _, err := p.conn.Write(both); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		if n := hub.Stats().Followers; n != 0 {
			t.Errorf("%d follows after Unfollow", n)
		}
		_ = p.conn.Close()
		<-p.end
		hub.Close()
	})
}

// countedFeeds counts the feeds that were started.
type countedFeeds struct {
	store
	started atomic.Int64
}

func (f *countedFeeds) Run(ctx context.Context, id room.ID, d Duty, last func() (uint64, bool)) {
	f.started.Add(1)
	f.store.Run(ctx, id, d, last)
}

// A rejected subscription starts no feed.
func TestRefusedFollowsCostNoFeeds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := new(countedFeeds)
		f.hub = NewHub(HubConfig{Feed: f})
		p := start(t, SessionConfig{Peer: Peer{App: "demo", User: "u"}, Hub: f.hub, Backend: new(backend), Limits: Limits{AsksPerSecond: 1, AsksBurst: 3}})
		refused := 0
		for id := range uint64(100) {
			ask := follow(id+1, 0)
			ask.GetFollow().Room = fmt.Sprint(id)
			p.send(ask)
			if p.recv().GetError() != nil {
				refused++
			}
		}
		synctest.Wait() // feeds start asynchronously
		if started := f.started.Load(); refused != 97 || started != 3 {
			t.Errorf("%d follows of 100 are refused, and %d feeds were started", refused, started)
		}
		_ = p.conn.Close()
		<-p.end
		f.hub.Close()
	})
}

// slowWriter is a stream that writes events at once and replies after a delay.
type slowWriter struct {
	net.Conn
	takes time.Duration
	mu    sync.Mutex
	out   []byte
}

func (w *slowWriter) Write(p []byte) (int, error) {
	time.Sleep(w.takes)
	return w.put(p)
}

func (w *slowWriter) Send(buf []byte, _ func(error)) (bool, error) {
	_, err := w.put(buf[wire.Headroom:])
	return true, err
}

func (w *slowWriter) put(p []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.out = append(w.out, p...)
	return len(p), nil
}

// On a shared stream, Followed precedes the events, however long its write takes.
func TestFollowedComesFirst(t *testing.T) {
	for _, takes := range []time.Duration{time.Millisecond, 2 * requestTimeout} {
		t.Run(takes.String(), func(t *testing.T) { followedComesFirst(t, takes) })
	}
}

func followedComesFirst(t *testing.T, takes time.Duration) {
	synctest.Test(t, func(t *testing.T) {
		s, hub := newStore()
		s.apply(theRoom, 10)
		ours, theirs := net.Pipe()
		w := &slowWriter{Conn: theirs, takes: takes}
		end := make(chan error, 1)
		go func() {
			end <- NewSession(SessionConfig{
				Peer: Peer{App: "demo", User: "u"}, Hub: hub, Backend: new(backend), Frames: wire.NewReader(theirs, wire.ClientFrame), Replies: w,
			}).Run(t.Context())
		}()
		if _, err := ours.Write(wire.AppendMessage(nil, follow(1, 0))); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute)
		_ = ours.Close()
		<-end
		hub.Close()
		received := wire.NewReader(&onlyReader{w.out}, wire.ClientFrame)
		first, err := received.Frame()
		if err != nil || first.GetFollowed() == nil {
			t.Fatalf("the first frame is %v, %v", first, err)
		}
		if then, err := received.Frame(); err != nil || then.GetEvents() == nil {
			t.Errorf("the second frame is %v, %v", then, err)
		}
	})
}

type onlyReader struct{ rest []byte }

func (r *onlyReader) Read(p []byte) (int, error) {
	if len(r.rest) == 0 {
		return 0, io.EOF
	}
	n := copy(p, r.rest)
	r.rest = r.rest[n:]
	return n, nil
}

// slowHeads is a store with slow head lookups, one of which may hang.
type slowHeads struct {
	store
	heads atomic.Int64
	lost  int64 // number of the lookup that hangs
}

func (h *slowHeads) Head(ctx context.Context, id room.ID) (Head, error) {
	if h.heads.Add(1) == h.lost {
		<-ctx.Done()
		return Head{}, ctx.Err()
	}
	time.Sleep(100 * time.Millisecond)
	return h.store.Head(ctx, id)
}

// A burst of subscribers costs two head lookups: one for the first, and one for the rest. A lookup
// that hangs does not block later subscribers.
func TestHeadsAreShared(t *testing.T) {
	for _, lost := range []int64{0, 1} {
		t.Run(fmt.Sprint("lost ", lost), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				h := &slowHeads{lost: lost}
				h.hub = NewHub(HubConfig{Feed: h})
				h.apply(theRoom, 10)
				topic, err := h.hub.acquire(theRoom, 0, true)
				if err != nil {
					t.Fatal(err)
				}
				var all sync.WaitGroup
				ask := func(patience time.Duration) {
					all.Go(func() {
						ctx, cancel := context.WithTimeout(t.Context(), patience)
						defer cancel()
						head, err := topic.heads.get(ctx, topic)
						if head.Seq != 1 || err != nil {
							t.Errorf("head %d, %v", head.Seq, err)
						}
					})
				}
				if lost == 0 {
					ask(time.Second)
				} else {
					go func() { _, _ = topic.heads.get(t.Context(), topic) }()
				}
				synctest.Wait()
				for range 500 {
					ask(time.Second)
				}
				all.Wait()
				if n := h.heads.Load(); n != 2 {
					t.Errorf("%d head lookups", n)
				}
				h.hub.release(topic, true)
				h.hub.Close()
			})
		})
	}
}

// One app cannot take all topics.
func TestTopicsAreShared(t *testing.T) {
	s := new(store)
	s.hub = NewHub(HubConfig{Feed: s, Topics: 100})
	defer s.hub.Close()
	took := func(app string) (n int) {
		for {
			if _, err := s.hub.acquire(room.ID{App: app, Room: fmt.Sprint(n)}, 0, true); wire.Code(err) == wire.CodeTooMany {
				return n
			} else if err != nil {
				t.Fatal(err)
			}
			n++
		}
	}
	if greedy, modest := took("greedy"), took("modest"); greedy < 50 || modest < 20 {
		t.Errorf("one app has %d topics of 100, and one that comes then %d", greedy, modest)
	}
}

// An occasional sender is admitted while ten users flood the room over many sessions.
func TestFloodedRoomLetsOthersIn(t *testing.T) {
	a := NewAdmission(AdmissionConfig{})
	began, received, floods := time.Now(), 0, 0
	for ms := range 60_000 {
		now := began.Add(time.Duration(ms) * time.Millisecond)
		for i := range 3 { // 3,000 a second
			if a.admit(theRoom, fmt.Sprint("flood-", (3*ms+i)%10), now) == nil {
				floods++
			}
		}
		if ms%1000 == 500 && a.admit(theRoom, "quiet", now) == nil {
			received++
		}
		a.open = newAppBudget(1 << 20) // complete all sends
	}
	if received < 59 {
		t.Errorf("%d of the quiet user's 60 sends were admitted", received)
	}
	if limit, least := 2000+500*60, 500*50; floods > limit || floods < least {
		t.Errorf("%d sends of the others are taken, want %d to %d", floods, least, limit)
	}
}

// Sends that are refused cost no traces.
func TestRefusedSendsSpendNoTraces(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, hub := newStore()
		traced := 0
		b := &backend{publish: func(c room.Command, done func(*wire.Ack, error)) {
			if c.Trace != "" {
				traced++
			}
			done(&wire.Ack{}, nil)
		}}
		p := start(t, SessionConfig{Peer: Peer{App: "demo", User: "u"}, Hub: hub, Backend: b, Limits: Limits{SendsPerSecond: -1}})
		for id := range uint64(tracesBurst * 3) {
			f := publish(id+1, 0)
			f.GetPublish().Trace = make([]byte, 16)
			if id < tracesBurst*2 {
				f.GetPublish().ClientMsgId = ""
			}
			p.send(f)
			p.recv()
		}
		if traced != tracesBurst {
			t.Errorf("%d of %d sends are traced", traced, tracesBurst)
		}
		_ = p.conn.Close()
		<-p.end
		hub.Close()
	})
}

// A node traces a burst of messages and then one a second, but no other kinds and no operator's.
func TestSomeMessagesAreTraced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, hub := newStore()
		traces := map[string]bool{}
		b := &backend{publish: func(c room.Command, done func(*wire.Ack, error)) {
			if c.Trace != "" {
				traces[c.Trace] = true
			}
			done(&wire.Ack{}, nil)
		}}
		all := NewAdmission(AdmissionConfig{})
		send := func(p Peer, kind wire.Kind, want int) {
			t.Helper()
			clear(traces)
			s := start(t, SessionConfig{Peer: p, Hub: hub, Backend: b, Admission: all, Limits: Limits{SendsPerSecond: -1}})
			for id := range uint64(samplesBurst * 3) {
				f := publish(id+1, 0)
				f.GetPublish().Kind = kind
				s.send(f)
				s.recv()
			}
			if len(traces) != want {
				t.Errorf("%d traces of %v by %+v, want %d", len(traces), kind, p, want)
			}
			_ = s.conn.Close()
			<-s.end
		}
		send(Peer{App: "starling", User: "op", Operator: true}, wire.Kind_KIND_MESSAGE, 0)
		send(Peer{App: "demo", User: "u"}, wire.Kind_KIND_JOIN, 0)
		send(Peer{App: "demo", User: "u"}, wire.Kind_KIND_MESSAGE, samplesBurst)
		time.Sleep(3 * time.Second)
		send(Peer{App: "demo", User: "u"}, wire.Kind_KIND_MESSAGE, 3*samplesPerSecond)
		hub.Close()
	})
}

package relay

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/starling-im/starling/wire"
)

// countingStream is a client stream that never blocks and counts its writes.
type countingStream struct {
	stopped chan struct{}
	frames  *atomic.Int64
}

func (s countingStream) Write(p []byte) (int, error) { s.frames.Add(1); return len(p), nil }
func (s countingStream) Read([]byte) (int, error) {
	<-s.stopped
	return 0, io.EOF
}
func (s countingStream) SetReadDeadline(time.Time) error  { return nil }
func (s countingStream) SetWriteDeadline(time.Time) error { return nil }

// addListeners adds size listening sessions, and returns the counter of their frames.
func addListeners(x *Signals, about Subject, size int) *atomic.Int64 {
	frames := new(atomic.Int64)
	for k := range size {
		s := NewSession(SessionConfig{Peer: Peer{App: about.App, User: fmt.Sprint(k)}, Replies: countingStream{frames: frames}, Signals: x})
		s.ctx, s.cancel = context.WithCancelCause(context.Background())
		x.listen(about, listenerKey{s, 1})
	}
	return frames
}

// recordingStream is a client stream that never blocks and records its data.
type recordingStream struct {
	countingStream
	mu  sync.Mutex
	all bytes.Buffer
}

func (s *recordingStream) Write(p []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.all.Write(p)
}

// signals returns the Signals frames received so far.
func (s *recordingStream) signals(t *testing.T) (all []*wire.Signals) {
	s.mu.Lock()
	defer s.mu.Unlock()
	r := wire.NewReader(bytes.NewReader(s.all.Bytes()), wire.ClientFrame)
	for {
		f, err := r.Frame()
		if err == io.EOF {
			return all
		}
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, f.GetSignals())
	}
}

// mustFinish fails the test if do takes long.
func mustFinish(t *testing.T, what string, do func()) {
	t.Helper()
	done := make(chan struct{})
	go func() { defer close(done); do() }()
	select {
	case <-done:
	case <-time.After(10 * time.Second):
		t.Fatalf("%s is blocked by a listener", what)
	}
}

// addRecorders adds n listeners and returns their streams and keys.
func addRecorders(t *testing.T, x *Signals, about Subject, n int) (streams []*recordingStream, keys []listenerKey) {
	for k := range n {
		to := new(recordingStream)
		s := NewSession(SessionConfig{Peer: Peer{App: "demo", User: fmt.Sprint(k)}, Replies: to, Signals: x})
		s.ctx, s.cancel = context.WithCancelCause(t.Context())
		streams, keys = append(streams, to), append(keys, listenerKey{s, 1})
		x.listen(about, keys[k])
	}
	return streams, keys
}

// A listener that stalls a broadcast blocks no link or session. Afterwards all listeners get the
// newest state in order, and a removed one gets nothing more.
func TestBroadcastDoesNotBlockCallers(t *testing.T) {
	x := NewSignals(SignalsConfig{Self: "fra", Parent: func(about Subject) string {
		if about.Room == "r" {
			return "iad"
		}
		return ""
	}, Send: func(string, *wire.Frame, int) bool { return true }})
	go x.Run(t.Context())
	about := Subject{App: "demo", Room: "r"}
	streams, keys := addRecorders(t, x, about, 3*broadcastBatchSize)
	all := func(what string, ok func(*wire.Signals) bool) {
		t.Helper()
		mustFinish(t, what, func() {
			for k := 0; k < len(streams); time.Sleep(time.Millisecond) {
				for k < len(streams) {
					is := streams[k].signals(t)
					if len(is) == 0 || !ok(is[len(is)-1]) {
						break
					}
					k++
				}
			}
		})
	}
	all("the first of all", func(is *wire.Signals) bool { return int(is.Sessions) == len(streams) })
	x.mu.Lock()
	held := x.all[about].listeners[keys[0]]
	x.mu.Unlock()
	held.mu.Lock() // stalls its delivery
	x.typing(about, "bob", true)
	var first *broadcast
	mustFinish(t, "the broadcast", func() {
		for ; first == nil; first = x.currentBroadcast(about) {
			time.Sleep(time.Millisecond)
		}
	})
	mustFinish(t, "a link", func() {
		x.HearParent("iad", &wire.Aggregate{App: "demo", Room: "r", Shares: []*wire.Share{{Node: "iad", Stamp: 1, Typing: []string{"carol"}, Typers: 1}}})
	})
	mustFinish(t, "a session", func() {
		x.typing(about, "dave", true)
		x.live(about, &wire.Line{User: "dave", Content: "hi"})
		x.unlisten(about, keys[1])
		x.listen(Subject{App: "demo", Room: "other"}, listenerKey{NewSession(SessionConfig{Replies: new(recordingStream)}), 1})
	})
	time.Sleep(2 * wire.AggregateEvery) // the next flush is now overdue
	if x.currentBroadcast(about) != first {
		t.Error("a second broadcast started during the first")
	}
	held.mu.Unlock()
	left, before := streams[1], len(streams[1].signals(t))
	streams = append(streams[:1], streams[2:]...)
	all("the newest", func(is *wire.Signals) bool { return fmt.Sprint(is.Typing) == "[bob carol dave]" })
	for _, s := range streams {
		delivered, last := 0, uint64(0)
		for _, is := range s.signals(t) {
			if is.Edition <= last {
				t.Fatalf("edition %d comes after %d", is.Edition, last)
			}
			last = is.Edition
			delivered += len(is.Live)
		}
		if delivered != 1 {
			t.Errorf("got %d messages, want 1", delivered)
		}
	}
	if got := len(left.signals(t)); got != before {
		t.Errorf("a removed listener got %d more frames", got-before)
	}
}

// currentBroadcast returns the subject's broadcast in progress, or nil.
func (x *Signals) currentBroadcast(about Subject) *broadcast {
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.all[about].broadcast
}

// While listeners come and go, those who stay get an ephemeral message once, and newcomers do not.
// The message counts against the byte budget until the broadcast ends.
func TestListenersChangeDuringBroadcast(t *testing.T) {
	x := NewSignals(SignalsConfig{Self: "fra", Parent: func(Subject) string { return "" }})
	x.broadcasters.maxWorkers = 0 // the test does the work
	about := Subject{App: "demo", Room: "r"}
	var streams []*recordingStream
	var keys []listenerKey
	come := func(n int) {
		for range n {
			to := new(recordingStream)
			streams, keys = append(streams, to), append(keys, listenerKey{NewSession(SessionConfig{Replies: to}), 1})
			x.listen(about, keys[len(keys)-1])
		}
	}
	const there = 3*broadcastBatchSize + 5
	come(there)
	x.live(about, &wire.Line{User: "bob", Content: "hi"})
	x.flushDue(time.Now())
	notify := func(n *broadcast, part []*listener) {
		if n == nil {
			t.Fatal("no broadcast is queued")
		}
		var got outcome
		for _, l := range part {
			l.deliver(n, nil, &got)
		}
		x.finishBatch(n, got)
	}
	x.broadcasters.busy++
	notify(x.takeBatch(nil))
	come(4)
	for _, k := range []int{0, 1, 40, there - 1, there, there + 1} {
		x.unlisten(about, keys[k])
	}
	if x.liveBytes.held == 0 {
		t.Error("the broadcast holds no bytes of the budget")
	}
	x.work()
	if x.liveBytes.held != 0 || x.currentBroadcast(about) != nil {
		t.Errorf("%d bytes are left", x.liveBytes.held)
	}
	for k, to := range streams {
		_ = keys[k].session.replies.Flush(t.Context())
		delivered := 0
		for _, is := range to.signals(t) {
			delivered += len(is.Live)
		}
		want := 1
		if k == 0 || k == 1 || k == 40 || k >= there {
			want = 0
		}
		if delivered != want {
			t.Errorf("listener %d got %d lines, not %d", k, delivered, want)
		}
	}
}

// A listener that has left gets nothing more, even from a broadcast in progress.
func TestNoDeliveryAfterUnlisten(t *testing.T) {
	l := &listener{to: listenerKey{NewSession(SessionConfig{Replies: new(recordingStream)}), 1}}
	n := &broadcast{number: 1, edition: 1}
	var got outcome
	l.deliver(n, nil, &got)
	l.leave()
	n.number, n.edition = 2, 2
	if l.deliver(n, nil, &got); got.signals != 1 {
		t.Errorf("%d deliveries, want 1", got.signals)
	}
}

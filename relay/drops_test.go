package relay

import (
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/wire"
)

// stuckStream is the stream of a client that does not read.
type stuckStream struct{ countingStream }

func (s stuckStream) Write(p []byte) (int, error) { <-s.stopped; return len(p), nil }

// As a client's backlog grows, typing and presence are dropped before occupancy and ephemeral
// messages.
func TestSlowClientDropsTypingFirst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		stopped := make(chan struct{})
		s := NewSession(SessionConfig{Replies: stuckStream{countingStream{stopped: stopped}}})
		for _, c := range []struct {
			waits int
			told  string
		}{
			{maxSignalBacklog / 2, "typing presence occupancy live "},
			{maxSignalBacklog/2 + 1, "occupancy live "},
			{maxSignalBacklog, "occupancy live "},
			{maxSignalBacklog + 1, ""},
		} {
			delivered := ""
			for is := range classes {
				_ = s.replies.Push(make([]byte, 1))
				synctest.Wait() // the writer now blocks on that byte
				_ = s.replies.Push(make([]byte, c.waits-s.replies.Len()))
				l := &listener{to: listenerKey{s, 1}, sentEdition: 1}
				n := &broadcast{number: 1, edition: 2, class: class(is)}
				if class(is) == classOccupancy {
					n.class, n.sessions = classTyping, 1
				}
				var got outcome
				if l.deliver(n, nil, &got); got.signals == 1 {
					delivered += classes[is] + " "
				} else if got.slow[is] != 1 {
					t.Errorf("of %s %+v", classes[is], got)
				}
				stopped <- struct{}{}
				synctest.Wait()
				stopped <- struct{}{}
				synctest.Wait()
			}
			if delivered != c.told {
				t.Errorf("with a backlog of %d bytes, delivered: %s", c.waits, delivered)
			}
		}
	})
}

// A listener that missed the counts gets them once its backlog clears, without a further change.
func TestSlowListenerCatchesUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		x := startSignals(t)
		stopped := make(chan struct{})
		s := NewSession(SessionConfig{Replies: stuckStream{countingStream{stopped: stopped}}})
		for range 2 {
			_ = s.replies.Push(make([]byte, maxSignalBacklog+1))
			synctest.Wait() // the first is being written, the second waits
		}
		x.listen(Subject{App: "demo", Room: "r"}, listenerKey{s, 1})
		time.Sleep(time.Minute)
		if is := x.Stats(); is.Signals != 0 || is.Dropped[classOccupancy.drop(dropSlow)] < 30 {
			t.Errorf("%+v", is)
		}
		close(stopped)
		time.Sleep(2 * renewalDelay)
		if is := x.Stats(); is.Signals != 1 {
			t.Errorf("%+v", is)
		}
	})
}

// Typing and presence have the lower backlog limit between nodes too.
func TestSlowNodeDropsTypingFirst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var maxBacklog atomic.Int64
		x := NewSignals(SignalsConfig{Self: "fra", Parent: func(Subject) string { return "iad" }, Send: func(_ string, _ *wire.Frame, limit int) bool {
			maxBacklog.Store(int64(limit))
			return true
		}})
		go x.Run(t.Context())
		room, user := Subject{App: "demo", Room: "r"}, Subject{App: "demo", User: "bob"}
		for _, c := range []struct {
			what string
			do   func()
			want int
		}{
			{"occupancy", func() { addListeners(x, room, 1) }, maxAggregateBacklog},
			{"typing", func() { x.typing(room, "bob", true) }, maxAggregateBacklog / 2},
			{"ephemeral message", func() { x.live(room, &wire.Line{User: "bob", Content: "hi"}) }, maxAggregateBacklog},
			{"presence", func() { x.setUserState(user, wire.State_STATE_ONLINE, 0) }, maxAggregateBacklog / 2},
		} {
			maxBacklog.Store(0)
			c.do()
			time.Sleep(2 * wire.AggregateEvery)
			if got := int(maxBacklog.Load()); got != c.want {
				t.Errorf("%s has the backlog limit %d, want %d", c.what, got, c.want)
			}
		}
	})
}

// The last eighth of the subjects is not available to typing, and presence has a budget of its own.
func TestTypingCannotUseReservedCapacity(t *testing.T) {
	x := NewSignals(SignalsConfig{Self: "fra", Parent: func(Subject) string { return "" }})
	x.rooms = newSignalBudget(8, 1, 0)
	for k := range 7 {
		if !x.listen(Subject{App: fmt.Sprint(k), Room: "r"}, listenerKey{NewSession(SessionConfig{}), 1}) {
			t.Fatalf("no capacity for subject %d", k)
		}
	}
	about := Subject{App: "new", Room: "r"}
	x.typing(about, "bob", true)
	if !x.setUserState(Subject{App: "new", User: "bob"}, wire.State_STATE_ONLINE, 0) || x.all[about] != nil {
		t.Error("typing used the reserved capacity, or presence was refused")
	}
	x.live(about, &wire.Line{User: "bob", Content: "hi"})
	if x.all[about] == nil {
		t.Error("an ephemeral message could not use the reserved capacity")
	}
	if got := x.Stats().Dropped[classTyping.drop(dropFull)]; got != 1 {
		t.Errorf("%d typing signals were dropped", got)
	}
}

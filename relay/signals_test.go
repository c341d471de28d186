package relay

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/wire"
)

// startSignals runs the Signals of a single node.
func startSignals(t *testing.T) *Signals {
	x := NewSignals(SignalsConfig{Self: "fra", Parent: func(Subject) string { return "" }})
	go x.Run(t.Context())
	t.Cleanup(func() {
		if err := x.Check(); err != nil {
			t.Error(err)
		}
	})
	return x
}

func signal(room string, typing bool, actAs string) *wire.Frame {
	return &wire.Frame{Id: 77, Body: &wire.Frame_Signal{Signal: &wire.Signal{Room: room, Typing: typing, ActAs: actAs}}}
}

func followWithSignals(id uint64) *wire.Frame {
	f := follow(id, 0)
	f.GetFollow().Signals = true
	return f
}

// recvSignals returns the next Signals frame, and skips other frames.
func (p *peer) recvSignals() *wire.Signals {
	for {
		if f := p.recv(); f.GetSignals() != nil {
			return f.GetSignals()
		}
	}
}

// Subscribers learn promptly that a user types, and that typing has stopped or timed out.
func TestTypingStartsAndStops(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, hub := newStore()
		defer hub.Close()
		x := startSignals(t)
		config := func(user string) SessionConfig {
			return SessionConfig{Peer: Peer{App: "demo", User: user, ActAs: user == "bot"}, Hub: hub, Backend: new(backend), Signals: x}
		}
		alice, bot := start(t, config("alice")), start(t, config("bot"))
		alice.send(followWithSignals(9))
		if s := alice.recvSignals(); s.Follow != 9 || s.Sessions != 1 || s.Users != 1 {
			t.Fatalf("got %v", s)
		}
		time.Sleep(time.Second)
		notify := func(f *wire.Frame, want string, within time.Duration) {
			t.Helper()
			began := time.Now()
			if f != nil {
				bot.send(f)
			}
			for {
				if s := alice.recvSignals(); fmt.Sprint(s.Typing) == want {
					break
				}
			}
			if took := time.Since(began); took > within {
				t.Errorf("%v arrived after %v", want, took)
			}
		}
		notify(signal("r", true, ""), "[bot]", 0)
		notify(signal("r", true, "carol"), "[bot carol]", wire.AggregateEvery)
		notify(signal("r", false, ""), "[carol]", wire.AggregateEvery)
		notify(nil, "[]", wire.TypingFor)
		// Invalid signals are rejected, and no state remains without subscribers.
		alice.send(&wire.Frame{Body: &wire.Frame_Unfollow{Unfollow: &wire.Unfollow{Follow: 9}}})
		alice.send(signal("r", true, "carol"))
		if e := alice.recv().GetError(); e.GetCode() != wire.CodeForbidden {
			t.Errorf("got %v", e)
		}
		bot.send(signal("", true, ""))
		if e := bot.recv().GetError(); e.GetCode() != wire.CodeBadRequest {
			t.Errorf("got %v", e)
		}
		time.Sleep(time.Second)
		x.mu.Lock()
		defer x.mu.Unlock()
		if len(x.all) != 0 || len(x.due) != 0 {
			t.Errorf("%d rooms are left", len(x.all))
		}
	})
}

// Signals over the session's rate limit are dropped.
func TestTooManySignalsAreDropped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, hub := newStore()
		defer hub.Close()
		x := startSignals(t)
		p := start(t, SessionConfig{Peer: Peer{App: "demo", User: "u"}, Hub: hub, Backend: new(backend), Signals: x,
			Limits: Limits{SignalsPerSecond: 10, SignalsBurst: 50}})
		for range 1000 {
			p.send(signal("r", true, ""))
		}
		synctest.Wait()
		if got := x.Stats().Dropped[classTyping.drop(dropRate)]; got != 950 {
			t.Errorf("%d were dropped", got)
		}
	})
}

// A reader that pauses misses signals but no event, and then receives the current state.
func TestSlowReaderMissesSignalsAndNoEvent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const events = 5000
		s, hub := newStore()
		defer hub.Close()
		x := startSignals(t)
		p := start(t, SessionConfig{Peer: Peer{App: "demo", User: "u"}, Hub: hub, Backend: new(backend), Signals: x, Limits: Limits{WriteStall: time.Minute}})
		p.send(followWithSignals(9))
		for p.recv().GetFollowed() == nil { // signals may precede it
		}
		for range events {
			s.apply(theRoom, 200)
		}
		for k := range 40 {
			x.typing(Subject{App: "demo", Room: "r"}, fmt.Sprint("user-", k%10), k%20 < 10)
			time.Sleep(wire.AggregateEvery)
		}
		x.typing(Subject{App: "demo", Room: "r"}, "last", true)
		time.Sleep(2 * wire.AggregateEvery)
		// Until the listener has the counts, its updates are classed as occupancy.
		if d := x.Stats().Dropped; d[classTyping.drop(dropSlow)]+d[classOccupancy.drop(dropSlow)] == 0 {
			t.Error("no signals were dropped")
		}
		received, seq, last := 0, uint64(0), false
		for seq < events || !last {
			f := p.recv()
			for _, e := range f.GetEvents().GetEvents() {
				if seq++; e.Seq != seq {
					t.Fatalf("seq %d, want %d", e.Seq, seq)
				}
			}
			if is := f.GetSignals(); is != nil {
				received++
				last = len(is.Typing) == 1 && is.Typing[0] == "last"
			}
		}
		if received > 5 {
			t.Errorf("%d of 40 signals were kept for a reader that stopped", received)
		}
	})
}

// A watcher receives a user's presence, which ends with the user's session. Watches are limited.
func TestPresenceEndsWithTheSession(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, hub := newStore()
		defer hub.Close()
		x := startSignals(t)
		config := func(user string) SessionConfig {
			return SessionConfig{Peer: Peer{App: "demo", User: user}, Hub: hub, Backend: new(backend), Signals: x}
		}
		present := func(own wire.State, watch ...string) *wire.Frame {
			return &wire.Frame{Id: 5, Body: &wire.Frame_Presence{Presence: &wire.Presence{Own: own, Watch: watch}}}
		}
		alice, bob := start(t, config("alice")), start(t, config("bob"))
		alice.send(present(0, make([]string, wire.Watches+1)...))
		if e := alice.recv().GetError(); e.GetCode() != wire.CodeTooMany || e.GetLimit() != wire.Watches {
			t.Errorf("got %v", e)
		}
		alice.send(present(0, "bob"))
		expect := func(want wire.State) {
			t.Helper()
			if s := alice.recvSignals().States; len(s) != 1 || s[0].User != "bob" || s[0].State != want {
				t.Fatalf("got %v, want %v", s, want)
			}
		}
		expect(wire.State_STATE_OFFLINE)
		for _, is := range []wire.State{wire.State_STATE_AWAY, wire.State_STATE_ONLINE, wire.State_STATE_OFFLINE, wire.State_STATE_ONLINE} {
			bob.send(present(is))
			if bob.recv().GetAnswer() == nil {
				t.Error("no answer")
			}
			expect(is)
		}
		_ = bob.conn.Close()
		expect(wire.State_STATE_OFFLINE)
		_ = alice.conn.Close()
		time.Sleep(time.Second)
		if x.mu.Lock(); len(x.all) != 0 {
			t.Errorf("%d users are left", len(x.all))
		}
		x.mu.Unlock()
	})
}

// A Presence frame over the node's capacity gets a retryable error, and succeeds later.
func TestPresenceAtCapacity(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, hub := newStore()
		defer hub.Close()
		x := startSignals(t)
		x.users = newSignalBudget(8*userSignalBytes, userSignalBytes, 1)
		session := func(app, user string) *peer {
			return start(t, SessionConfig{Peer: Peer{App: app, User: user}, Hub: hub, Backend: new(backend), Signals: x})
		}
		present := func(p *peer, own wire.State, watch ...string) *wire.Frame {
			p.send(&wire.Frame{Id: 5, Body: &wire.Frame_Presence{Presence: &wire.Presence{Own: own, Watch: watch}}})
			for {
				if f := p.recv(); f.Id == 5 {
					return f
				}
			}
		}
		full := func(f *wire.Frame) {
			t.Helper()
			if e := f.GetError(); e.GetCode() != wire.CodeTooMany || !e.Retryable || e.Limit != 8 || e.RetryAfterMs != 1000 {
				t.Errorf("got %v", f)
			}
		}
		alice, bob := session("demo", "alice"), session("other", "bob")
		full(present(alice, 0, "a", "b", "c", "d", "e", "f", "bob"))
		if f := present(bob, wire.State_STATE_ONLINE); f.GetAnswer() == nil {
			t.Errorf("got %v", f)
		}
		if f := present(session("demo", "dan"), wire.State_STATE_ONLINE); f.GetAnswer() == nil { // it may use the reserve
			t.Errorf("got %v", f)
		}
		carol := session("third", "carol")
		full(present(carol, wire.State_STATE_ONLINE))
		full(present(alice, 0, "a", "b", "c", "d", "e", "f", "g"))
		if f := present(alice, 0, "a", "b"); f.GetAnswer() == nil {
			t.Errorf("got %v", f)
		}
		time.Sleep(time.Second)
		if f := present(carol, wire.State_STATE_ONLINE, "carol"); f.GetAnswer() == nil {
			t.Errorf("got %v", f)
		}
		if is := carol.recvSignals().States; len(is) != 1 || is[0].State != wire.State_STATE_ONLINE {
			t.Errorf("got %v", is)
		}
	})
}

// Aggregates are validated, and clients may not send them.
func TestAggregatesAreForNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, hub := newStore()
		defer hub.Close()
		x := startSignals(t)
		aggregate := func(shares ...*wire.Share) *wire.Frame {
			return &wire.Frame{Body: &wire.Frame_Aggregate{Aggregate: &wire.Aggregate{App: "demo", Room: "r", Shares: shares}}}
		}
		config := SessionConfig{Peer: Peer{Node: "iad"}, Hub: hub, Backend: new(backend), Signals: x}
		iad := start(t, config)
		iad.send(aggregate(&wire.Share{Node: "iad", Stamp: 1, Typing: []string{"a", "b", "c"}, Typers: 3, Sessions: 1}))
		iad.send(aggregate(&wire.Share{Node: "sin", Stamp: 1, Typing: make([]string, wire.TypingNames+1)}))
		iad.send(aggregate(&wire.Share{Stamp: 1}))
		config.Peer = Peer{App: "demo", User: "mallory"}
		mallory := start(t, config)
		mallory.send(followWithSignals(1))
		if s := mallory.recvSignals(); fmt.Sprint(s.Typing) != "[a b c]" || s.Sessions != 2 {
			t.Errorf("got %v", s)
		}
		// The other node learns of the new session, and does not get its own state back.
		if a := iad.recv().GetAggregate(); a.GetRoom() != "r" || len(a.GetShares()) != 1 || a.GetShares()[0].Node != "fra" || a.GetShares()[0].Sessions != 1 {
			t.Errorf("got %v", a)
		}
		mallory.send(aggregate())
		f := mallory.recv()
		for f.GetError() == nil {
			f = mallory.recv()
		}
		if f.GetError().Code != wire.CodeForbidden {
			t.Errorf("got %v", f)
		}
	})
}

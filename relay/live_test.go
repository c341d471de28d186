package relay

import (
	"context"
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

func live(text, actAs string) *wire.Frame {
	return &wire.Frame{Id: 78, Body: &wire.Frame_Signal{Signal: &wire.Signal{Room: "r", Live: text, ActAs: actAs}}}
}

// recvLive returns the next Signals frame that has ephemeral messages, and their text.
func (p *peer) recvLive() (is *wire.Signals, text string) {
	for is = p.recvSignals(); len(is.Live) == 0; {
		is = p.recvSignals()
	}
	for _, l := range is.Live {
		text += l.User + ": " + l.Content + ", "
	}
	return is, text
}

// Current subscribers receive an ephemeral message once, later ones do not, and no state remains.
// Invalid messages get an error.
func TestLiveReachesCurrentSubscribers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, hub := newStore()
		defer hub.Close()
		x := startSignals(t)
		config := func(user string) SessionConfig {
			return SessionConfig{Peer: Peer{App: "demo", User: user, ActAs: user == "bot"}, Hub: hub, Backend: new(backend), Signals: x}
		}
		alice, bot := start(t, config("alice")), start(t, config("bot"))
		alice.send(followWithSignals(9))
		alice.recvSignals()
		time.Sleep(time.Second)
		began := time.Now()
		bot.send(live("hi", ""))
		if is, text := alice.recvLive(); text != "bot: hi, " || is.Said != 1 || is.Follow != 9 || is.Live[0].TsMs != began.UnixMilli() || time.Since(began) != 0 {
			t.Errorf("got %v after %v", is, time.Since(began))
		}
		bot.send(live("there", "carol"))
		bot.send(live("you", ""))
		if is, text := alice.recvLive(); text != "carol: there, bot: you, " || is.Said != 3 || time.Since(began) != wire.AggregateEvery {
			t.Errorf("got %v after %v", is, time.Since(began))
		}
		late := start(t, config("late"))
		late.send(followWithSignals(4))
		if is := late.recvSignals(); len(is.Live) > 0 || is.Said != 0 {
			t.Errorf("got earlier messages: %v", is)
		}
		for _, c := range []struct {
			peer       *peer
			text, as   string
			code, what string
		}{
			{alice, "hi", "carol", wire.CodeForbidden, "for another"},
			{alice, strings.Repeat("x", wire.LineBytes+1), "", wire.CodeTooLarge, "too long"},
			{alice, "\xff", "", wire.CodeBadRequest, "no text"},
		} {
			c.peer.send(live(c.text, c.as))
			c.peer.send(signal("", true, "")) // is an error in any case
			expect := func(id uint64, code string) {
				f := c.peer.recv()
				for f.GetError() == nil {
					f = c.peer.recv()
				}
				if f.Id != id || f.GetError().Code != code {
					t.Fatalf("%s: got %v", c.what, f)
				}
			}
			expect(78, c.code)
			expect(77, wire.CodeBadRequest)
		}
		for _, p := range []*peer{alice, late} {
			p.send(&wire.Frame{Body: &wire.Frame_Unfollow{Unfollow: &wire.Unfollow{Follow: 9}}})
			p.send(&wire.Frame{Body: &wire.Frame_Unfollow{Unfollow: &wire.Unfollow{Follow: 4}}})
		}
		bot.send(live("no subscribers", ""))
		time.Sleep(time.Second)
		x.mu.Lock()
		defer x.mu.Unlock()
		if len(x.all) != 0 || x.liveBytes.held != 0 || x.rooms.held != 0 {
			t.Errorf("%d rooms and %d bytes are left, %d held", len(x.all), x.liveBytes.held, x.rooms.held)
		}
	})
}

// Ephemeral messages from nodes are validated, forwarded and counted. A stalled client misses some
// and learns how many.
func TestLiveBetweenNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, hub := newStore()
		defer hub.Close()
		x := startSignals(t)
		iad := start(t, SessionConfig{Peer: Peer{Node: "iad"}, Hub: hub, Backend: new(backend), Signals: x, Limits: Limits{WriteStall: time.Minute}})
		talk := func(node string, after, upto uint64, lines ...*wire.Line) {
			iad.send(&wire.Frame{Body: &wire.Frame_Aggregate{Aggregate: &wire.Aggregate{App: "demo", Room: "r", Talks: []*wire.Talk{
				{Node: node, BeganMs: 5, After: after, Upto: upto, Lines: lines},
			}}}})
			synctest.Wait()
		}
		bob := &wire.Line{User: "bob", Content: strings.Repeat("x", 500), TsMs: 1}
		talk("iad", 0, 0) // registers iad as a child
		alice := start(t, SessionConfig{Peer: Peer{App: "demo", User: "alice"}, Hub: hub, Backend: new(backend), Signals: x, Limits: Limits{WriteStall: time.Minute}})
		alice.send(followWithSignals(1))
		alice.recvSignals()
		talk("", 0, 1, bob)
		talk("iad", 0, 1, bob, bob)
		talk("iad", 0, 1, &wire.Line{User: "bob"})
		talk("iad", 0, 1, &wire.Line{User: "bob", Content: strings.Repeat("x", wire.LineBytes+1)})
		talk("iad", 0, 1, &wire.Line{User: "bob", Content: "\xff"})
		talk("iad", 0, 100, slices.Repeat([]*wire.Line{bob}, maxBatchBytes/500)...)
		talk("iad", 0, 100, slices.Repeat([]*wire.Line{{User: "bob", Content: "x"}}, maxBatchMessages+1)...)
		talk("sin", 3, 9, bob)
		if is, _ := alice.recvLive(); is.Said != 6 || len(is.Live) != 1 {
			t.Errorf("got %v", is)
		}
		time.Sleep(time.Second)
		// alice reads nothing for 40 flushes. In the first round, the two batches are flushed
		// separately.
		for k := range uint64(40) {
			talk("sin", 9+100*k, 109+100*k, slices.Repeat([]*wire.Line{bob}, 9)...)
			talk("lhr", 100*k, 100+100*k, slices.Repeat([]*wire.Line{bob}, 9)...)
			time.Sleep(wire.AggregateEvery + time.Millisecond)
		}
		if is := x.Stats().Dropped; is[classLive.drop(dropSlow)] < 30 || is[classLive.drop(dropLive)] != 39*(18-8<<10/uint64(len("bob")+500+liveOverhead)) {
			t.Errorf("%+v", is)
		}
		received := 0
		for counted := uint64(0); counted < 8006; received++ {
			is := alice.recvSignals()
			if counted = is.Said; len(wire.EncodeSignals(is)) > maxBatchBytes+100 {
				t.Errorf("Signals of %d bytes", len(wire.EncodeSignals(is)))
			}
		}
		if received > 6 {
			t.Errorf("%d were kept for a client that reads nothing", received)
		}
	})
}

// A batch is flushed and released even if the nodes' message counts overflow to a sum of zero.
func TestCountsWrap(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		x := startSignals(t)
		x.mu.Lock()
		defer x.mu.Unlock()
		about := Subject{App: "demo", Room: "r"}
		g := x.getOrCreate(about, classLive, true)
		bob := []*wire.Line{{User: "bob", Content: "hi"}}
		x.receiveLive(g, "sin", false, &wire.Talk{Node: "iad", BeganMs: 5, Upto: 1, Lines: bob})
		x.receiveLive(g, "sin", false, &wire.Talk{Node: "sin", BeganMs: 5, Upto: math.MaxUint64})
		for range 3 {
			x.flush(g, time.Now())
			if x.liveBytes.held != 0 || len(g.state.batch.messages) != 0 {
				t.Fatalf("%d bytes and %d lines are left", x.liveBytes.held, len(g.state.batch.messages))
			}
		}
	})
}

// Without local subscribers, ephemeral messages and their count still go to the parent. The node
// then deregisters from the parent.
func TestLiveGoesToTheParent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var sent []*wire.Aggregate
		x := NewSignals(SignalsConfig{Self: "fra", Parent: func(Subject) string { return "iad" }, Send: func(_ string, f *wire.Frame, _ int) bool {
			sent = append(sent, f.GetAggregate())
			return true
		}})
		about := Subject{App: "demo", Room: "r"}
		for range 100 {
			x.live(about, &wire.Line{User: "bob", Content: "goal!"})
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		x.Run(ctx)
		if len(sent) != 2 || len(sent[0].Talks) != 1 || len(sent[0].Talks[0].Lines) != maxBatchMessages || sent[0].Talks[0].Upto != 100 || !sent[1].Over {
			t.Errorf("sent %v", sent)
		}
		if len(x.all) != 0 {
			t.Error("the room is left")
		}
	})
}

// The buffered ephemeral messages of all rooms stay within maxLiveBytes.
func TestLiveIsBoundedForTheNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		x := NewSignals(SignalsConfig{Self: "fra", Parent: func(Subject) string { return "" }})
		text := strings.Repeat("x", wire.LineBytes)
		const rooms = maxLiveBytes/maxBatchBytes + 1000
		for k := range rooms {
			for range 20 {
				x.live(Subject{App: fmt.Sprint(k), Room: "r"}, &wire.Line{User: "u", Content: text})
			}
		}
		if limit := maxLiveBytes; x.liveBytes.held > limit || x.liveBytes.held < limit-maxBatchBytes {
			t.Errorf("%d bytes wait", x.liveBytes.held)
		}
		x.flushDue(time.Now())
		if x.liveBytes.held != 0 || len(x.liveBytes.by) != 0 {
			t.Errorf("%d bytes are left, of %d apps", x.liveBytes.held, len(x.liveBytes.by))
		}
	})
}

// One app cannot use the node's whole budget for ephemeral messages.
func TestAppsShareLiveBytes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		x := NewSignals(SignalsConfig{Self: "fra", Parent: func(Subject) string { return "" }})
		text := strings.Repeat("x", wire.LineBytes)
		say := func(app string, rooms int) (waits int) {
			for k := range rooms {
				for range 20 {
					x.live(Subject{App: app, Room: fmt.Sprint(k)}, &wire.Line{User: "u", Content: text})
				}
			}
			return x.liveBytes.by[app]
		}
		line := liveMessage{Line: &wire.Line{User: "u", Content: text}}.size()
		const rooms = maxLiveBytes/maxBatchBytes + 1000
		if got, share := say("greedy", rooms), maxLiveBytes-maxLiveBytes/4; got > share || got < share-line {
			t.Errorf("%d bytes of one app wait", got)
		}
		if got := say("other", 500); got != 500*(maxBatchBytes/line)*line {
			t.Errorf("%d bytes of another app wait", got)
		}
	})
}

// One app cannot take all signal subjects. A subscription that gets none is flagged NoSignals.
func TestAppsShareSignalSubjects(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, hub := newStore()
		defer hub.Close()
		x := startSignals(t)
		x.rooms = newSignalBudget(8, 1, 0)
		session := func(app string) *peer {
			return start(t, SessionConfig{Peer: Peer{App: app, User: "u"}, Hub: hub, Backend: new(backend), Signals: x})
		}
		followed := func(p *peer, id uint64) bool {
			f := followWithSignals(id)
			f.GetFollow().Room = fmt.Sprint("room-", id)
			p.send(f)
			for {
				if is := p.recv().GetFollowed(); is != nil {
					return !is.NoSignals
				}
			}
		}
		places := func(p *peer, from, n uint64) (got int) {
			for id := from; id < from+n; id++ {
				if followed(p, id) {
					got++
				}
			}
			return got
		}
		greedy, other := session("greedy"), session("other")
		if got := places(greedy, 1, 20); got != 6 {
			t.Errorf("one app has %d of 8 subjects", got)
		}
		if got := places(other, 1, 20); got != 2 {
			t.Errorf("another has %d", got)
		}
		if got := x.Stats().Dropped[classOccupancy.drop(dropFull)]; got != 14+18 {
			t.Errorf("%d were dropped", got)
		}
		// Released subjects become available to other apps.
		for id := range uint64(6) {
			greedy.send(&wire.Frame{Body: &wire.Frame_Unfollow{Unfollow: &wire.Unfollow{Follow: id + 1}}})
		}
		time.Sleep(time.Second)
		if got := places(other, 50, 20); got != 4 {
			t.Errorf("then it has %d more", got)
		}
	})
}

// Read receipts neither displace text messages nor count as them, on any node.
func TestReceiptsYieldToTexts(t *testing.T) {
	now, here, there := time.Now(), liveBatch{self: "fra", tieBreaker: newTieBreaker()}, liveBatch{self: "iad", tieBreaker: newTieBreaker()}
	here.addLocal(&wire.Line{User: "alice", Content: "hello"}, now, 1, maxBatchBytes)
	for i := range 10 * maxBatchMessages {
		here.addLocal(&wire.Line{User: fmt.Sprint(i), ReadSeq: 1}, now, 1, maxBatchBytes)
	}
	for _, is := range here.forPeer("iad", false) {
		there.merge("fra", false, is, now, maxBatchBytes)
	}
	for _, x := range []*liveBatch{&here, &there} {
		if lines := x.live(); len(lines) != maxBatchMessages || !slices.ContainsFunc(lines, func(l *wire.Line) bool { return l.Content == "hello" }) || x.total != 1 {
			t.Errorf("%s has %d lines, and counts %d", x.self, len(lines), x.total)
		}
		if err := x.check(); err != nil {
			t.Errorf("%s: %v", x.self, err)
		}
	}
}

// noReceiptsBackend is a backend whose rooms do not share read receipts.
type noReceiptsBackend struct{ backend }

func (*noReceiptsBackend) Admit(context.Context, Peer, room.ID) (Entry, error) { return Entry{}, nil }

// A room without read receipts still delivers ephemeral text.
func TestNoReceipts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, hub := newStore()
		defer hub.Close()
		x := startSignals(t)
		alice := start(t, SessionConfig{Peer: Peer{App: "demo", User: "alice"}, Hub: hub, Backend: new(noReceiptsBackend), Signals: x})
		alice.send(followWithSignals(9))
		alice.recvSignals()
		reads := live("", "")
		reads.GetSignal().ReadSeq = 1
		alice.send(reads)
		time.Sleep(time.Second)
		both := live("I have read it", "")
		both.GetSignal().ReadSeq = 1
		alice.send(both)
		if is, text := alice.recvLive(); text != "alice: I have read it, " || is.Live[0].ReadSeq != 0 {
			t.Errorf("got %v", is)
		}
	})
}

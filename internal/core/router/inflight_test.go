package router

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/internal/core/peer"
	"github.com/starling-im/starling/wire"
)

// proposalLog sends commands to group 1 and records their outcomes.
type proposalLog struct {
	inFlight
	outcomes []string
}

func (l *proposalLog) send(name string, link *peer.Link, err error) *proposal {
	return l.sendAt(l.generation.Load(), name, link, err)
}

func (l *proposalLog) sendAt(generation uint64, name string, link *peer.Link, err error) *proposal {
	x := &proposal{group: 1, generation: generation, done: func(_ *wire.Ack, err error) { l.outcomes = append(l.outcomes, name+" "+wire.Code(err)) }}
	l.start(x, link, err)
	return x
}

func (l *proposalLog) fail(x *proposal, code string) { l.finish(x, nil, wire.Errorf(code, "no")) }

func (l *proposalLog) expect(t *testing.T, want ...string) {
	t.Helper()
	if !slices.Equal(l.outcomes, want) {
		t.Errorf("outcomes %q, want %q", l.outcomes, want)
	}
	l.outcomes = nil
}

// When the link to the leader changes, unanswered proposals end with an unknown
// outcome, the next one is refused and late answers are dropped.
func TestFlightsNeverOvertake(t *testing.T) {
	var l proposalLog
	before, after := &peer.Link{}, &peer.Link{}
	a := l.send("a", before, nil)
	l.send("b", after, nil)
	l.expect(t, "a unavailable", "b not_leader")
	l.finish(a, nil, nil) // too late
	l.finish(l.send("a again", after, nil), nil, nil)
	l.finish(l.send("c", before, nil), nil, nil) // the link may change while nothing is in flight
	l.expect(t, "a again ", "c ")
}

// Proposals to a silent leader end after two checks have found another leader,
// even if nothing else is sent.
func TestFlightsToSilentLeader(t *testing.T) {
	var l proposalLog
	before, after := &peer.Link{}, &peer.Link{}
	a := l.send("a", before, nil)
	for _, x := range []struct {
		link     *peer.Link
		err      error
		outcomes []string
	}{
		{before, nil, nil}, {nil, wire.Errorf(wire.CodeNotLeader, "nobody leads"), nil},
		{after, nil, nil}, {before, nil, nil}, {after, nil, nil}, {after, nil, []string{"a unavailable"}},
	} {
		if remote, silent := l.check(time.Now(), func(uint32) (*peer.Link, error) { return x.link, x.err }); !remote || len(silent) > 0 {
			t.Error("want a remote proposal and no silent group; silent:", silent)
		}
		l.expect(t, x.outcomes...)
	}
	l.finish(a, nil, nil) // too late
	l.finish(l.send("a again", after, nil), nil, nil)
	toBefore := func(uint32) (*peer.Link, error) { return before, nil }
	if remote, _ := l.check(time.Now(), toBefore); remote {
		t.Error("a proposal is still in flight")
	}
	l.send("b", before, nil)
	for later, want := range map[time.Duration]int{seekAfter / 2: 0, seekAfter + 1: 1} {
		if _, silent := l.check(time.Now().Add(later), toBefore); len(silent) != want {
			t.Errorf("silent after %v: %v", later, silent)
		}
	}
	l.expect(t, "a again ")
}

// After a failure, no proposal starts until the whole attempt has been answered.
func TestFlightsBehindFailure(t *testing.T) {
	var l proposalLog
	a, b := l.send("a", nil, nil), l.send("b", nil, nil)
	l.fail(a, wire.CodeNotLeader)
	l.send("c", nil, nil)
	l.expect(t, "a not_leader", "c out_of_order")
	l.fail(b, wire.CodeOutOfOrder)
	again := l.send("a again", nil, nil)
	if again.attempt != b.attempt+1 {
		t.Errorf("attempt %d after %d", again.attempt, b.attempt)
	}
	l.finish(again, nil, nil)
	l.expect(t, "b out_of_order", "a again ")
	// A refusal by the room does not fail later proposals.
	d, e := l.send("d", nil, nil), l.send("e", nil, nil)
	l.fail(d, wire.CodeNotMember)
	l.finish(e, nil, nil)
	l.expect(t, "d not_member", "e ")
}

// A command released before its sender learned of a failure fails too, even if
// it arrives after the attempt has ended.
func TestFlightsLetThroughEarlier(t *testing.T) {
	for outcomes, fail := range map[string]func(*proposalLog){
		"a overloaded":  func(l *proposalLog) { l.send("a", nil, wire.Errorf(wire.CodeOverloaded, "full")) },
		"a unavailable": func(l *proposalLog) { l.fail(l.send("a", &peer.Link{}, nil), wire.CodeUnavailable) },
	} {
		var l proposalLog
		early := l.generation.Load()
		fail(&l)
		l.sendAt(early, "behind", nil, nil)
		l.finish(l.send("a again", nil, nil), nil, nil)
		l.expect(t, outcomes, "behind out_of_order", "a again ")
	}
}

// A command sent during a failure callback is refused.
func TestFlightsWhileTelling(t *testing.T) {
	var l proposalLog
	x := &proposal{group: 1, done: func(*wire.Ack, error) { l.send("meanwhile", nil, nil) }}
	l.start(x, nil, nil)
	l.fail(x, wire.CodeNotLeader)
	l.finish(l.send("after", nil, nil), nil, nil)
	l.expect(t, "meanwhile out_of_order", "after ")
}

// A command that waited for a room lookup during a failure must not go to any
// group, because it would overtake the failed one.
func TestFlightsWhatWaitedMeanwhile(t *testing.T) {
	var l proposalLog
	waits := func(generation uint64) string { return wire.Code(l.failedSince(generation)) }
	early := l.generation.Load()
	if code := waits(early); code != "" {
		t.Errorf("refused as %q though nothing has failed", code)
	}
	var meanwhile string
	x := &proposal{group: 1, done: func(*wire.Ack, error) { meanwhile = waits(l.generation.Load()) }}
	l.start(x, nil, nil)
	l.fail(x, wire.CodeNotLeader)
	for when, code := range map[string]string{"sent before the failure": waits(early), "sent during the notification": meanwhile} {
		if code != wire.CodeOutOfOrder {
			t.Errorf("a command %s got code %q, want out_of_order", when, code)
		}
	}
	if code := waits(l.generation.Load()); code != "" {
		t.Errorf("refused as %q though its sender knew of the failure", code)
	}
}

// The local replica refuses later commands only until the callback of a failed one returns.
func TestFailureWaitsForStartedProposals(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var l proposalLog
		a := l.send("a", nil, nil)
		l.submitted(a)
		b := l.send("b", nil, nil)
		go l.fail(a, wire.CodeNotLeader)
		synctest.Wait()
		l.expect(t)
		l.submitted(b)
		synctest.Wait()
		l.expect(t, "a not_leader")
	})
}

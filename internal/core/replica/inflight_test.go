package replica

import (
	"fmt"
	"testing"

	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

var shop = room.ID{App: "demo", Room: "shop"}

// peek returns what precedes a message of ann to the shop.
func peek(f *inFlight, placement uint64) ahead {
	l, before := f.add(&room.Command{ID: shop, Kind: room.Message, User: "ann", ClientMsgID: "1", Placement: placement})
	f.remove(l)
	return before
}

func TestUncommittedCommandsAheadOfMessage(t *testing.T) {
	elsewhere := room.ID{App: "demo", Room: "other"}
	refuses := ahead{mayRefuse: true}
	for name, c := range map[string]struct {
		earlier   room.Command
		placement uint64
		want      ahead
	}{
		"another's message":   {room.Command{ID: shop, Kind: room.Message, User: "bo", ClientMsgID: "1"}, 0, ahead{}},
		"an own message":      {room.Command{ID: shop, Kind: room.Message, User: "ann"}, 0, ahead{sameSender: true}},
		"the same ID":         {room.Command{ID: shop, Kind: room.React, User: "ann", ClientMsgID: "1"}, 0, refuses},
		"a backlog record":    {room.Command{ID: shop, Kind: room.Deliver}, 0, ahead{}},
		"a ban":               {room.Command{ID: shop, Kind: room.Ban}, 0, refuses},
		"a ban elsewhere":     {room.Command{ID: elsewhere, Kind: room.Ban}, 0, ahead{}},
		"a move":              {room.Command{ID: shop, Kind: room.Depart}, 0, refuses},
		"a removal":           {room.Command{ID: room.ID{App: "demo"}, Kind: room.Remove}, 0, refuses},
		"a claim":             {room.Command{ID: elsewhere, Kind: room.Claim}, 3, refuses},
		"a claim, once found": {room.Command{ID: elsewhere, Kind: room.Claim}, room.Exists, ahead{}},
	} {
		f := new(Replicas).inFlightOf(1)
		earlier, _ := f.add(&c.earlier)
		if got := peek(f, c.placement); got != c.want {
			t.Errorf("behind %s: got %+v, want %+v", name, got, c.want)
		}
		if f.remove(earlier); peek(f, c.placement) != (ahead{}) || len(f.rooms) > 0 {
			t.Errorf("%s still counts after its end", name)
		}
	}
}

func TestBusyRoomGetsNoEarlyCopy(t *testing.T) {
	f := new(Replicas).inFlightOf(1)
	for i := range maxRoomInFlight {
		if peek(f, 0).mayRefuse {
			t.Fatalf("%d messages hold up a copy", i)
		}
		f.add(&room.Command{ID: shop, Kind: room.Message, User: "bo", ClientMsgID: fmt.Sprint(i)})
	}
	if !peek(f, 0).mayRefuse {
		t.Error("the limit does not apply")
	}
}

// A ban that has timed out may still commit, until a command from after the timeout has been applied.
func TestUnknownOutcomeHoldsUpEarlyCopies(t *testing.T) {
	f := new(Replicas).inFlightOf(1)
	expect := func(when string, heldUp bool) {
		t.Helper()
		if got := peek(f, 0).mayRefuse; got != heldUp {
			t.Errorf("%s: held up is %v", when, got)
		}
	}
	f.unlisted.Add(1)
	expect("behind an unlisted command", true)
	f.unlisted.Add(-1)
	f.noteOutcome(0, wire.Errorf(wire.CodeNotLeader, "no effect"))
	expect("after a definite failure", false)
	f.noteOutcome(0, wire.Errorf(wire.CodeUnavailable, "timed out"))
	expect("after a timeout", true)
	f.noteOutcome(0, nil)
	expect("after the success of an earlier command", true)
	f.noteOutcome(f.failures.Load(), nil)
	expect("after the success of a later command", false)
}

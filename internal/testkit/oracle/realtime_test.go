package oracle

import (
	"fmt"
	"math"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"
)

// TestRealTimeAgreesWithPorcupine compares the rule with a general checker of
// linearizability, on small histories that are sound or nearly so. Where the
// rule cannot decide, any opinion will do.
func TestRealTimeAgreesWithPorcupine(t *testing.T) {
	sound, refused, undecided := 0, 0, 0
	for seed := range uint64(6000) {
		h := chance(rand.New(rand.NewPCG(seed, 0)))
		found := Check(h, RealTime)
		proved(t, found)
		switch porcupine.CheckOperationsTimeout(model.ToModel(), operations(h), 10*time.Second) {
		case porcupine.Unknown:
			t.Fatalf("seed %d: porcupine takes too long", seed)
		case porcupine.Ok:
			if sound++; len(found) > 0 && !found[0].Undecided {
				t.Errorf("seed %d: porcupine finds nothing wrong, but the rule\n%s", seed, Report(found))
			}
		case porcupine.Illegal:
			if refused++; len(found) == 0 {
				t.Errorf("seed %d: porcupine refuses %+v", seed, h)
			}
		}
		if len(found) > 0 && found[0].Undecided {
			undecided++
		}
	}
	t.Logf("%d sound, %d refused; %d undecided", sound, refused, undecided)
	if sound < 1000 || refused < 1000 || undecided > 1000 || undecided == 0 {
		t.Error("the test proves little")
	}
}

// chance makes a history of a room: operations of several users that take
// effect one after the other, some of which then are said to have taken place a
// little earlier or later. Some sends have no answer, and of these some are
// tried again and some never arrive.
func chance(r *rand.Rand) *History {
	h := new(History)
	head := uint64(0)
	for i := range 3 + r.IntN(8) {
		at := int64(100 + 10*i)
		call, ret := at-int64(r.IntN(25)), at+int64(r.IntN(25))
		if r.IntN(4) == 0 {
			shift := int64(r.IntN(120) - 60)
			call, ret = call+shift, ret+shift
		}
		if r.IntN(3) == 0 {
			h.Add(Read{Observer: fmt.Sprint("reader-", r.IntN(2)), Room: "x", Head: head, Call: call, Return: ret, Linearizable: true})
			continue
		}
		s := Send{Room: "x", User: fmt.Sprint("user-", r.IntN(3)), ID: fmt.Sprint(i), Call: call, Outcome: Unknown}
		if r.IntN(10) == 0 {
			h.Add(s) // and it never arrives
			continue
		}
		head++
		seen := Seen{Observer: "export", Room: "x", User: s.User, Seq: head, ID: s.ID}
		switch r.IntN(8) {
		case 0: // no answer, but somebody saw it
			seen.At = at + int64(r.IntN(40))
		case 1: // no answer, and nobody says when it was there
		case 2: // nor whether
			if r.IntN(4) == 0 {
				h.Add(s)
				continue
			}
		case 3: // one of two tries has one
			h.Add(s)
			s.Call = call + int64(r.IntN(40)-20)
			fallthrough
		default:
			s.Outcome, s.Seq, s.Return = Acked, head, max(ret, s.Call)
		}
		h.Add(s, seen)
	}
	return h
}

// model is a log of which only the length is looked at.
var model = porcupine.NondeterministicModel{
	Init: func() []any { return []any{uint64(0)} },
	Step: func(state, input, output any) []any {
		head, n := state.(uint64), output.(uint64)
		switch {
		case input == "read" && n == head:
			return []any{head}
		case input == "append" && n == head+1:
			return []any{head + 1}
		case input == "perhaps":
			return []any{head, head + 1}
		}
		return nil
	},
}

// operations tells porcupine of a history: an append for each id, whatever was
// done for it.
func operations(h *History) (ops []porcupine.Operation) {
	const never = math.MaxInt64
	of := map[string]int{}
	for _, s := range h.Sends {
		i, again := of[s.ID]
		if !again {
			i, of[s.ID] = len(ops), len(ops)
			ops = append(ops, porcupine.Operation{ClientId: len(ops), Input: "perhaps", Output: uint64(0), Call: s.Call, Return: never})
		}
		ops[i].Call = min(ops[i].Call, s.Call)
		if s.Outcome == Acked {
			ops[i].Input, ops[i].Output, ops[i].Return = "append", s.Seq, s.Return
		}
	}
	for e := range h.Seen() {
		op := &ops[of[e.ID]]
		op.Input, op.Output = "append", e.Seq
		if e.At > 0 {
			op.Return = min(op.Return, e.At)
		}
	}
	for _, r := range h.Reads {
		ops = append(ops, porcupine.Operation{ClientId: len(ops), Input: "read", Output: r.Head, Call: r.Call, Return: r.Return})
	}
	return ops
}

package oracle

import (
	"cmp"
	"fmt"
	"math"
	"slices"
)

// An append that succeeds returns its seq, and a read the length of the log.
// So the order in which they take effect, if there is one, is known: append 1,
// reads of head 1, append 2 … What is left to find out is whether each can
// have taken effect between its call and its return, in that order. It can if
// and only if none returns before one that precedes it is called.

// step is an operation in that order. An append may be of several sends, all of
// one id: it is called with the first, and over when any is acked or somebody
// sees its event.
type step struct {
	place     uint64 // 2·seq of an append, 2·head + 1 of a read
	call, ret int64
	began     int // the send or read of the call
	ended     int // the send or read of the return; -1 = the event
}

func (j *judge) realTime(t *trial) {
	steps, lost := t.steps()
	var latest step // by call, of the steps before
	latest.call = math.MinInt64
	for i := 0; i < len(steps); {
		k := i // reads of one head precede each other in no order
		for ; k < len(steps) && steps[k].place == steps[i].place; k++ {
			switch s := steps[k]; {
			case s.ret < s.call:
				j.against(t.proof(s), "room %s: %s was seen %s before it was sent", t.name, t.what(s), short(s.call-s.ret))
			case s.ret < latest.call:
				j.against(append(t.proof(s), t.proof(latest)...), "room %s: %s was over before %s began, %s later", t.name, t.what(s), t.what(latest), short(latest.call-s.ret))
			}
		}
		for ; i < k; i++ {
			if steps[i].call > latest.call {
				latest = steps[i]
			}
		}
	}
	if lost != nil && len(steps) > 0 {
		j.hole(t, steps, lost)
	}
}

// hole finds the first seq below the last known one that nobody saw: a send
// whose end is unknown may be there, and then nothing is known about its order.
func (j *judge) hole(t *trial, steps []step, lost *Send) {
	last := steps[len(steps)-1]
	for seq := uint64(1); seq <= last.place/2; seq++ {
		_, known := slices.BinarySearchFunc(steps, 2*seq, func(s step, place uint64) int { return cmp.Compare(s.place, place) })
		if !known && t.event(seq) == nil {
			j.say(Finding{
				Undecided: true, Text: fmt.Sprintf("room %s: nobody saw seq %d, which may be %s, whose end is unknown", t.name, seq, lost.ID),
				Proof: append(t.proof(last), *lost),
			})
			return
		}
	}
}

// steps returns a room's appends whose seq is known and its linearizable reads
// in their order, and one of the sends that may have taken effect unseen.
func (t *trial) steps() (steps []step, lost *Send) {
	for i, s := range t.sends {
		x := step{2 * t.seqs[i], s.Call, math.MaxInt64, i, i}
		switch {
		case s.Outcome == Acked:
			x.place = 2 * s.Seq
			if s.Return > 0 {
				x.ret = s.Return
			}
		case s.Outcome == Rejected:
			continue
		case x.place == 0:
			lost = s
			continue
		}
		if e := t.event(x.place / 2); e != nil && e.id == s.ID && e.at > 0 && e.at < x.ret {
			x.ret, x.ended = e.at, -1
		}
		steps = append(steps, x)
	}
	byPlace := func(a, b step) int { return cmp.Compare(a.place, b.place) }
	slices.SortStableFunc(steps, byPlace)
	kept := steps[:0]
	for _, x := range steps {
		n := len(kept) - 1
		if n < 0 || kept[n].place != x.place {
			kept = append(kept, x)
			continue
		}
		if x.call < kept[n].call {
			kept[n].call, kept[n].began = x.call, x.began
		}
		if x.ret < kept[n].ret {
			kept[n].ret, kept[n].ended = x.ret, x.ended
		}
	}
	steps = kept
	for i, read := range t.reads {
		if read.Linearizable {
			steps = append(steps, step{2*read.Head + 1, read.Call, read.Return, i, i})
		}
	}
	slices.SortStableFunc(steps, byPlace)
	return steps, lost
}

func (t *trial) what(s step) string {
	if s.place%2 == 1 {
		return fmt.Sprintf("a read of %s (head %d)", t.reads[s.began].Observer, s.place/2)
	}
	return fmt.Sprintf("%s (seq %d)", t.sends[s.began].ID, s.place/2)
}

// proof returns the records that say when a step was called, when it was over
// and where it has its place.
func (t *trial) proof(s step) []Record {
	if s.place%2 == 1 {
		return []Record{*t.reads[s.began]}
	}
	proof := []Record{*t.sends[s.began]}
	if s.ended >= 0 && s.ended != s.began {
		proof = append(proof, *t.sends[s.ended])
	}
	if e := t.event(s.place / 2); s.ended < 0 {
		return append(proof, t.room.first(s.place/2, e))
	}
	if t.sends[s.ended].Outcome != Acked {
		return append(proof, t.claim(s.ended))
	}
	return proof
}

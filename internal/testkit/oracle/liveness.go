package oracle

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"
)

func (j *judge) isolation(t *trial) {
	for _, v := range t.views {
		if mays := t.mays[v.Observer]; len(v.runs) > 0 && !allowed(mays, t.roomKey) {
			e := v.event(v.runs[0], 0)
			j.against(append(mays[:len(mays):len(mays)], e), "room %s: %s may not read it, and saw seq %d", t.name, v.Observer, e.Seq)
		}
		j.outside(t, v)
	}
	for _, read := range t.reads {
		if mays := t.mays[read.Observer]; !allowed(mays, t.roomKey) && len(t.view(read.Observer).runs) == 0 {
			j.against(append(mays[:len(mays):len(mays)], *read), "room %s: %s may not read it, and learned of its head, %d", t.name, read.Observer, read.Head)
		}
	}
}

// allowed reports whether an observer with such records may read a room.
func allowed(mays []Record, room roomKey) bool {
	for _, m := range mays {
		if m.(May).covers(room) {
			return true
		}
	}
	return len(mays) == 0
}

func (j *judge) liveness(t *trial) {
	acked := slices.DeleteFunc(slices.Clone(t.sends), func(s *Send) bool { return s.Outcome != Acked })
	slices.SortStableFunc(acked, func(a, b *Send) int { return cmp.Compare(a.Seq, b.Seq) })
	for _, v := range t.views {
		if v.Since == 0 {
			continue
		}
		for _, is := range t.stays(v.Observer) {
			if j.reaches(t, v, acked, is) {
				break
			}
		}
	}
	for i, s := range t.sends {
		if s.Call > 0 {
			j.ends(t, i, s)
		}
	}
}

// never is when something ends that has no end.
const never = math.MaxInt64

// span is something that must end by itself while all is whole, unless who
// waits for it gives up (0 = does not).
type span struct{ began, ended, gaveUp int64 }

// late returns the time at whose end a span should have had its own, and how
// much of the span was after the beginning of that time. The bound of a time is
// what allowed returns, and least the smallest of all.
func (s span) late(wholes []Whole, least time.Duration, allowed func(Whole) time.Duration) (w Whole, took int64, late bool) {
	if s.ended-s.began <= int64(least) || s.gaveUp > 0 && s.gaveUp-s.began <= int64(least) {
		return w, 0, false
	}
	for _, w := range wholes {
		from, until, bound := max(s.began, w.From), w.Until, int64(allowed(w))
		if s.gaveUp > 0 {
			until = min(until, s.gaveUp)
		}
		if bound > 0 && until-from > bound && s.ended-from > bound {
			if s.ended == never {
				return w, until - from, true
			}
			return w, s.ended - from, true
		}
	}
	return w, 0, false
}

// ends finds a send that should have ended, or have done so earlier.
func (j *judge) ends(t *trial, i int, s *Send) {
	if s.Outcome == Accepted && t.seqs[i] > 0 {
		return // whenever that was
	}
	x, end := span{began: s.Call, ended: never}, t.end(i)
	if end != nil {
		x.ended = end.Return
	}
	if s.Outcome == Unknown {
		x.gaveUp = s.Return
	}
	w, took, late := x.late(t.wholes, t.ends, func(w Whole) time.Duration { return w.Ends })
	if !late {
		return
	}
	proof, text := []Record{w, *s}, "has no end after "+short(took)
	if s.Outcome == Accepted {
		text = "was accepted, and nobody has seen it after " + short(took)
	}
	if end != nil {
		text = "took " + short(took) + " to end"
		if end != s {
			proof = append(proof, *end)
		}
	}
	j.against(proof, "room %s: %s %s, where %v are allowed while all is whole", t.name, s.message(), text, w.Ends)
}

// ended reports whether a send has an end for its sender.
func (s *Send) ended() bool { return s.Outcome == Acked || s.Outcome == Rejected }

// end returns the send that was acked or rejected first of all with a send's id.
func (t *trial) end(i int) (end *Send) {
	s := t.sends[i]
	if s.ended() {
		return s
	}
	for _, o := range t.of(s.ID) {
		if o.ended() && same(o.User, s.User) && (end == nil || o.Return < end.Return) {
			end = o
		}
	}
	return end
}

// reaches finds the first acked event that a follower should have seen, or have
// seen earlier, while in the room.
func (j *judge) reaches(t *trial, v *view, acked []*Send, is stay) (found bool) {
	index := v.index()
	next, _ := slices.BinarySearchFunc(acked, v.After+1, func(s *Send, seq uint64) int { return cmp.Compare(s.Seq, seq) })
	for _, s := range acked[next:] {
		if s.Seq > is.last {
			return false
		}
		x := span{max(s.Return, v.Since, is.from), never, v.Until}
		if is.until > 0 && (x.gaveUp == 0 || is.until < x.gaveUp) {
			x.gaveUp = is.until
		}
		r, i, seen := find(index, s.Seq)
		if seen {
			x.ended = v.at[r.place+i]
		}
		w, took, late := x.late(t.wholes, t.reaches, func(w Whole) time.Duration { return w.Reaches })
		if !late {
			continue
		}
		proof, text := append([]Record{w, v.Follow, *s}, is.proof...), fmt.Sprintf("has not seen %s (seq %d) after %s", s.ID, s.Seq, short(took))
		if seen {
			proof = append(proof, v.event(r, i))
			text = fmt.Sprintf("took %s to see %s (seq %d)", short(took), s.ID, s.Seq)
		}
		j.against(proof, "room %s: %s %s, where %v are allowed while all is whole", t.name, v.Observer, text, w.Reaches)
		return true
	}
	return false
}

func (j *judge) bounds(h *History) {
	type quantity struct {
		who, what string
		idle      bool
	}
	worst, first := map[quantity]Measure{}, map[quantity]Measure{}
	var order []quantity
	for _, m := range h.Measures {
		k := quantity{m.Who, m.What, m.Idle}
		w, ok := worst[k]
		if !ok {
			order = append(order, k)
		}
		if !ok || m.At < first[k].At {
			first[k] = m
		}
		if !ok || m.Value-m.Limit > w.Value-w.Limit {
			worst[k] = m
		}
	}
	for _, k := range order {
		m, base := worst[k], first[k]
		switch {
		case !k.idle && m.Value > m.Limit:
			j.against([]Record{m}, "%s of %s: %s, more than %s", k.what, k.who, number(m.Value), number(m.Limit))
		case k.idle && m.Value > base.Value+m.Limit:
			j.against([]Record{base, m}, "%s of %s: %s when idle again, more than %s above the first, %s", k.what, k.who, number(m.Value), number(m.Limit), number(base.Value))
		}
	}
}

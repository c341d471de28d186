package oracle

import (
	"cmp"
	"slices"
)

func (j *judge) stored(t *trial) {
	var last *Send // to be acked
	over := false
	for _, s := range t.sends {
		over = over || s.Last && s.Outcome == Acked
		if s.Outcome == Acked && (last == nil || s.Return > last.Return) {
			last = s
		}
	}
	if last == nil {
		return
	}
	readAfter := false
	for _, read := range t.reads {
		if !read.Complete {
			continue
		}
		readAfter = readAfter || read.Call > last.Return
		v := t.view(read.Observer)
		index := v.index()
		for _, s := range t.sends {
			if s.Outcome != Acked || s.Return >= read.Call {
				continue
			}
			if r, i, ok := find(index, s.Seq); !ok {
				j.against([]Record{*s, *read}, "room %s: %s was acked with seq %d, and is not in what %s read up to %d", t.name, s.ID, s.Seq, v.Observer, read.Head)
			} else if e := v.event(r, i); !s.fits(e) {
				j.against([]Record{*s, e, *read}, "room %s: %s was acked with seq %d, where %s read %s%s", t.name, s.ID, s.Seq, v.Observer, e.ID, otherwise(*s, e))
			}
		}
	}
	if !readAfter && !over {
		j.say(Finding{Undecided: true, Text: "room " + t.name + ": nobody read all of it after the ack of " + last.ID + ", its last", Proof: []Record{*last}})
	}
}

// otherwise says what differs if it is not the id.
func otherwise(s Send, e Seen) string {
	switch {
	case s.ID != e.ID:
		return ""
	case s.Hash != e.Hash:
		return " with another content"
	}
	return " of user " + e.User
}

func (j *judge) oneOrder(t *trial) {
	for e, odd := range t.events() {
		if !odd {
			continue
		}
		c := t.room.first(e.Seq, t.event(e.Seq))
		if c.ID == e.ID && c.User == e.User && (c.Hash == 0 || e.Hash == 0) {
			continue // one of them could not know the content
		}
		j.against([]Record{c, e}, "room %s seq %d: %s at %s, %s at %s", t.name, e.Seq, c.message(), c.Observer, e.message(), e.Observer)
	}
	unseen := map[uint64]*Send{}
	for _, s := range t.sends {
		if s.Outcome != Acked {
			continue
		}
		if first := t.event(s.Seq); first != nil {
			if c := t.room.first(s.Seq, first); !s.fits(c) {
				j.against([]Record{*s, c}, "room %s seq %d: acked for %s, but it is %s at %s", t.name, s.Seq, s.message(), c.message(), c.Observer)
			}
			continue
		}
		if o := unseen[s.Seq]; o == nil {
			unseen[s.Seq] = s
		} else if !s.fits(Seen{ID: o.ID, User: o.User, Hash: o.Hash}) {
			j.against([]Record{*o, *s}, "room %s seq %d: acked for %s and for %s", t.name, s.Seq, o.message(), s.message())
		}
	}
}

func (j *judge) dense(t *trial) {
	for _, v := range t.views {
		last, proof := v.After, []Record(nil)
		if last > 0 {
			proof = []Record{v.Follow}
		}
		for _, r := range v.runs {
			if r.first != last+1 {
				e := v.event(r, 0)
				j.against(append(proof, e), "room %s: %s got seq %d (%s) after %d", t.name, v.Observer, e.Seq, e.ID, last)
			}
			last, proof = r.first+uint64(r.n)-1, []Record{v.event(r, r.n-1)}
		}
	}
	for _, read := range t.reads {
		if !read.Complete {
			continue
		}
		if v := t.view(read.Observer); v.cursor() != read.Head {
			proof := []Record{*read}
			if n := len(v.runs); n > 0 {
				proof = []Record{v.event(v.runs[n-1], v.runs[n-1].n-1), *read}
			}
			j.against(proof, "room %s: the reading of %s ends at %d, not at its head, %d", t.name, v.Observer, v.cursor(), read.Head)
		}
	}
}

func (j *judge) once(t *trial) {
	twice := func(a, b Record, user, id string) {
		seqA, byA := place(a)
		seqB, byB := place(b)
		j.against([]Record{a, b}, "room %s: %s has seq %d at %s and seq %d at %s", t.name, message(user, id, 0), seqA, byA, seqB, byB)
	}
	for i, s := range t.sends {
		if s.Outcome == Acked && s.Seq != t.seqs[i] {
			twice(t.claim(i), *s, s.User, s.ID)
		}
	}
	type own struct{ user, id string }
	unsent := map[own]Seen{}
	for e := range t.events() {
		sent := false
		for i, s := range t.of(e.ID) {
			if sent = same(e.User, s.User); sent {
				if t.seqs[i] != e.Seq {
					twice(t.claim(i), e, e.User, e.ID)
				}
				break
			}
		}
		if sent {
			continue
		}
		if first, ok := unsent[own{e.User, e.ID}]; !ok {
			unsent[own{e.User, e.ID}] = e
		} else if first.Seq != e.Seq {
			twice(first, e, e.User, e.ID)
		}
	}
}

// place is the seq of an ack or event, and who says so.
func place(r Record) (seq uint64, by string) {
	if e, ok := r.(Seen); ok {
		return e.Seq, e.Observer
	}
	return r.(Send).Seq, "its sender"
}

func (j *judge) deviceOrder(t *trial) {
	type device struct{ user, device string }
	sent := map[device][]int{}
	for i, s := range t.sends {
		if s.N > 0 && t.seqs[i] > 0 {
			k := device{s.User, s.Device}
			sent[k] = append(sent[k], i)
		}
	}
	for _, s := range t.sends { // in the order of the history, not of a map
		k := device{s.User, s.Device}
		list := sent[k]
		delete(sent, k)
		slices.SortStableFunc(list, func(a, b int) int { return cmp.Compare(t.sends[a].N, t.sends[b].N) })
		for n := 1; n < len(list); n++ {
			a, b := list[n-1], list[n]
			if before, x := t.sends[a], t.sends[b]; t.seqs[b] <= t.seqs[a] && x.ID != before.ID {
				j.against(append(t.placed(a), t.placed(b)...), "room %s: send %d of %s (%s) has seq %d, and its send %d (%s) seq %d", t.name, before.N, x.who(), before.ID, t.seqs[a], x.N, x.ID, t.seqs[b])
			}
		}
	}
}

func (j *judge) never(t *trial) {
	for e := range t.events() {
		var rejected *Send
		for _, s := range t.of(e.ID) {
			if !s.fits(e) {
				continue
			}
			if rejected = s; s.Outcome != Rejected {
				break
			}
		}
		if rejected != nil && rejected.Outcome == Rejected {
			j.against([]Record{*rejected, e}, "room %s: %s was rejected, and %s saw it with seq %d", t.name, e.ID, e.Observer, e.Seq)
		}
	}
}

func (j *judge) noInvention(t *trial) {
	for e := range t.events() {
		proof, sent := []Record(nil), false
		for _, s := range t.of(e.ID) {
			if sent = s.fits(e); sent {
				break
			}
			proof = []Record{*s} // the nearest that there is
		}
		if !sent {
			j.against(append(proof, e), "room %s seq %d: %s saw %s, which nobody sent", t.name, e.Seq, e.Observer, e.message())
		}
	}
}

func (j *judge) sameState(h *History) {
	type point struct {
		group   uint32
		applied uint64
	}
	first := map[point]State{}
	for _, s := range h.States {
		k := point{s.Group, s.Applied}
		if f, ok := first[k]; !ok {
			first[k] = s
		} else if f.Hash != s.Hash {
			j.against([]Record{f, s}, "group %d at index %d: %s has state %x, %s has %x", s.Group, s.Applied, f.Node, f.Hash, s.Node, s.Hash)
		}
	}
}

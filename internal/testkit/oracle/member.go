package oracle

import (
	"cmp"
	"slices"
)

// stay is a time for which a user was in a room.
type stay struct {
	last uint64 // the event that put them out; noSeq = none has
	// asked is when they were to be let in, from when they were, and until when they were to be put
	// out, 0 = not.
	asked, from, until int64
	proof              []Record
}

const noSeq = ^uint64(0)

// sees reports whether who stays so may see an event at that time. Who is in may read what was said
// before they came.
func (s *stay) sees(e Seen) bool { return e.Seq <= s.last && (e.At == 0 || e.At >= s.asked) }

// userOf returns the record that says which user an observer is, if there is one.
func (t *trial) userOf(observer string) (m May, ok bool) {
	for _, r := range t.mays[observer] {
		if m = r.(May); m.User != "" {
			return m, true
		}
	}
	return m, false
}

// stays returns when an observer was in the room, in order: always, if nobody has to be.
func (t *trial) stays(observer string) (all []stay) {
	may, ok := t.userOf(observer)
	if !ok || len(t.members) == 0 {
		return []stay{{last: noSeq}}
	}
	for _, m := range t.members {
		n := len(all)
		switch {
		case m.User != may.User:
		case m.In:
			all = append(all, stay{last: noSeq, asked: m.Call, from: m.Return, proof: []Record{may, *m}})
		case n > 0:
			is := &all[n-1]
			is.last, is.until, is.proof = m.Seq, m.Call, append(is.proof, *m)
		}
	}
	return all
}

// bySeq puts changes of members in the order in which they took effect.
func bySeq(a, b *Member) int { return cmp.Compare(a.Seq, b.Seq) }

// outside finds the first event that an observer saw whose user was not in the room: it came after
// they were out, or they had yet to be let in.
func (j *judge) outside(t *trial, v *view) {
	may, ok := t.userOf(v.Observer)
	if !ok || len(t.members) == 0 {
		return
	}
	stays := t.stays(v.Observer)
	for e := range v.seen() {
		if slices.ContainsFunc(stays, func(s stay) bool { return s.sees(e) }) {
			continue
		}
		proof := []Record{may, *t.members[0]}
		for i, s := range stays {
			if i == 0 || s.asked <= e.At {
				proof = s.proof
			}
		}
		j.against(append(proof, e), "room %s: %s was not in it, and saw seq %d (%s)", t.name, v.Observer, e.Seq, e.ID)
		return
	}
}

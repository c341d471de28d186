package cutlog

import (
	"maps"
	"slices"
)

// The links of a region return one by one. A node that knows of an erasure can therefore deliver a new
// user's sends to a group that still counts as cut off. Only that node knows from when it could.

// MaxSuccessors limits the recorded new users of erased IDs. Beyond it, the oldest is dropped.
const MaxSuccessors = 1000

// Successor is the next user of an ID whose erasure the node knows of. It is stored as JSON.
type Successor struct {
	User User
	// Issued is the issue time of the first token, and Seen when the node received it.
	Issued, Seen int64
	// Apart says until when the groups that were unreachable at that time stayed so.
	Apart map[uint32]int64
	// Observed is the last call of ObserveSuccessors, or 0.
	Observed int64
}

func isAfter(issued, erased int64) bool { return issued+IssueMargin.Milliseconds() > erased }

func (l *Log) successor(u User, erased int64) *Successor {
	matches := func(s *Successor) bool { return s.User == u && isAfter(s.Issued, erased) }
	if i := slices.IndexFunc(l.Successors, matches); i >= 0 {
		return l.Successors[i]
	}
	return nil
}

// NoteSuccessor records the first token that was issued after a known erasure.
func (l *Log) NoteSuccessor(u User, issued, erased, now int64) {
	if issued = min(issued, now); !isAfter(issued, erased) || l.successor(u, erased) != nil {
		return
	}
	l.Successors = append(l.Successors, &Successor{User: u, Issued: issued, Seen: now, Apart: map[uint32]int64{}})
	l.Successors = slices.Delete(l.Successors, 0, max(0, len(l.Successors)-MaxSuccessors))
}

// ObserveSuccessors records which groups are unreachable now. It reports whether there is a new successor.
func (l *Log) ObserveSuccessors(now int64, cutOff []uint32) (added bool) {
	l.Successors = slices.DeleteFunc(l.Successors, func(s *Successor) bool {
		last := s.Seen
		for _, group := range cutOff {
			if s.Apart[group] == s.Observed { // it has been unreachable since the token came
				s.Apart[group] = now
			}
		}
		for _, until := range s.Apart {
			last = max(last, until)
		}
		added, s.Observed = added || s.Observed == 0, now
		return now-last > Life.Milliseconds()
	})
	return added
}

// Succeeded returns when the node first saw a new user of an ID, or 0, and until when that user could not
// reach some groups through it.
func (l *Log) Succeeded(u User, erased int64) (seen int64, apart map[uint32]int64) {
	if s := l.successor(u, erased); s != nil {
		return s.Seen, maps.Clone(s.Apart)
	}
	return 0, nil
}

package room

import (
	"slices"
	"sort"
)

// blockedStep is how many events without a blocked user end the search for their unread messages.
const blockedStep = 2000

// Authors is a set of users, as the sorted hashes of their IDs.
type Authors []uint64

// BlockedAuthors returns the users in records of [RecordBlocks].
func BlockedAuthors(records []Event) (a Authors) {
	for i := range records {
		if d := records[i].Detail; d != nil {
			a = append(a, hashName(d.Subject))
		}
	}
	slices.Sort(a)
	return a
}

// Has reports whether the set has a user.
func (a Authors) Has(user string) bool { return len(a) > 0 && inSorted(a, hashName(user)) }

func inSorted(list []uint64, n uint64) bool {
	_, found := slices.BinarySearch(list, n)
	return found
}

// omits reports whether a message must not be the user's preview.
func (t *fanout) omits(seq uint64, author string) bool {
	return t.hidden.Covers(seq) || t.blocked.Has(author)
}

// discountBlocked takes the messages of t.blocked out of a derived entry. It looks back in steps of
// blockedStep until one has none of them, so that a block does not make every long backlog costly.
func (s *Summary) discountBlocked(t *fanout, c *Conversation) {
	oldest, from := max(c.Read, t.head-min(t.head, maxRecount)), t.head
	for found := true; found && from > oldest; {
		upto := from
		from = max(oldest, upto-min(upto, blockedStep))
		s.cover(t, from, from)
		found = s.discountBetween(t.blocked, c, from, upto)
	}
	for _, m := range s.mentions {
		if m.event > from && t.blocked.Has(m.User) {
			c.Mentions = withoutSeqs(c.Mentions, func(seq uint64) bool { return seq == m.Seq })
		}
	}
}

// discountBetween discounts the blocked messages in (from, upto], and reports whether there are any.
func (s *Summary) discountBetween(blocked Authors, c *Conversation, from, upto uint64) (found bool) {
	firstAfter := func(seq uint64) int {
		return sort.Search(len(s.messages), func(i int) bool { return s.messages[i].seq > seq })
	}
	for _, m := range s.messages[firstAfter(from):firstAfter(upto)] {
		if !inSorted(blocked, m.author) {
			continue
		}
		found = true
		if !inSorted(s.deleted, m.seq) {
			c.OwnMore, c.OwnUpto = c.OwnMore+1, max(c.OwnUpto, m.seq)
		}
	}
	return found
}

package room

import "sort"

// skipImported moves the read position of an entry in an imported room to just before its first unread
// message or mention. Clients open a room there, and imported history is never unread.
func (s *Summary) skipImported(t *fanout, c Conversation) Conversation {
	if c.ReadCount >= t.count || c.Read+t.count-c.ReadCount >= t.head {
		return c // nothing is unread, or every later event is a message that counts
	}
	if s.imported == nil {
		first, _ := loadEvent(t, t.decode, t.id, 1)
		s.imported = new(first.Detail.Imported())
	}
	if !*s.imported {
		return c
	}
	last := t.head - (t.count - c.ReadCount)
	for _, seq := range c.Mentions {
		if seq > c.Read {
			last = min(last, seq-1)
		}
	}
	c.Read += uint64(sort.Search(int(last-c.Read), func(i int) bool { return t.counted(c.Read+1+uint64(i)) > c.ReadCount }))
	return c
}

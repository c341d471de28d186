package room

import (
	"fmt"
	"math"
	"strings"
	"testing"
)

// updateInboxes delivers the pending updates of all rooms to inboxes in the same group.
func (s *fixture) updateInboxes(t *testing.T) (out []string) {
	t.Helper()
	for _, o := range OwedAfter(s.store, Inboxes, ID{}, 100) {
		out = append(out, s.updateInboxesFor(t, o)...)
	}
	s.machine.Take()
	return out
}

// updateInboxesFor delivers the pending updates of one room.
func (s *fixture) updateInboxesFor(t *testing.T, o Owed) (out []string) {
	t.Helper()
	for state, _ := Load(s.store, o.ID); o.After < state.Head; {
		news, upto := allUpdates(s.store, o.ID, o.After)
		o.After = upto
		for _, c := range news {
			r := s.machine.Apply(s.store, s.now, [][]byte{c.Append(nil)})[0].(Result)
			if r.Refusal != nil {
				t.Fatal(r.Refusal)
			}
			if !r.Ack.Duplicate {
				out = append(out, fmt.Sprintf("%s is updated on %s up to %d, by event %d", c.User, o.ID.Room, upto, r.Ack.Seq))
			}
		}
		s.machine.Apply(s.store, s.now, [][]byte{o.Command().Append(nil)})
	}
	return out
}

// allUpdates is Tell for all pages.
func allUpdates(r Reader, id ID, after uint64) (news []Command, upto uint64) {
	for what := (Telling{After: after}); ; {
		some, head, next := Tell(r, parseJSON, id, what)
		if news = append(news, some...); next == "" {
			return news, head
		}
		what.From = next
	}
}

func (s *fixture) markCommand(w []string) Command {
	w = append(w, make([]string, 4-len(w))...)
	first, last, isRange := strings.Cut(w[3], "-")
	n := number(first)
	var hidden Hidden
	if isRange {
		hidden, n = Hidden{n, number(last)}, number(last)
	}
	c := &Conversation{Room: w[1], Read: n, Delivered: n, Muted: n, Unread: n > 0, Pinned: n > 0, Archived: n > 0, Hidden: hidden}
	if e, ok := loadEvent(s.store, parseJSON, ID{s.id.App, w[1]}, n); ok {
		c.ReadCount = n - e.Uncounted
	}
	return Command{ID: ID{s.id.App, InboxID(w[0])}, User: w[0], Kind: Mark, Detail: &Detail{Key: w[2], Conversation: c}}
}

func (s *fixture) seenCommand(w []string) Command {
	w = append(w, "")
	return Command{ID: ID{s.id.App, InboxID(w[0])}, User: w[0], Kind: Seen, Detail: &Detail{Key: w[1], Until: number(w[2])}}
}

// presence formats a user's visibility and last-seen time, and all unstripped Seen events.
func (s *fixture) presence(t *testing.T, user string) (out []string) {
	inbox := ID{s.id.App, InboxID(user)}
	if by, last := SeenOf(s.store, parseJSON, inbox); by != "" {
		out = append(out, fmt.Sprintf("%s sees %s, last at %d", by, user, last))
	}
	for _, b := range Read(s.store, inbox, 0, 100, 1<<20) {
		if e := decodeJSON(t, b); e.Kind == Seen && e.Detail != nil {
			out = append(out, fmt.Sprintf("event %d says %s, %d", e.Seq, e.Detail.Key, e.Detail.Until))
		}
	}
	return out
}

// inbox formats a user's conversation list, newest first.
func (s *fixture) inbox(user string) (out []string) {
	user, pinned := strings.CutSuffix(user, " pinned")
	folded, _, _ := History(s.store, parseJSON, ID{s.id.App, InboxID(user)}, Range{Limit: 100, Bytes: math.MaxInt, Newest: true, Pinned: pinned})
	for i := range folded {
		out = append(out, folded[len(folded)-1-i].Detail.Conversation.summary())
	}
	return out
}

func (c *Conversation) summary() string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s, up to %d", c.Room, c.Head)
	if c.Title+c.Picture != "" {
		fmt.Fprintf(&b, ", %v %q %s", c.Access, c.Title, c.Picture)
	}
	if c.Role != Member {
		fmt.Fprintf(&b, ", %v", c.Role)
	}
	if c.Last.Seq > 0 {
		fmt.Fprintf(&b, ", %d %s: %s", c.Last.Seq, c.Last.User, c.Last.Text)
	}
	fmt.Fprintf(&b, ", read %d, unread %d", c.Read, c.Unreads())
	for _, x := range []struct {
		what string
		is   any
		says bool
	}{
		{"mentions", c.Mentions, len(c.Mentions) > 0}, {"delivered", c.Delivered, c.Delivered > 0}, {"muted until", c.Muted, c.Muted > 0},
		{"marked unread", "", c.Unread}, {"pinned", "", c.Pinned}, {"archived", "", c.Archived}, {"not kept", "", !c.Kept},
		{"hidden", c.Hidden, len(c.Hidden) > 0},
	} {
		if x.says {
			fmt.Fprintf(&b, " [%s]", strings.TrimSpace(fmt.Sprint(x.what, " ", x.is)))
		}
	}
	return b.String()
}

// scheduleCommand parses a transcript's scheduled message.
func scheduleCommand(inbox ID, w []string) Command {
	d := &Detail{Until: number(w[2]), Conversation: &Conversation{Room: w[3]}}
	return Command{ID: inbox, User: w[0], ClientMsgID: w[1], Kind: Later, Content: w[4], Detail: d}
}

package inbox

import (
	"context"
	"slices"

	"github.com/starling-im/starling/internal/feature/conversations"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// A direct conversation that is out of reach may have no entry in any inbox. Lists therefore
// include the messages that wait for it on this node.

// maxPendingConversations limits the conversations whose pending messages a list shows.
const maxPendingConversations = 50

// VisiblePending returns the pending sends of a room as its users may see them.
func (s *Service) VisiblePending(id room.ID, p *wire.Pending) *wire.Pending {
	return s.cfg.FilterPending(id.App, &wire.Pending{Events: s.cfg.Router.WithoutBlocked(id, p.Events), Ended: p.Ended})
}

// pendingSummary is what the pending messages of a direct conversation add to a user's entry.
type pendingSummary struct {
	room   room.ID
	last   *wire.Glimpse
	unread uint64
}

// summarizePending returns false if a room has no pending message to show. A read marker needs a
// seq, so the messages before the user's own last one count as read.
func (s *Service) summarizePending(id room.ID, user string) (sum pendingSummary, ok bool) {
	var last *wire.Event
	for _, e := range s.VisiblePending(id, &wire.Pending{Events: s.cfg.Router.Pending().Events(id)}).Events {
		if e.Kind != wire.Kind_KIND_MESSAGE && e.Kind != wire.Kind_KIND_ACTION || e.Detail.GetThread() != 0 && !e.Detail.AlsoInRoom {
			continue
		}
		if last, sum.unread = e, sum.unread+1; e.User == user {
			sum.unread = 0
		}
	}
	if last == nil {
		return sum, false
	}
	g := new(last.Room()).Glimpse()
	sum.room, sum.last = id, &wire.Glimpse{User: g.User, Type: g.Type, Text: g.Text, Preview: g.Preview, TsMs: last.TsMs}
	return sum, true
}

// addPending changes an entry so that it includes pending messages.
func (s *Service) addPending(e *wire.Event, sum pendingSummary) {
	c := e.Detail.Conversation
	if c.Role != wire.Role_ROLE_BANNED {
		c.Role = max(c.Role, wire.Role_ROLE_MEMBER)
	}
	c.Access, c.Stale = wire.Access_ACCESS_DIRECT, s.cfg.Router.RoomCutOff(sum.room)
	c.Last, c.UnreadMessages, e.TsMs = sum.last, c.UnreadMessages+sum.unread, max(e.TsMs, sum.last.TsMs)
	s.setVersion(c)
}

func (s *Service) setVersion(c *wire.Conversation) {
	if s.cfg.Lists.Enabled() {
		conversations.SetVersion(c)
	}
}

// entryEvent returns an event for an entry that the inbox does not hold in this form.
func entryEvent(user string, seq uint64, c *wire.Conversation) *wire.Event {
	return &wire.Event{Seq: max(seq, 1), User: user, Kind: wire.Kind_KIND_NEWS, Detail: &wire.Detail{Conversation: c, Silent: true}}
}

// currentEntry returns a user's entry for a room. Its role is outsider if the list has none.
func (s *Service) currentEntry(ctx context.Context, id room.ID, user string) (*wire.Event, error) {
	c, err := s.conversation(ctx, id, user, false)
	if err != nil || c.GetRoom() == "" {
		return entryEvent(user, 0, &wire.Conversation{Room: id.Room, Role: wire.Role_ROLE_OUTSIDER}), err
	}
	e := entryEvent(user, 0, c)
	if s.cfg.Lists.Enabled() {
		s.cfg.Lists.Refresh(ctx, inboxOf(id.App, user), &wire.Page{Events: []*wire.Event{e}}, func(*wire.Event) bool { return true })
	}
	e.TsMs = e.Detail.Conversation.GetLast().GetTsMs()
	return e, nil
}

// listWithPending reads a page of a conversation list. The first page includes pending direct messages.
func (s *Service) listWithPending(ctx context.Context, inbox room.ID, user string, h *wire.History, maxBytes int) (*wire.Page, error) {
	const entryOverhead = 200 // bounds the other fields of a new entry
	var sums []pendingSummary
	left := maxBytes
	if h.BeforeSeq == 0 && h.AfterSeq == 0 {
		for _, name := range s.cfg.Router.Pending().DirectRooms(inbox.App, user, maxPendingConversations) {
			if sum, ok := s.summarizePending(room.ID{App: inbox.App, Room: name}, user); ok && left > maxBytes/2 {
				sums, left = append(sums, sum), left-len(name)-len(user)-sum.last.SizeVT()-entryOverhead
			}
		}
	}
	page, err := s.list(ctx, inbox, user, h, left)
	if err != nil || len(sums) == 0 {
		return page, err
	}
	ctx, cancel := context.WithTimeout(ctx, offlineListTimeout)
	defer cancel()
	for _, sum := range slices.Backward(sums) {
		e := entryEvent(user, page.HeadSeq, &wire.Conversation{Room: sum.room.Room})
		i := slices.IndexFunc(page.Events, func(e *wire.Event) bool {
			return e.Kind != wire.Kind_KIND_LATER && e.Detail.GetConversation().GetRoom() == sum.room.Room
		})
		if i >= 0 {
			e = page.Events[i]
			page.Events = slices.Delete(page.Events, i, i+1)
		} else if page.FirstSeq > 1 || h.Pinned { // the entry may be outside this page
			older, _ := s.currentEntry(ctx, sum.room, user) // after an error it lacks the user's settings
			e.Detail = older.Detail
		}
		before := s.badgeOf([]*wire.Event{e})
		s.addPending(e, sum)
		page.UnreadMessages += s.badgeOf([]*wire.Event{e}) - before
		if !h.Pinned || e.Detail.Conversation.Pinned {
			page.Events = append(page.Events, e)
		}
	}
	return page, nil
}

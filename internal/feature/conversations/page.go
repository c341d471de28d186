package conversations

import (
	"cmp"
	"context"
	"slices"

	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// A position orders a derived list, and is its cursor. It is above all seqs in practice, and has the
// time of the last change followed by tieBits of the entry's seq.
const firstPosition, tieBits = 1 << 40, 10

func position(changedAt int64, seq uint64) uint64 {
	return firstPosition + uint64(changedAt)<<tieBits + seq%(1<<tieBits)
}

// Derives reports whether a request for a conversation list is one for [Service.Page]. A cursor
// continues the kind of list that has returned it.
func (s *Service) Derives(h *wire.History) bool {
	return s.Enabled() && h.Derived && h.AfterSeq == 0 && h.FromMs == 0 && (h.BeforeSeq == 0 || h.BeforeSeq >= firstPosition)
}

// row is a conversation or a scheduled message in a list.
type row struct {
	position     uint64
	item         *item
	conversation *room.Conversation
	scheduled    *wire.Event
}

// A listing is the rows of a list, or some of them.
type listing struct {
	rows   []row
	stored *wire.Page // the inbox's
	// unread is what the omitted rows add to the badge, and floor the highest position among those that the
	// request selects.
	unread, floor uint64
}

// Page returns a page of a user's conversations, the latest change last.
func (s *Service) Page(ctx context.Context, inbox room.ID, h *wire.History, maxBytes int) (*wire.Page, error) {
	if page := s.rankedPage(ctx, inbox, h, maxBytes); page != nil {
		return page, nil
	}
	l, err := s.list(ctx, inbox, h.Linearizable)
	if err != nil {
		return nil, err
	}
	return s.pageOf(l, h, maxBytes), nil
}

func (s *Service) pageOf(l listing, h *wire.History, maxBytes int) *wire.Page {
	stored := l.stored
	page := &wire.Page{HeadSeq: stored.HeadSeq, Epoch: stored.Epoch, AgeMs: stored.AgeMs, Seen: stored.Seen, FirstSeq: 1, LastSeq: stored.HeadSeq}
	rows := slices.DeleteFunc(l.rows, func(r row) bool { return r.item != nil && r.conversation.Over() })
	if h.BeforeSeq == 0 {
		page.UnreadMessages, page.UnreadReplies = l.unread+s.badge(rows), stored.UnreadReplies
	}
	rows = slices.DeleteFunc(rows, func(r row) bool {
		return !selects(h, r.position, r.item != nil && r.conversation.Pinned)
	})
	slices.SortFunc(rows, func(a, b row) int { return cmp.Compare(b.position, a.position) })
	fill(page, rows, pageLimit(h), maxBytes)
	return page
}

// selects reports whether a row belongs on the page that h asks for, or on a later one.
func selects(h *wire.History, position uint64, pinned bool) bool {
	return (h.BeforeSeq == 0 || position < h.BeforeSeq) && (pinned || !h.Pinned)
}

func pageLimit(h *wire.History) int {
	return int(min(cmp.Or(h.Limit, wire.PageEvents), wire.PageEvents))
}

// fill adds the first rows to a page. It ends the page between two positions.
func fill(page *wire.Page, rows []row, limit, maxBytes int) {
	boundary := 0
	for i, r := range rows {
		if i > 0 && r.position != rows[i-1].position {
			boundary = i
		}
		e := r.scheduled
		if e == nil {
			e = r.item.event(r.conversation)
		}
		if maxBytes -= wire.RunSize(e.SizeVT()); boundary > 0 && (i >= limit || maxBytes < 0) {
			page.Events, page.FirstSeq = page.Events[:boundary], rows[boundary-1].position
			break
		}
		page.Events = append(page.Events, e)
	}
	slices.Reverse(page.Events)
}

// Refresh brings some entries of a page of an inbox up to date, as far as their rooms are reachable.
func (s *Service) Refresh(ctx context.Context, inbox room.ID, page *wire.Page, selected func(*wire.Event) bool) {
	view := &inboxView{id: inbox}
	var items []*item
	for _, e := range page.Events {
		if e.Detail.GetConversation().GetRoom() != "" && !isScheduled(e) && selected(e) {
			items = append(items, newItem(view, e))
		}
	}
	if len(items) == 0 {
		return
	}
	read, cancel := context.WithTimeout(ctx, groupTimeout)
	defer cancel()
	_ = s.readBlocks(read, view, page.Seen.GetBlocksVersion(), false) // a list without them is better than none
	s.derive(ctx, items)
	for _, it := range items {
		stored, c := it.stored.Detail.Conversation, entryOf(s.conversation(ctx, it))
		c.UnreadReplies, c.UnreadThreads, it.stored.Detail.Conversation = stored.UnreadReplies, stored.UnreadThreads, c
	}
}

// list derives all of a user's conversations.
func (s *Service) list(ctx context.Context, inbox room.ID, linearizable bool) (listing, error) {
	items, page, err := s.readDerived(ctx, inbox, linearizable)
	if err != nil {
		return listing{}, err
	}
	return listing{rows: s.rowsOf(ctx, items, page.Events), stored: page}, nil
}

// rowsOf returns a row for each derived item and scheduled message, also if the user has left the room.
func (s *Service) rowsOf(ctx context.Context, items []*item, scheduled []*wire.Event) []row {
	rows := make([]row, 0, len(items)+len(scheduled))
	for _, it := range items {
		c := s.conversation(ctx, it)
		rows = append(rows, row{position: position(it.changedAt(c), it.stored.Seq), item: it, conversation: c})
	}
	for _, e := range scheduled {
		rows = append(rows, row{position: position(e.TsMs, e.Seq), scheduled: e})
	}
	return rows
}

func (s *Service) badge(rows []row) (messages uint64) {
	now := s.cfg.Cluster.Now().UnixMilli()
	for _, r := range rows {
		if r.item != nil && !r.conversation.Archived && !r.conversation.Quiet(now) {
			messages += r.conversation.Unreads()
		}
	}
	return messages
}

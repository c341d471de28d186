package conversations

import (
	"context"
	"math"
	"slices"

	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// inboxView is what a list needs of an inbox besides its entries.
type inboxView struct {
	id          room.ID
	head, epoch uint64
	level       string // the user's default
	threads     map[string]room.ThreadCounts

	blocks blockList
}

// maxInboxPages limits an inbox on another node to about 250,000 conversations.
const maxInboxPages = 64

// readInbox returns the entries that have changed since v was last read, and updates v. If the inbox
// has lost events since then, it returns all entries and sets restarted.
func (s *Service) readInbox(ctx context.Context, v *inboxView, linearizable bool) (page *wire.Page, restarted bool, err error) {
	var events []*wire.Event
	after, epoch, pages := v.head, v.epoch, 0
	for {
		if pages++; pages > maxInboxPages {
			return nil, false, wire.Errorf(wire.CodeTooMany, "%s is too large to be read from another node", v.id.Room)
		}
		if page, err = s.cfg.Router.Read(ctx, v.id, &wire.History{Entries: true, AfterSeq: after, Linearizable: linearizable}, math.MaxInt32); err != nil {
			return nil, false, err
		}
		if after > 0 && (page.HeadSeq < after || page.Epoch != epoch) {
			if linearizable { // only the leader can tell a loss from lag
				after, events, restarted = 0, nil, true
				v.blocks = blockList{}
			}
			linearizable = true
			continue
		}
		events, epoch = append(events, page.Events...), page.Epoch
		if page.LastSeq == page.HeadSeq || len(page.Events) == 0 {
			break
		}
		after = events[len(events)-1].Seq
	}
	if page.Events = slices.DeleteFunc(events, func(e *wire.Event) bool { return e.Detail.GetConversation().GetRoom() == "" }); pages > 1 {
		page.Events = withoutReplaced(page.Events)
	}
	if err := s.readBlocks(ctx, v, page.Seen.GetBlocksVersion(), linearizable); err != nil {
		return nil, false, err
	}
	v.update(page)
	return page, restarted, nil
}

// withoutReplaced keeps the last event of each conversation.
func withoutReplaced(events []*wire.Event) []*wire.Event {
	last := map[string]uint64{}
	for _, e := range events {
		if !isScheduled(e) {
			last[e.Detail.Conversation.Room] = e.Seq
		}
	}
	return slices.DeleteFunc(events, func(e *wire.Event) bool { return !isScheduled(e) && last[e.Detail.Conversation.Room] != e.Seq })
}

func isScheduled(e *wire.Event) bool { return e.Kind == wire.Kind_KIND_LATER }

func (v *inboxView) update(page *wire.Page) {
	v.head, v.epoch, v.level, v.threads = page.HeadSeq, page.Epoch, page.Conversation.GetNotify(), nil
	for i, t := range page.Threads.GetThreads() {
		if i == 0 {
			v.threads = map[string]room.ThreadCounts{}
		}
		v.threads[t.Room] = room.ThreadCounts{Replies: t.RoomUnreadReplies, Threads: t.RoomUnreadThreads}
	}
}

// dropMentions removes those of the added mentions whose author is blocked or whose thread is read.
func (s *Service) dropMentions(ctx context.Context, v *inboxView, c *room.Conversation, added []room.Mention) {
	read := map[uint64]uint64{0: 0} // by thread
	for _, m := range added[:min(len(added), room.MentionsKept)] {
		if _, known := read[m.Thread]; !known {
			read[m.Thread] = 0
			selection := &wire.ThreadSelection{Room: c.Room, Thread: m.Thread}
			page, _ := s.cfg.Router.Read(ctx, v.id, &wire.History{Threads: selection}, wire.PageBytes) // after an error the mention stays
			for _, t := range page.GetThreads().GetThreads() {
				read[m.Thread] = t.ReadSeq
			}
		}
		if m.Seq <= read[m.Thread] || v.blocks.Has(m.User) {
			c.Mentions = slices.DeleteFunc(c.Mentions, func(seq uint64) bool { return seq == m.Seq })
		}
	}
}

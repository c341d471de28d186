package inbox

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

const (
	// offlineListTimeout limits each of the two phases of building a list without its inbox.
	offlineListTimeout = 900 * time.Millisecond
	// maxPendingMarks limits the waiting marks that such a list shows, the newest first.
	maxPendingMarks = 2000
)

// Defers is relay.SessionConfig.Defers. Read markers and other marks wait on this node while their
// inbox is unreachable.
func (s *Service) Defers(id room.ID, kind room.Kind) bool {
	if kind != room.Mark && kind != room.ReadThread {
		return false
	}
	_, ok := ownerOf(id)
	return ok && s.cfg.Router.RoomCutOff(id)
}

// ownerOf returns the user of an inbox, or false for any other room.
func ownerOf(id room.ID) (user string, ok bool) {
	if users := room.Parties(id.Room); len(users) == 1 && id.Room == room.InboxID(users[0]) {
		return users[0], true
	}
	return "", false
}

// listOwner returns the user whose conversation list a request reads, if it may.
func listOwner(id room.ID, h *wire.History) (user string, ok bool) {
	user, ok = ownerOf(id)
	return user, ok && h.Folded && h.Newest && h.Thread == 0 && h.Records == nil && (h.User == "" || h.User == user)
}

// list reads a page of a conversation list.
func (s *Service) list(ctx context.Context, inbox room.ID, user string, h *wire.History, maxBytes int) (*wire.Page, error) {
	if s.cfg.Router.AwaitRoomCutOff(ctx, inbox) {
		return s.offlineList(ctx, inbox, user, h, maxBytes), nil
	}
	loc, _ := s.cfg.Router.Cached(inbox)
	page, err := router.UnlessSiteOffline(ctx, s.cfg.Router, loc.Group, func(ctx context.Context) (*wire.Page, error) {
		return s.readList(ctx, inbox, h, maxBytes)
	})
	if (err != nil || page.Stale) && ctx.Err() == nil && s.cfg.Router.RoomCutOff(inbox) {
		return s.offlineList(ctx, inbox, user, h, maxBytes), nil
	}
	if err != nil {
		return nil, err
	}
	s.saveList(inbox, user, page, h.BeforeSeq == 0 && !h.Pinned && page.FirstSeq <= 1)
	router.FitPage(page, true, maxBytes)
	return page, nil
}

// offlineList builds a page of a list whose inbox is unreachable. It starts from a replica of the
// inbox or else from this node's copy, adds the user's other reachable rooms to the first page,
// applies the marks that wait on this node, and counts the unread messages in the rooms themselves.
func (s *Service) offlineList(ctx context.Context, inbox room.ID, user string, h *wire.History, maxBytes int) *wire.Page {
	reads, cancel := context.WithTimeout(ctx, offlineListTimeout)
	defer cancel()
	var added []*wire.Event
	nearest := &wire.History{Folded: true, Newest: true, BeforeSeq: h.BeforeSeq, Limit: h.Limit, Pinned: h.Pinned, User: h.User}
	page, err := s.readReplica(reads, inbox, nearest, maxBytes/2)
	if err != nil {
		page = &wire.Page{FirstSeq: 1}
	}
	stored := s.badgeOf(page.Events)
	if h.BeforeSeq == 0 {
		added = s.missingEntries(reads, inbox, user, page, h.Pinned)
	}
	s.recount(ctx, inbox, user, slices.Concat(page.Events, added))
	unlisted := func(e *wire.Event) bool {
		c := e.Detail.GetConversation()
		return c == nil || h.Pinned && !c.Pinned
	}
	page.Events, added = slices.DeleteFunc(page.Events, unlisted), slices.DeleteFunc(added, unlisted)
	if h.BeforeSeq == 0 {
		page.UnreadMessages = max(page.UnreadMessages, stored) - stored + s.badgeOf(page.Events) + s.badgeOf(added)
	}
	slices.SortStableFunc(added, func(a, b *wire.Event) int { return cmp.Compare(a.TsMs, b.TsMs) })
	router.FitPage(page, true, maxBytes/2)
	rest := &wire.Page{Events: added}
	router.FitPage(rest, true, maxBytes-page.SizeVT())
	page.Events, page.Stale = append(page.Events, rest.Events...), true
	return page
}

// readReplica reads from the nearest replica of a room, and fails at once if none is reachable.
func (s *Service) readReplica(ctx context.Context, id room.ID, h *wire.History, maxBytes int) (*wire.Page, error) {
	if r := s.cfg.Cluster.Replicas(s.cfg.Router.LikelyGroup(id)); !slices.ContainsFunc(slices.Concat(r.Voters, r.Learners), s.cfg.Router.Reaches) && s.cfg.Router.RoomCutOff(id) {
		return nil, wire.Errorf(wire.CodeUnavailable, "no replica of room %q is reachable", id.Room)
	}
	return s.cfg.Router.Read(ctx, id, h, maxBytes)
}

// missingEntries returns entries for the conversations that the inbox's replica does not list. They
// have the replica's last seq, so that any later update replaces them at a client.
func (s *Service) missingEntries(ctx context.Context, inbox room.ID, user string, page *wire.Page, pinnedOnly bool) (added []*wire.Event) {
	known := map[string]*wire.Conversation{}
	add := func(c *wire.Conversation, changed int64) {
		known[c.Room] = c
		e := entryEvent(user, page.HeadSeq, c)
		e.TsMs, added = changed, append(added, e)
	}
	for _, e := range page.Events {
		if c := e.Detail.GetConversation(); c != nil && e.Kind != wire.Kind_KIND_LATER {
			known[c.Room] = c
		}
	}
	if page.HeadSeq == 0 {
		for _, e := range s.savedList(inbox.App, user) {
			add(e.Detail.Conversation, e.TsMs)
		}
	}
	for _, r := range s.listedRooms(ctx, inbox, user) {
		c := known[r.Room]
		if c == nil && page.HeadSeq > 0 && (page.FirstSeq > 1 || pinnedOnly) {
			if older, _ := s.conversation(ctx, room.ID{App: inbox.App, Room: r.Room}, user, false); older.GetRoom() != "" && !older.Known().Over() {
				if !pinnedOnly || older.Pinned {
					continue // another page has it
				}
				c = older // a waiting mark may pin it
				add(c, r.Changed)
			}
		}
		if c == nil {
			c = &wire.Conversation{Room: r.Room}
			add(c, r.Changed)
		}
		if r.Invited {
			c.Role = wire.Role_ROLE_INVITED
		}
		if r.Read > c.ReadSeq {
			c.ReadSeq, c.ReadMessages = r.Read, r.ReadCount
		}
	}
	return added
}

// recount applies the waiting marks to entries, and refreshes those whose rooms are reachable. It
// clears the conversation of an entry that must not be listed.
func (s *Service) recount(ctx context.Context, inbox room.ID, user string, entries []*wire.Event) {
	ctx, cancel := context.WithTimeout(ctx, offlineListTimeout)
	defer cancel()
	marks := map[string][]*room.Detail{}
	for _, c := range s.cfg.Router.Pending().Stored(inbox, maxPendingMarks) {
		if c.Kind == room.Mark && c.User == user {
			marks[c.Detail.Conversation.Room] = append(marks[c.Detail.Conversation.Room], c.Detail)
		}
	}
	var reads sync.WaitGroup
	slots := make(chan struct{}, maxConcurrentRefreshes)
	for _, e := range entries {
		c := e.Detail.GetConversation()
		if c == nil || e.Kind == wire.Kind_KIND_LATER {
			continue
		}
		stored := c
		for _, mark := range marks[c.Room] {
			c = marked(c, mark)
		}
		slots <- struct{}{}
		reads.Go(func() {
			defer func() { <-slots }()
			e.Detail.Conversation = withThreadCounts(s.refreshed(ctx, inbox.App, user, c), stored)
			if entry := e.Detail.Conversation; entry != nil {
				entry.Stale = s.cfg.Router.RoomCutOff(room.ID{App: inbox.App, Room: c.Room})
			}
			e.TsMs = max(e.TsMs, e.Detail.Conversation.GetLast().GetTsMs())
		})
	}
	reads.Wait()
}

func marked(c *wire.Conversation, mark *room.Detail) *wire.Conversation {
	return wire.ConversationOf(new(c.Known().Marked(mark)))
}

// refreshed returns an entry as its room has it, unchanged if that is unreachable, or nil if the
// user is not in the room.
func (s *Service) refreshed(ctx context.Context, app, user string, c *wire.Conversation) *wire.Conversation {
	current, err := s.readReplica(ctx, room.ID{App: app, Room: c.Room}, &wire.History{Limit: router.HeadOnly, User: user, Conversation: c}, 0)
	switch {
	case err != nil, current.HeadSeq < c.HeadSeq:
		return c
	case current.Deleted:
		return nil
	case current.Barred && c.Role == wire.Role_ROLE_INVITED:
		return c
	case current.Conversation == nil || current.Conversation.Known().Over():
		return nil
	}
	return current.Conversation
}

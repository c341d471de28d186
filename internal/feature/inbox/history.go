package inbox

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

const (
	// hiddenTimeout limits the wait for the inbox that lists a user's hidden messages.
	// Without an answer the user sees them this once: they are allowed to, and a site
	// that is cut off from the inbox can keep reading.
	hiddenTimeout = time.Second
	// refreshTimeout limits the wait for rooms that do not fan out every update. A
	// room that does not answer is shown as the inbox has it.
	refreshTimeout = 2 * time.Second
	// maxConcurrentRefreshes limits the rooms that one request reads at once.
	maxConcurrentRefreshes = 16
)

// History reads a page of a room as the peer sees it. It implements the method of
// relay.Backend.
func (s *Service) History(ctx context.Context, p relay.Peer, id room.ID, h *wire.History, maxBytes int) (*wire.Page, error) {
	if h.Group != nil { // another node asks for one specific replica
		return s.cfg.Router.ReadForPeer(ctx, id, h, maxBytes)
	}
	if h.Threads != nil {
		return s.listThreads(ctx, p, id, h, maxBytes)
	}
	if user, ok := listOwner(id, h); ok && p.Node == "" {
		return s.listWithPending(ctx, id, user, h, maxBytes)
	}
	rt := s.cfg.Router
	if !h.Linearizable {
		page, err := s.readRoom(ctx, p, id, h, maxBytes)
		if err == nil && page.HeadSeq > 0 && rt.OfflineSite(rt.LikelyGroup(id)) != "" {
			page.Stale = true
		}
		return page, err
	}
	loc, err := rt.Find(ctx, id)
	if err != nil {
		return nil, err
	}
	return router.UnlessSiteOffline(ctx, rt, loc.Group, func(ctx context.Context) (*wire.Page, error) { return s.readRoom(ctx, p, id, h, maxBytes) })
}

// readRoom reads a page of events or messages.
func (s *Service) readRoom(ctx context.Context, p relay.Peer, id room.ID, h *wire.History, maxBytes int) (*wire.Page, error) {
	if h.Folded && h.User != "" && !p.Guest && id.Room != room.InboxID(h.User) {
		return s.readWithoutHidden(ctx, id, h, maxBytes)
	}
	if _, isInbox := ownerOf(id); isInbox && h.Records == nil && p.Node == "" {
		return s.readStored(ctx, id, h, maxBytes)
	}
	return s.cfg.Router.ReadOrCached(ctx, id, h, maxBytes)
}

// readList reads a page of a conversation list whose inbox is reachable.
func (s *Service) readList(ctx context.Context, inbox room.ID, h *wire.History, maxBytes int) (*wire.Page, error) {
	if s.cfg.Lists.Derives(h) {
		return s.cfg.Lists.Page(ctx, inbox, h, maxBytes)
	}
	return s.readStored(ctx, inbox, h, maxBytes)
}

// readStored reads the events of an inbox. A page that reaches the head first brings the inbox up to
// date, unless its client derives lists. Earlier pages do not, because that would move entries past them.
func (s *Service) readStored(ctx context.Context, inbox room.ID, h *wire.History, maxBytes int) (*wire.Page, error) {
	page, err := s.cfg.Router.ReadOrCached(ctx, inbox, h, maxBytes)
	outdated := s.cfg.Lists.Enabled()
	if err == nil && outdated && !h.Derived && h.BeforeSeq == 0 && h.Limit != router.HeadOnly && page.HeadSeq > 0 && !page.HasMore {
		wrote, failure := s.cfg.Lists.CatchUp(ctx, inbox)
		if outdated = failure != nil; wrote && !outdated {
			h.Linearizable = true
		}
		page, err = s.cfg.Router.ReadOrCached(ctx, inbox, h, maxBytes)
	}
	if err == nil && h.Folded {
		s.refreshConversations(ctx, inbox, h, page, outdated)
		router.FitPage(page, h.Newest, maxBytes)
	}
	return page, err
}

// readWithoutHidden reads a page without the messages that its user has hidden. It
// reads the inbox and the room concurrently, and the room a second time only if the
// page contains a hidden message.
func (s *Service) readWithoutHidden(ctx context.Context, id room.ID, h *wire.History, maxBytes int) (*wire.Page, error) {
	var wg sync.WaitGroup
	defer wg.Wait()
	inboxCtx, cancel := context.WithTimeout(ctx, hiddenTimeout)
	defer cancel()
	var hidden room.Hidden
	wg.Go(func() {
		offline := s.cfg.Router.OfflineSite(s.cfg.Router.LikelyGroup(inboxOf(id.App, h.User))) != ""
		if c, err := s.conversation(inboxCtx, id, h.User, h.Linearizable && !offline); err == nil {
			hidden = c.GetHidden()
		}
	})
	page, err := s.cfg.Router.ReadOrCached(ctx, id, h, maxBytes)
	if err != nil {
		return nil, err
	}
	wg.Wait()
	if !slices.ContainsFunc(page.Events, func(e *wire.Event) bool { return hidden.Covers(e.Seq) }) {
		return page, nil
	}
	h.Hidden = hidden
	return s.cfg.Router.ReadOrCached(ctx, id, h, maxBytes)
}

// refreshConversations updates the stale entries of an inbox page from their rooms,
// and drops those of deleted rooms. If outdated is set, any entry may be stale.
func (s *Service) refreshConversations(ctx context.Context, inbox room.ID, h *wire.History, page *wire.Page, outdated bool) {
	stored := s.badgeOf(page.Events)
	if s.cfg.Lists.Enabled() {
		hasBlocks := page.Seen.GetBlocksVersion() != 0 // stored entries ignore them
		s.cfg.Lists.Refresh(ctx, inbox, page, func(e *wire.Event) bool { return outdated || hasBlocks || needsRefresh(e) })
	} else {
		s.refreshOneByOne(ctx, inbox, page)
	}
	page.Events = slices.DeleteFunc(page.Events, func(e *wire.Event) bool { return e.Detail.GetConversation().GetDeleted() })
	if h.Newest && h.BeforeSeq == 0 { // only the first page has the badge
		page.UnreadMessages = max(page.UnreadMessages, stored) - stored + s.badgeOf(page.Events)
	}
}

// refreshOneByOne serves a cluster whose nodes may not know batches.
func (s *Service) refreshOneByOne(ctx context.Context, inbox room.ID, page *wire.Page) {
	ctx, cancel := context.WithTimeout(ctx, refreshTimeout)
	defer cancel()
	user := room.Parties(inbox.Room)[0]
	var wg sync.WaitGroup
	slots := make(chan struct{}, maxConcurrentRefreshes)
	for _, e := range page.Events {
		if !needsRefresh(e) {
			continue
		}
		slots <- struct{}{}
		wg.Go(func() {
			defer func() { <-slots }()
			c := e.Detail.Conversation
			head := &wire.History{Limit: router.HeadOnly, User: user, Conversation: c}
			current, err := s.cfg.Router.Read(ctx, room.ID{App: inbox.App, Room: c.Room}, head, 0)
			if err == nil && current.Conversation != nil {
				e.Detail.Conversation = withThreadCounts(current.Conversation, c)
			}
			c.Deleted = err == nil && current.Deleted
		})
	}
	wg.Wait()
}

// badgeOf returns what the entries of an inbox page contribute to the badge.
func (s *Service) badgeOf(entries []*wire.Event) (unread uint64) {
	now := s.cfg.Cluster.Now().UnixMilli()
	for _, e := range entries {
		if c := e.Detail.GetConversation(); c != nil && !c.Archived && c.MutedUntilMs <= now {
			unread += c.UnreadMessages
		}
	}
	return unread
}

// needsRefresh reports whether an inbox entry can be stale: its room does not fan
// out every update, it lists only some of the messages that do not count, or its last message is hidden and an earlier one may be visible.
func needsRefresh(e *wire.Event) bool {
	c := e.Detail.GetConversation()
	if c == nil || c.Role == wire.Role_ROLE_INVITED || e.Kind == wire.Kind_KIND_LATER {
		return false
	}
	return !c.Kept || c.OwnMore > 0 || c.Last == nil && len(c.Hidden) > 0 && (c.Hidden[0] > 1 || len(c.Hidden) > 2)
}

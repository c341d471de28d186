package inbox

import (
	"cmp"
	"context"
	"slices"
	"sync"

	"github.com/starling-im/starling/grant"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// threadPageMargin is the space that a page of threads needs besides them, mostly for its token.
const threadPageMargin = 1 << 10

// listThreads reads a page of a user's followed threads.
func (s *Service) listThreads(ctx context.Context, p relay.Peer, inbox room.ID, h *wire.History, maxBytes int) (*wire.Page, error) {
	if err := cmp.Or(checkThreadSelection(inbox, h.Threads), s.cfg.Router.RequireThreads()); err != nil {
		return nil, err
	}
	page, err := s.cfg.Router.Read(ctx, inbox, h, maxBytes)
	if err != nil {
		return nil, err
	}
	if page.Threads == nil { // the user has no inbox yet
		page.Threads = new(wire.ThreadPage)
		if h.Threads.Thread != 0 {
			page.Threads.Threads = []*wire.ThreadState{{Room: h.Threads.Room, Thread: h.Threads.Thread}}
		}
	}
	list := page.Threads
	s.addPreviews(ctx, p, inbox, list.Threads)
	if page.Seen.GetBlocksVersion() != 0 {
		s.dropBlockedPreviews(ctx, inbox, list.Threads)
	}
	for n := len(list.Threads) - 1; n > 0 && list.SizeVT() > maxBytes-threadPageMargin; n-- {
		list.Threads, list.NextPageToken = list.Threads[:n], router.ThreadToken(list.Threads[n-1])
	}
	return page, nil
}

func checkThreadSelection(inbox room.ID, selection *wire.ThreadSelection) error {
	if _, ok := ownerOf(inbox); !ok {
		return wire.Errorf(wire.CodeBadRequest, "followed threads are listed in a user's inbox, not in room %q", inbox.Room)
	}
	if selection.Room != "" || selection.Thread != 0 {
		if err := (room.ID{App: inbox.App, Room: selection.Room}).Validate(); err != nil {
			return wire.Errorf(wire.CodeBadRequest, "invalid room %.100q of the thread: %v", selection.Room, err)
		}
	}
	_, err := router.ParseThreadToken(selection.PageToken)
	return err
}

// addPreviews reads each thread's root and last reply as the inbox's user. It leaves out what the
// user or the token may not read, and the rooms that do not answer in time.
func (s *Service) addPreviews(ctx context.Context, p relay.Peer, inbox room.ID, threads []*wire.ThreadState) {
	ctx, cancel := context.WithTimeout(ctx, refreshTimeout)
	defer cancel()
	user := room.Parties(inbox.Room)[0]
	var wg sync.WaitGroup
	defer wg.Wait()
	slots := make(chan struct{}, maxConcurrentRefreshes)
	for _, t := range threads {
		id := room.ID{App: inbox.App, Room: t.Room}
		if !t.Following || grant.Authorize(p, "History", id) != nil {
			continue
		}
		read := func(thread, seq uint64) *wire.Event {
			if slices.Contains(t.Hidden, seq) {
				return nil
			}
			e, _ := s.cfg.Router.ReadMessage(ctx, id, user, thread, seq, t.HeadSeq) // a thread is listed without it
			return e
		}
		slots <- struct{}{}
		wg.Go(func() {
			defer func() { <-slots }()
			root := read(0, t.Thread)
			if t.Root, t.Replies = previewOf(root), root.GetFold().GetReplies(); t.LastSeq != t.Thread {
				t.LastReply = previewOf(read(t.Thread, t.LastSeq))
			}
		})
	}
}

// dropBlockedPreviews removes the previews of messages whose authors the inbox's user has blocked, or
// all of them if the block list cannot be read.
func (s *Service) dropBlockedPreviews(ctx context.Context, inbox room.ID, threads []*wire.ThreadState) {
	records, err := s.cfg.Router.Records(ctx, inbox.App, room.Parties(inbox.Room)[0], room.RecordBlocks, "", false)
	blocked := room.BlockedAuthors(records)
	for _, t := range threads {
		if err != nil || blocked.Has(t.Root.GetUser()) {
			t.Root = nil
		}
		if err != nil || blocked.Has(t.LastReply.GetUser()) {
			t.LastReply = nil
		}
	}
}

// previewOf returns the preview of a message, or nil for nil.
func previewOf(message *wire.Event) *wire.Glimpse {
	if message == nil {
		return nil
	}
	e := message.Room()
	g := e.Glimpse()
	return &wire.Glimpse{Seq: g.Seq, User: g.User, Type: g.Type, Text: g.Text, TsMs: e.TS, Preview: g.Preview, Origin: g.Origin}
}

// withThreadCounts gives an entry that its room has refreshed the counts that only the inbox knows.
// refreshed may be nil.
func withThreadCounts(refreshed, stored *wire.Conversation) *wire.Conversation {
	if refreshed != nil {
		refreshed.UnreadReplies, refreshed.UnreadThreads = stored.UnreadReplies, stored.UnreadThreads
	}
	return refreshed
}

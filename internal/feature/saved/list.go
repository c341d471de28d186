package saved

import (
	"cmp"
	"context"
	"encoding/json"
	"math"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/grant"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/internal/feature/profile/mention"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

const (
	defaultPage, maxPage = 20, 50
	maxTextBytes         = 2000
	// maxConcurrentReads limits the messages that one page reads at once, and readTimeout the wait for all.
	maxConcurrentReads, readTimeout = 10, 4 * time.Second
)

// entry is a reference with the event of its record.
type entry struct {
	reference
	record *room.Event
}

// list handles admin.SavedMessages. A cursor is the seq of a record.
func (s *service) list(ctx context.Context, p relay.Peer, a admin.SavedMessagesArgs) (page admin.SavedPage, _ error) {
	before, err := strconv.ParseUint(cmp.Or(a.Cursor, "0"), 10, 64)
	if err != nil {
		return page, wire.Errorf(wire.CodeBadRequest, "invalid cursor %.40q: pass that of the previous page", a.Cursor)
	}
	if a.Limit > maxPage {
		return page, wire.Errorf(wire.CodeBadRequest, "invalid limit %d: must be at most %d", a.Limit, maxPage)
	}
	entries, err := s.entries(ctx, p, cmp.Or(before, math.MaxUint64))
	if err != nil {
		return page, err
	}
	limit := min(len(entries), int(cmp.Or(a.Limit, defaultPage)))
	page.Messages = query.Fit(s.showAll(ctx, p, entries[:limit]))
	if n := len(page.Messages); n > 0 && n < len(entries) {
		page.Cursor = strconv.FormatUint(entries[n-1].record.Seq, 10)
	}
	return page, nil
}

// entries returns the records before a seq whose rooms the token covers, the newest first.
func (s *service) entries(ctx context.Context, p relay.Peer, before uint64) (entries []entry, _ error) {
	inbox := inboxOf(p)
	if err := s.checkTransit(inbox); err != nil {
		return nil, err
	}
	records, err := s.cfg.Router.Records(ctx, p.App, p.User, room.RecordSaved, "", !s.cfg.Router.RoomCutOff(inbox))
	for i := range records {
		e := entry{record: &records[i]}
		if json.Unmarshal([]byte(e.record.Content), &e.reference) != nil || e.Version != referenceVersion {
			return nil, wire.Errorf(wire.CodeInternal, "the saved message in event %d of %s has an unknown format", e.record.Seq, inbox.Room)
		}
		if e.record.Seq < before && grant.Authorize(p, "History", room.ID{App: p.App, Room: e.Room}) == nil {
			entries = append(entries, e)
		}
	}
	slices.SortFunc(entries, func(a, b entry) int { return cmp.Compare(b.record.Seq, a.record.Seq) })
	return entries, err
}

func (s *service) showAll(ctx context.Context, p relay.Peer, entries []entry) []admin.SavedMessage {
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	messages := make([]admin.SavedMessage, len(entries))
	var reads sync.WaitGroup
	slots := make(chan struct{}, maxConcurrentReads)
	for i, e := range entries {
		slots <- struct{}{}
		reads.Go(func() {
			defer func() { <-slots }()
			messages[i] = s.show(ctx, p, e)
		})
	}
	reads.Wait()
	return messages
}

func (s *service) show(ctx context.Context, p relay.Peer, saved entry) admin.SavedMessage {
	m := admin.SavedMessage{Room: saved.Room, Seq: saved.Seq, Saved: saved.record.TS}
	switch found, err := s.read(ctx, p, saved.reference); {
	case err != nil:
		m.State = admin.SavedUnavailable
	case found == nil:
		m.State = admin.SavedGone
	default:
		e := found.Room()
		m.User, m.TS, m.Thread = e.User, e.TS, saved.Thread
		m.Text, m.Mentions = room.Shorten(room.ReadableText(&e), maxTextBytes), mention.In(&e)
	}
	return m
}

// read returns the current version of a message, or nil if the caller cannot see it.
func (s *service) read(ctx context.Context, p relay.Peer, ref reference) (*wire.Event, error) {
	e, err := s.readOne(ctx, p, ref.Room, &wire.History{Folded: true, Thread: ref.Thread, AfterSeq: ref.Seq - 1, BeforeSeq: ref.Seq + 1})
	if e == nil {
		return nil, err
	}
	if e.Room().Kind > room.Action || e.TsMs != ref.TS || e.GetFold().GetGone() {
		return nil, nil
	}
	own, err := s.cfg.Router.Read(ctx, inboxOf(p), &wire.History{Limit: router.HeadOnly, User: p.User, Conversation: &wire.Conversation{Room: ref.Room}}, 0)
	if err != nil || room.Hidden(own.Conversation.GetHidden()).Covers(ref.Seq) {
		return nil, err
	}
	return e, nil
}

// readOne returns the first event of a range, or nil. It asks the leader, because any other replica
// may lack a deletion.
func (s *service) readOne(ctx context.Context, p relay.Peer, name string, h *wire.History) (*wire.Event, error) {
	id := room.ID{App: p.App, Room: name}
	if err := s.checkTransit(id); err != nil {
		return nil, err
	}
	if s.cfg.Router.RoomCutOff(id) {
		return nil, wire.Errorf(wire.CodeUnavailable, "room %q is unreachable", name).After(time.Second)
	}
	h.User, h.Limit, h.Linearizable = p.User, 1, true
	page, err := s.cfg.Router.Read(ctx, id, h, wire.PageBytes)
	if err != nil || len(page.Events) == 0 {
		return nil, err
	}
	return page.Events[0], nil
}

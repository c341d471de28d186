package push

import (
	"context"
	"slices"
	"time"

	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// sharedText is the last event of a notice, as its room has sent it or one recipient has read it.
type sharedText struct {
	busy    chan struct{} // a lock for the fields below
	event   *wire.Event
	read    time.Time
	changes uint32 // conversations.Service.Changes before the read
}

// A text is shared for one pace while a local replica or a feed shows its room unaltered.
// Without either, nothing would show a deletion, so it is shared for unwatchedTextLifetime.
const unwatchedTextLifetime = 100 * time.Millisecond

// keepText stores the text and the name that came with a notice.
func (s *Service) keepText(n *notice, app string, h *peerop.Handover) {
	id := room.ID{App: app, Room: n.Room}
	if h.AuthorName != nil && len(n.Messages) > 0 {
		n.names.Store(n.Messages[len(n.Messages)-1].User, sharedName{*h.AuthorName, time.Now()})
	}
	changes := s.cfg.Lists.Changes(id) // before the check, so that no event falls between the two
	if h.Text == nil || s.hasLaterEvents(id, n.Head) {
		return
	}
	plain, err := s.cfg.Keys.Decrypter(id).Encoded(h.Text)
	if err != nil {
		return
	}
	if e, err := wire.DecodeEvent(plain); err == nil {
		n.text.event, n.text.read, n.text.changes = e, time.Now(), changes
	}
}

// hasLaterEvents reports whether a local replica is past an event of a room, and so may have its deletion.
// A replica that lags counts too, because it would not show an edit in time.
// A follower is usually just short of the event. Reading the text there would cost a call to the leader.
func (s *Service) hasLaterEvents(id room.ID, seq uint64) (later bool) {
	group := s.cfg.Router.LikelyGroup(id)
	if !s.cfg.Replicas.Has(group) {
		return false
	}
	if s.cfg.Replicas.CheckRecent(group) != nil {
		return true
	}
	err := s.cfg.Replicas.Read(group, func(r consensus.Reader) {
		state, _ := room.Load(r, id)
		later = state.Head > seq
	})
	return later || err != nil
}

// isCurrent reports whether a text, which is the event seq of a room, needs no new read.
func (s *Service) isCurrent(t *sharedText, id room.ID, seq uint64) bool {
	age := time.Since(t.read)
	if s.cfg.Replicas.Has(s.cfg.Router.LikelyGroup(id)) {
		return age <= pace && t.changes == s.cfg.Lists.Changes(id)
	}
	return age <= unwatchedTextLifetime || age <= pace && s.cfg.Lists.Unaltered(id, seq)
}

// sharedName is a display name, as one recipient has read it.
type sharedName struct {
	name string
	read time.Time
}

// authorName reads a display name at most once per pace for the recipients of a notice.
func (s *Service) authorName(ctx context.Context, m *message, user string) string {
	if m.from == nil {
		return s.cfg.Profiles.Name(ctx, m.notification.App, user)
	}
	stored, _ := m.from.names.Load(user)
	if shared, known := stored.(sharedName); known && time.Since(shared.read) <= pace {
		return shared.name
	}
	name := s.cfg.Profiles.Name(ctx, m.notification.App, user)
	if ctx.Err() == nil {
		m.from.names.Store(user, sharedName{name, time.Now()})
	}
	return name
}

// text returns a message that the recipient of m may see, unless it is deleted or has expired.
func (s *Service) text(ctx context.Context, m *message, seq uint64) (e room.Event, exists bool, _ error) {
	stored, err := s.readShared(ctx, m, seq)
	if stored == nil {
		return e, false, err
	}
	e = stored.Room()
	end := expiry(&e)
	return e, end == 0 || end > s.cfg.Cluster.Now().UnixMilli(), nil
}

// readShared is readMessage, once for all who were members when a message was sent. An edit may be
// newer than a membership, so it is not shared.
func (s *Service) readShared(ctx context.Context, m *message, seq uint64) (*wire.Event, error) {
	id, reader := room.ID{App: m.notification.App, Room: m.Room}, m.notification.User
	isLast := func(other peerop.NoticeMessage) bool { return other.Seq == m.Head && other.Thread == 0 }
	if shares := m.from != nil && seq == m.Head && slices.ContainsFunc(m.from.Messages, isLast); !shares {
		return s.readMessage(ctx, id, reader, seq, m.Head)
	}
	t := &m.from.text
	select {
	case t.busy <- struct{}{}:
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	var err error
	changes, own := s.cfg.Lists.Changes(id), !s.isCurrent(t, id, seq)
	if own {
		t.event, err = s.readMessage(ctx, id, reader, seq, m.Head)
		t.changes, t.read = changes, time.Now()
	}
	e := t.event
	<-t.busy
	if own || e != nil && e.GetFold().GetVersions() == 0 {
		return e, err
	}
	return s.readMessage(ctx, id, reader, seq, m.Head)
}

// readMessage returns a message as a reader now sees it, from a replica that has reached head.
// The result is nil if the message is deleted, or the reader may not see it.
func (s *Service) readMessage(ctx context.Context, id room.ID, reader string, seq, head uint64) (*wire.Event, error) {
	read := func(folded bool, thread uint64) (*wire.Page, error) {
		h := &wire.History{User: reader, AfterSeq: seq - 1, Limit: 1, Folded: folded, Thread: thread}
		if folded {
			h.BeforeSeq = seq + 1
		}
		page, err := s.cfg.Router.Read(ctx, id, h, wire.PageBytes)
		if err == nil && page.HeadSeq < head {
			h.Linearizable = true
			return s.cfg.Router.Read(ctx, id, h, wire.PageBytes)
		}
		return page, err
	}
	page, err := read(true, 0)
	if err == nil && len(page.Events) == 0 { // a reply is folded only with its thread
		if page, err = read(false, 0); err == nil && len(page.Events) > 0 {
			page, err = read(true, page.Events[0].GetDetail().GetThread())
		}
	}
	if err != nil || len(page.Events) == 0 {
		return nil, err
	}
	if e := page.Events[0]; e.Seq == seq && !e.GetFold().GetGone() {
		return e, nil
	}
	return nil, nil
}

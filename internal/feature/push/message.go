package push

import (
	"cmp"
	"context"
	"slices"
	"time"
	"unicode/utf8"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/consumers/consumer"
	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/internal/feature/profile/mention"
	"github.com/starling-im/starling/internal/feature/push/provider"
	"github.com/starling-im/starling/internal/feature/push/setup"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// composeTimeout limits the reads for one notification. If the room does not answer, the
// notification has no text.
const composeTimeout = 3 * time.Second

// message is the notification of one change, for all devices that are due for it.
type message struct {
	room.Conversation
	overlay *overlay             // as in alert
	thread  uint64               // as in room.AlertChange
	replace bool                 // it follows the deletion of a later message
	changes uint32               // as in activeOverlay
	blocks  bool                 // as in records
	call    peerop.NoticeMessage // as in overlay

	ready        chan struct{} // closed when the fields below are set
	notification provider.Notification
	seq          uint64 // of the room's message that it shows
	expires      int64  // when that text expires, in Unix milliseconds; 0 = never
	empty        bool   // there is nothing to show
}

// startMessage composes the notification of an alert in the background.
func (s *Service) startMessage(st *inboxState, settings setup.Settings, a *alert, quiet bool) *message {
	inbox, user := st.key, ownerOf(st.key.ID)
	m := &message{Conversation: a.Conversation, overlay: a.overlay, thread: a.Thread, replace: a.replace, ready: make(chan struct{}), notification: provider.Notification{
		App: inbox.ID.App, User: user, Room: a.Room, Seq: a.Head, Tag: deviceKey(settings.DeviceKey).tag(user, topic(a.Room, a.Thread)),
		Thread: a.Thread, Clear: a.clear, Quiet: quiet,
	}}
	if m.blocks = st.records.blocks; a.overlay != nil {
		m.changes = st.active[a.Room].changes
	}
	if a.clear {
		close(m.ready)
		return m
	}
	m.call = a.call
	s.cfg.Tasks.Go(func() {
		defer close(m.ready)
		ctx, cancel := context.WithTimeout(s.cfg.Tasks.Context(), composeTimeout)
		defer cancel()
		s.compose(ctx, inbox, s.privacy(ctx, settings, inbox, m.Room), m)
	})
	return m
}

// RingTime is how long a call rings.
const RingTime = 45 * time.Second

// ringLeft returns how much longer a call rings, or 0. A late ring is an ordinary message.
func ringLeft(call peerop.NoticeMessage, wall time.Time) time.Duration {
	left := RingTime - max(0, wall.Sub(time.UnixMilli(call.TS)))
	if call.Call != room.CallStarted || left < time.Second {
		return 0
	}
	return left
}

// unchanged reports whether an inbox is known to be as it was when a message's entry was read.
func (s *Service) unchanged(inbox room.ID, m *message) bool {
	return m.overlay != nil && m.changes == s.cfg.Lists.Changes(inbox)
}

// compose fills in the newest alerting message that is still there, as far as privacy allows.
func (s *Service) compose(ctx context.Context, inbox consumer.Key, privacy string, m *message) {
	n := &m.notification
	n.Invitation = m.Role == room.Invited
	candidates, left := m.Alerts, ringLeft(m.call, s.cfg.Cluster.Now())
	if left > 0 { // later messages must not replace a ring
		candidates = append(slices.Clone(candidates), m.call.Seq)
	}
	for _, seq := range slices.Backward(candidates) {
		var e room.Event
		if m.Last.Seq == seq {
			e.User = m.Last.User
		}
		// The inbox's own preview can be behind a deletion, so texts come from the room.
		if !n.Invitation && (privacy == admin.PushPrivacyText || privacy == admin.PushPrivacySender && e.User == "") {
			stored, exists, err := s.readMessage(ctx, room.ID{App: n.App, Room: m.Room}, n.User, seq, m.Head)
			if err == nil && !exists {
				continue
			}
			if err == nil {
				e = stored
			}
		}
		if (m.blocks || !s.unchanged(inbox.ID, m)) && s.isBlocked(inbox, e.User) {
			continue
		}
		if m.seq, n.Seq = seq, seq; m.replace && len(m.Own) > 0 { // devices ignore a lower seq than the one they show
			n.Seq = max(seq, m.Own[len(m.Own)-1])
		}
		if m.replace && m.thread != 0 { // a thread does not list its deleted replies
			n.Seq = m.Head
		}
		if seq == m.call.Seq && left > 0 {
			n.Call, n.Lifetime = "ringing", left
		} else if seq == m.call.Seq && m.call.Call == room.CallMissed {
			n.Call = room.CallMissed
		}
		s.describe(ctx, privacy, m, &e)
		return
	}
	m.empty = true
}

// describe fills in the texts of the notification about e, which may have only its author.
func (s *Service) describe(ctx context.Context, privacy string, m *message, e *room.Event) {
	n := &m.notification
	if e.Detail != nil {
		n.Thread = e.Detail.Thread
	}
	if privacy != admin.PushPrivacyNone {
		if n.Sender = e.User; e.User != "" {
			n.SenderName = cmp.Or(s.cfg.Profiles.Name(ctx, n.App, e.User), mention.Unnamed(e.User))
		}
		n.RoomTitle = room.Shorten(m.Title, room.GlimpseBytes-utf8.UTFMax) // the inbox may have cut a longer one
	}
	// The sender comes first, because screens cut a long title.
	if n.Title = cmp.Or(n.SenderName, n.RoomTitle); n.SenderName != "" && n.RoomTitle != "" {
		n.Title += " · " + n.RoomTitle
	}
	switch {
	case n.Invitation && n.Sender == "":
		n.Body = "New invitation"
	case n.Invitation:
		n.Body = "Invited you to join"
	case privacy == admin.PushPrivacyText && e.Seq != 0:
		n.Body, m.expires = s.cfg.Profiles.WithNames(ctx, n.App, room.ReadableText(e), mention.In(e)), expiry(e)
	}
}

// expiry returns when a message's text expires, in Unix milliseconds, or 0.
func expiry(e *room.Event) int64 {
	if e.Detail == nil || e.Detail.TTL == 0 {
		return 0
	}
	return e.TS + int64(e.Detail.TTL)*1000
}

// privacy returns the privacy level of a conversation.
func (s *Service) privacy(ctx context.Context, settings setup.Settings, inbox consumer.Key, name string) string {
	if settings.Privacy != "" {
		return settings.Privacy
	}
	state := s.cfg.Cluster.State()
	if s.cfg.Keys.Ring().Has(inbox.ID.App, s.cfg.Cluster.Now()) {
		return admin.PushPrivacyNone
	}
	if !slices.ContainsFunc(state.Groups(), isRegionBound) {
		return admin.PushPrivacyText
	}
	location, err := s.cfg.Router.Find(ctx, room.ID{App: inbox.ID.App, Room: name})
	if group, known := state.Group(location.Group); err != nil || !known || isRegionBound(group) {
		return admin.PushPrivacyNone
	}
	return admin.PushPrivacyText
}

func isRegionBound(g directory.Group) bool { return len(g.Allow)+len(g.Forbid) > 0 }

// isBlocked reports whether the owner of an inbox has blocked a user, perhaps after the message came.
func (s *Service) isBlocked(inbox consumer.Key, user string) (blocked bool) {
	_ = s.cfg.Replicas.Read(inbox.Group, func(r consensus.Reader) { // finalCheck notices an unreadable group
		_, blocked = room.RecordOf(r, replica.DecodeEvent, inbox.ID, room.RecordBlocks, user)
	})
	return blocked
}

// readMessage returns a message as a reader now sees it, from a replica that has reached head.
// exists is false if the message is deleted or expired, or the reader may not see it.
func (s *Service) readMessage(ctx context.Context, id room.ID, reader string, seq, head uint64) (e room.Event, exists bool, _ error) {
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
	if err != nil || len(page.Events) == 0 || page.Events[0].Seq != seq || page.Events[0].GetFold().GetGone() {
		return e, false, err
	}
	e = page.Events[0].Room()
	end := expiry(&e)
	return e, end == 0 || end > s.cfg.Cluster.Now().UnixMilli(), nil
}

package push

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"
	"unicode/utf8"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/internal/core/consumers/consumer"
	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/internal/core/residency"
	"github.com/starling-im/starling/internal/feature/profile/mention"
	"github.com/starling-im/starling/internal/feature/push/provider"
	"github.com/starling-im/starling/internal/feature/push/setup"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/internal/tasks"
	"github.com/starling-im/starling/room"
)

const (
	// composeTimeout limits the reads for one notification.
	composeTimeout = 3 * time.Second
	// If its room does not answer, a notification is postponed up to maxPostponements times, and then
	// sent without text. A ring and its end are never postponed.
	maxPostponements, postponeDelay = 10, 3 * time.Second
)

// message is the notification of one change for one device.
type message struct {
	room.Conversation
	change *change // nil for a badge; guarded by inboxState.visiting
	// These are copies from the change.
	version, thread uint64
	replace         bool
	removal, rung   bool
	repeated        bool // this version was postponed before
	call            peerop.NoticeMessage
	from            *notice
	blocks          uint64 // as in records
	postponements   int    // as in progress

	notification provider.Notification
	seq          uint64 // of the room's message that it shows
	expires      int64  // when that text expires, in Unix milliseconds; 0 = never
	empty        bool   // there is nothing to show
	postponed    bool   // its room did not answer, and is asked again
}

// record notes that a device has the message or, if retryAt is not zero, when it may get it again.
func (m *message) record(d *deviceState, retryAt time.Time) {
	if m.change == nil {
		return
	}
	p := progress{version: m.version, retryAt: retryAt, pushed: m.change.devices[d.name].pushed}
	if retryAt.IsZero() && !m.empty {
		p.pushed = m.seq
		d.noteShown(m.change.topic, m.seq)
	}
	if m.postponed {
		p.postponements = m.postponements + 1
		p.retryAt = latest(retryAt, time.Now().Add(postponeDelay))
	}
	m.change.devices[d.name] = p
}

// newMessage returns the notification of a change, without its texts.
func newMessage(st *inboxState, settings setup.Settings, c *change, d *deviceState) *message {
	inbox, user, previous := st.key, ownerOf(st.key.ID), c.devices[d.name]
	m := &message{
		Conversation: c.conversation(), change: c, version: c.version, thread: c.thread, call: c.shownCall(), from: c.from,
		replace: c.removal || lastOf(c.deleted) > lastOf(c.alerts), blocks: st.records.blocks, postponements: previous.postponements,
		removal: c.removal, rung: c.rung, repeated: previous.version == c.version && previous.postponements > 0,
	}
	m.notification = provider.Notification{
		App: inbox.ID.App, User: user, Room: c.room, Seq: m.Head, Tag: deviceKey(settings.DeviceKey).tag(user, c.name()),
		Thread: c.thread, Clear: c.clear, Quiet: c.quiet(d),
	}
	return m
}

// composeAll reads the texts of a delivery, concurrently because a room may not answer.
func (s *Service) composeAll(ctx context.Context, job *delivery) {
	ctx, cancel := context.WithTimeout(ctx, composeTimeout)
	defer cancel()
	var reads sync.WaitGroup
	for i, m := range job.messages {
		read := func() {
			tasks.GrowStack()
			s.compose(ctx, job.inbox.key, s.privacy(ctx, job.settings, job.inbox.key, m.Room), m)
		}
		switch {
		case m.notification.Clear:
		case i < len(job.messages)-1:
			reads.Go(read)
		default:
			read()
		}
	}
	reads.Wait()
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
			stored, exists, err := s.text(ctx, m, seq)
			switch {
			case exists:
				e = stored
			case err == nil:
				continue
			case left > 0, m.rung, m.postponements >= maxPostponements: // it is sent without text
			case m.removal && !m.repeated: // the deleted text goes now, and the earlier one follows
				m.postponed = true
			default:
				m.empty, m.postponed = true, true
				return
			}
		}
		if m.blocks != 0 && s.isBlocked(inbox, e.User) {
			continue
		}
		if m.seq, n.Seq = seq, seq; m.replace && len(m.Own) > 0 { // devices ignore a lower seq than the one they show
			n.Seq = max(seq, m.Own[len(m.Own)-1])
		}
		if m.replace && m.thread != 0 { // a thread does not list its deleted replies
			n.Seq = m.Head
		}
		if seq == m.call.Seq && left > 0 {
			n.Call, n.Lifetime = provider.Ringing, left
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
			n.SenderName = cmp.Or(s.authorName(ctx, m, e.User), mention.Unnamed(e.User))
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
	if !residency.InUse(state) {
		return admin.PushPrivacyText
	}
	location, err := s.cfg.Router.Find(ctx, room.ID{App: inbox.ID.App, Room: name})
	if err != nil || !residency.MayPush(state, inbox.ID.App, name, location.Group) {
		return admin.PushPrivacyNone
	}
	return admin.PushPrivacyText
}

// showsText reports whether the privacy level of an app's conversations can be that of texts.
func (s *Service) showsText(app string) bool {
	settings, _ := s.cfg.Setup.Settings(app)
	if settings.Privacy != "" {
		return settings.Privacy == admin.PushPrivacyText
	}
	return !s.cfg.Keys.Ring().Has(app, s.cfg.Cluster.Now())
}

// isBlocked reports whether the owner of an inbox has blocked a user, perhaps after the message came.
func (s *Service) isBlocked(inbox consumer.Key, user string) (blocked bool) {
	_ = s.cfg.Replicas.Read(inbox.Group, func(r consensus.Reader) { // an unreadable group loses its leader
		_, blocked = room.RecordOf(r, replica.DecodeEvent, inbox.ID, room.RecordBlocks, user)
	})
	return blocked
}

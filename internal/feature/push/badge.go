package push

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/internal/feature/conversations"
	"github.com/starling-im/starling/internal/feature/push/provider"
	"github.com/starling-im/starling/internal/feature/push/setup"
	"github.com/starling-im/starling/room"
)

// badgeTopic gives a push that only sets the badge a tag that no notification has.
const badgeTopic = "\nbadge"

// recount is a reason to check a device's badge.
type recount struct {
	event uint64 // the inbox's cursor stays before it; 0 = no reason
	at    time.Time
	// counted reports that a badge which this leader does not know is probably too high, and raised
	// that a mute has ended. Otherwise a badge rises only with a notification.
	counted, raised bool
}

// deletion is a room's event that may lower the badge. The room's cursor stays before it until
// all devices are recounted, or it expires.
type deletion struct {
	room    string
	event   uint64
	expires time.Time
}

// noteRecount makes the devices that can get a silent push check their badge.
func (st *inboxState) noteRecount(inbox *snapshot, now time.Time) {
	for _, d := range inbox.devices {
		r := &st.devices[d.name].recount
		if now.Sub(r.at) > maxAge {
			*r = recount{}
		}
		if inbox.lowered != 0 && d.AcceptsClear() {
			*r = recount{cmp.Or(r.event, inbox.lowered), now, r.counted || inbox.recount.counted, r.raised || inbox.recount.raised}
		}
	}
}

// wrongBadge reports whether a device needs a push for its badge alone. If not, its recount ends,
// unless the count lacks a deletion.
func (s *Service) wrongBadge(ctx context.Context, st *inboxState, inbox *snapshot, d device) (wrong bool) {
	ds := st.devices[d.name]
	switch r := ds.recount; {
	case r.event == 0:
	case ds.badge == nil:
		wrong = r.counted || r.raised
	case *ds.badge > 0 || r.raised:
		badge := int(s.unread(ctx, st, inbox).Badge)
		if d.ThreadBadge {
			_ = s.cfg.Replicas.Read(st.key.Group, func(r consensus.Reader) { // finalCheck notices an unreadable group
				badge += int(room.ThreadBadge(r, replica.DecodeEvent, st.key.ID, s.cfg.Cluster.Now().UnixMilli()))
			})
		}
		wrong = badge < *ds.badge || r.raised && badge > *ds.badge
		if inbox.unread.Stale && len(st.deletions) > 0 {
			return wrong
		}
	}
	if !wrong {
		ds.recount = recount{}
	}
	return wrong
}

// unread counts the user's messages, once for each visit.
func (s *Service) unread(ctx context.Context, st *inboxState, inbox *snapshot) *conversations.Unread {
	if inbox.unread == nil {
		unread, _ := s.cfg.Lists.Unread(ctx, st.key.Group, st.key.ID, inbox.head, st.recent())
		inbox.unread = &unread
	}
	return inbox.unread
}

func (s *Service) hasUnread(ctx context.Context, st *inboxState, inbox *snapshot, name string) bool {
	return slices.Contains(s.unread(ctx, st, inbox).Rooms, name)
}

// recent returns what the badge must count although this node's replicas may lack it.
func (st *inboxState) recent() (recent []conversations.Recent) {
	for name, o := range st.active {
		unread := o.alerts()
		if o.last.OnlyInThread && o.last.Seq == lastOf(unread) {
			unread = unread[:len(unread)-1]
		}
		recent = append(recent, conversations.Recent{Room: name, Unread: unread, Deletion: o.deletion})
	}
	for _, d := range st.deletions {
		recent = append(recent, conversations.Recent{Room: d.room, Deletion: d.event})
	}
	return recent
}

// badgeMessage returns a push that clears nothing.
func badgeMessage(inbox room.ID, settings setup.Settings) *message {
	user := ownerOf(inbox)
	m := &message{ready: make(chan struct{}), notification: provider.Notification{
		App: inbox.App, User: user, Tag: deviceKey(settings.DeviceKey).tag(user, badgeTopic), Clear: true,
	}}
	close(m.ready)
	return m
}

package push

import (
	"cmp"
	"context"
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
func (st *inboxState) noteRecount(why recount) {
	for _, d := range st.devices {
		d.noteRecount(why)
	}
}

func (d *deviceState) noteRecount(why recount) {
	if r := d.recount; why.event != 0 && d.AcceptsClear() {
		d.recount = recount{cmp.Or(r.event, why.event), time.Now(), r.counted || why.counted, r.raised || why.raised}
	}
}

// wrongBadge reports whether a device needs a push for its badge alone. If not, its recount ends,
// unless the count lacks a deletion.
func (s *Service) wrongBadge(ctx context.Context, st *inboxState, d *deviceState) (wrong bool) {
	switch r := d.recount; {
	case r.event == 0, time.Since(r.at) > maxAge:
	case d.badge == nil:
		wrong = r.counted || r.raised
	case *d.badge > 0 || r.raised:
		badge, stale, _ := s.badge(ctx, d.device, st.unreadQuery())
		wrong = badge < *d.badge || r.raised && badge > *d.badge
		if stale && len(st.deletions) > 0 {
			return wrong
		}
	}
	if !wrong {
		d.recount = recount{}
	}
	return wrong
}

// badge returns a device's badge. The other values are as for conversations.Service.Unread.
func (s *Service) badge(ctx context.Context, d device, q conversations.UnreadQuery) (badge int, stale, allRead bool) {
	unread, derived := s.cfg.Lists.Unread(ctx, q)
	if d.ThreadBadge {
		_ = s.cfg.Replicas.Read(q.Group, func(r consensus.Reader) { // an unreadable group loses its leader
			unread.Badge += room.ThreadBadge(r, replica.DecodeEvent, q.Inbox, s.cfg.Cluster.Now().UnixMilli())
		})
	}
	return int(unread.Badge), unread.Stale, derived && len(unread.Rooms) == 0
}

func (st *inboxState) unreadQuery() conversations.UnreadQuery {
	return conversations.UnreadQuery{Group: st.key.Group, Inbox: st.key.ID, Head: st.head, Recent: st.recent()}
}

// recent returns what the badge must count although this node's replicas may lack it.
func (st *inboxState) recent() (recent []conversations.Recent) {
	for _, c := range st.changes {
		unread := c.alerts
		if c.last.OnlyInThread && c.last.Seq == lastOf(unread) {
			unread = unread[:len(unread)-1]
		}
		if c.thread == 0 {
			recent = append(recent, conversations.Recent{Room: c.room, Unread: unread, Deletion: c.deletion})
		}
	}
	for _, d := range st.deletions {
		recent = append(recent, conversations.Recent{Room: d.room, Deletion: d.event})
	}
	return recent
}

// badgeMessage returns a push that clears nothing.
func badgeMessage(inbox room.ID, settings setup.Settings) *message {
	user := ownerOf(inbox)
	return &message{notification: provider.Notification{
		App: inbox.App, User: user, Tag: deviceKey(settings.DeviceKey).tag(user, badgeTopic), Clear: true,
	}}
}

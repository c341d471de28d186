package push

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/room"
)

// entryUpdate is a stored entry that has changed since the last visit.
type entryUpdate struct {
	room.Conversation
	seq         uint64 // of the inbox event
	ts          int64
	reads, mute bool // it may have moved the read position, or begun or ended a mute
}

// readUpdates returns the entries that the inbox events in (after, head] have changed, and the first
// of those events that may have lowered the badge, or 0.
func readUpdates(r room.Reader, decode replica.Decoder, inbox room.ID, after, head uint64) (updates []entryUpdate, lowered uint64) {
	replaced := false // such a mark no longer names its room
	room.Visit(r, inbox, after, int(head-after), func(b []byte) {
		e, _ := decode(b)
		u := entryUpdate{seq: e.Seq, ts: e.TS}
		if e.Detail == nil || e.Detail.Conversation == nil {
			replaced = replaced || e.Kind == room.Mark
		} else if e.Kind == room.News || e.Kind == room.Mark {
			u.Conversation = *e.Detail.Conversation
			u.reads, u.mute = isRead(e.Detail.Key) || replaced && u.Read > 0, isMute(e.Detail.Key) || replaced && u.Quiet(e.TS)
			updates = append(updates, u)
		}
		if replaced || u.reads || u.mute || u.Over() || e.Kind == room.ReadThread {
			lowered = cmp.Or(lowered, e.Seq)
		}
	})
	return updates, lowered
}

func isRead(mark string) bool { return mark == room.MarkRead || mark == room.MarkHidden }

func isMute(mark string) bool { return mark == room.MarkMuted || mark == room.MarkArchived }

// applyOverlays brings the overlays up to a snapshot, and returns the changes to deliver.
func (s *Service) applyOverlays(ctx context.Context, st *inboxState, inbox *snapshot) []change {
	wall := s.cfg.Cluster.Now()
	for _, u := range inbox.updates {
		i := slices.IndexFunc(inbox.changes, func(c change) bool { return c.Room == u.Room && c.Thread == 0 && c.AlertsChanged > st.scanned })
		if i >= 0 {
			st.applyStored(inbox.changes[i], wall)
		}
		if i >= 0 || u.reads || u.mute || u.Over() || st.overlays[u.Room] != nil {
			s.applyUpdate(ctx, st, inbox, u)
		}
	}
	for _, n := range inbox.notices {
		st.applyNotice(inbox, n, wall)
	}
	st.scanned = inbox.head
	threads := slices.DeleteFunc(inbox.changes, func(c change) bool { return c.Thread == 0 })
	return append(threads, st.overlayChanges()...)
}

// applyStored applies a change of an entry's stored alerts.
func (st *inboxState) applyStored(c change, wall time.Time) {
	o, isNew := st.overlayOf(&c.Conversation, c.Epoch)
	a := st.setAlerts(o, &c.Conversation, o.merged(&c.Conversation, nil), c.TS, isNew)
	if a == nil {
		return
	}
	if a.inboxEvent = c.AlertsChanged; isNew {
		a.removal, o.shown = c.removal, len(c.Alerts) != 1 || c.removal || wall.Sub(time.UnixMilli(c.TS)) > freshFor
	}
	if len(c.Alerts) > 0 && !a.removal {
		o.unsure, o.shown, a.bulk = false, o.shown || o.unsure && c.Unreads() > 1, false
	}
}

// applyUpdate ends the alerts that an update has read or deleted, and notes its effect on the badge.
func (s *Service) applyUpdate(ctx context.Context, st *inboxState, inbox *snapshot, u entryUpdate) {
	c := &u.Conversation
	o, _ := st.overlayOf(c, c.Epoch)
	alerts := o.merged(c, nil)
	inDoubt := o.unsure && len(alerts) == 0 && (u.reads || c.Over())
	o.shown = o.shown || inDoubt
	if a := st.setAlerts(o, c, alerts, u.ts, inDoubt); a != nil {
		a.inboxEvent = min(u.seq, cmp.Or(inbox.lowered, u.seq))
	}
	if inDoubt {
		o.unsure = !c.Over() && s.hasUnread(ctx, st, inbox, c.Room)
	}
	if u.mute && s.hasUnread(ctx, st, inbox, c.Room) {
		inbox.recount.raised = inbox.recount.raised || !c.Quiet(u.ts)
		inbox.recount.counted = inbox.recount.counted || o.unsure || o.shown
	}
	inbox.recount.counted = inbox.recount.counted || u.reads && o.shown && len(alerts) > 0
}

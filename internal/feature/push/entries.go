package push

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/room"
)

// storedChange is a topic whose stored alerts have changed.
type storedChange struct {
	room.AlertChange
	removal bool // it only removed the newest alert; false if that is unknown
}

// entryUpdate is a stored entry that has changed.
type entryUpdate struct {
	room.Conversation
	seq         uint64 // of the inbox event
	ts          int64
	reads, mute bool // it may have moved the read position, or begun or ended a mute
}

func (u *entryUpdate) mayLowerBadge() bool { return u.reads || u.mute || u.Over() }

func isRead(mark string) bool { return mark == room.MarkRead || mark == room.MarkHidden }

func isMute(mark string) bool { return mark == room.MarkMuted || mark == room.MarkArchived }

// readEvents reads what the inbox's new events have changed. In the first read, these are its backlog.
func (inbox *snapshot) readEvents(r room.Reader, decode replica.Decoder, st *inboxState) (hasRecord bool) {
	id, after := st.key.ID, st.head
	if after == 0 {
		after = inbox.head
		if backlog, ok := room.Backlog(r, consumerName, id); ok {
			after = max(backlog.After, st.delivered)
		}
		st.delivered = after
	}
	if after >= inbox.head {
		return false
	}
	replaced := false // such a mark no longer names its room
	silent := map[uint64]bool{}
	room.Visit(r, id, after, int(inbox.head-after), func(b []byte) {
		e, _ := decode(b)
		u, d := entryUpdate{seq: e.Seq, ts: e.TS}, cmp.Or(e.Detail, &room.Detail{})
		silent[e.Seq], hasRecord = d.Silent, hasRecord || e.Kind == room.Record
		if d.Conversation == nil {
			replaced = replaced || e.Kind == room.Mark
		} else if e.Kind == room.News || e.Kind == room.Mark {
			u.Conversation = *d.Conversation
			u.reads = isRead(d.Key) || replaced && u.Read > 0
			u.mute = isMute(d.Key) || replaced && u.Quiet(e.TS)
			inbox.updates = append(inbox.updates, u)
		}
		hidesUnread := e.Kind == room.ReadThread || e.Kind == room.Record && d.Key == room.RecordBlocks
		if replaced || u.mayLowerBadge() || hidesUnread {
			inbox.lowered = cmp.Or(inbox.lowered, e.Seq)
		}
	})
	for _, c := range append(room.AlertChanges(r, decode, id, after, inbox.head), room.ThreadAlertChanges(r, decode, id, after, inbox.head)...) {
		inbox.stored = append(inbox.stored, storedChange{c, silent[c.AlertsChanged]})
	}
	inbox.threads = map[*topic]room.Conversation{}
	for key, c := range st.changes {
		if key.thread != 0 {
			inbox.threads[c.topic] = room.AlertsOf(r, decode, id, key.room, key.thread)
		}
	}
	return hasRecord
}

// applyEvents updates the topics from the inbox's events, and notes their effect on the badge.
func (s *Service) applyEvents(ctx context.Context, st *inboxState, inbox *snapshot, wall time.Time) {
	derived := s.cfg.Lists.Enabled()
	for i := range inbox.stored {
		st.applyStored(&inbox.stored[i], derived, wall)
	}
	for t, entry := range inbox.threads {
		t.merge(&entry, nil)
	}
	unreadRooms := sync.OnceValue(func() []string {
		unread, _ := s.cfg.Lists.Unread(ctx, st.unreadQuery())
		return unread.Rooms
	})
	for _, u := range inbox.updates {
		if st.topics[topicKey{room: u.Room}] == nil && !(derived && u.mayLowerBadge()) {
			continue
		}
		hasUnread := func() bool { return slices.Contains(unreadRooms(), u.Room) }
		t := st.applyUpdate(&u, min(u.seq, cmp.Or(inbox.lowered, u.seq)), hasUnread, wall)
		if derived && u.mute && hasUnread() {
			st.noteRecount(recount{event: inbox.lowered, raised: !u.Quiet(u.ts), counted: t.display != displayBlank})
		}
		if readInPart := u.reads && len(t.alerts) > 0; derived && readInPart {
			st.noteRecount(recount{event: inbox.lowered, counted: t.counted()})
		}
	}
	if derived {
		st.noteRecount(recount{event: inbox.lowered})
	}
}

// applyStored applies a change of stored alerts. Unless lists are derived, there are no others.
func (st *inboxState) applyStored(stored *storedChange, derived bool, wall time.Time) {
	t, isNew := st.topicOf(topicKey{stored.Room, stored.Thread}, &stored.Conversation, stored.Epoch)
	was := t.merge(&stored.Conversation, nil)
	onlyStored, removal := !derived || t.thread != 0, lastOf(t.alerts) < was
	if isNew || onlyStored {
		removal = removal || stored.removal
	} else if lastOf(t.alerts) == was {
		return
	}
	c := st.begin(t, removal, stored.TS, wall)
	c.inboxEvent = stored.AlertsChanged
	isFirst := len(t.alerts) == 1 && !removal && wall.Sub(time.UnixMilli(stored.TS)) <= freshFor
	if onlyStored {
		t.resolve(!isFirst)
	} else if len(stored.Alerts) > 0 && !removal {
		t.resolve(!isFirst || stored.Unreads() > 1)
		c.bulk = false
	}
}

// applyUpdate ends the alerts that an update has read or deleted. The inbox's cursor stays before event.
func (st *inboxState) applyUpdate(u *entryUpdate, event uint64, hasUnread func() bool, wall time.Time) *topic {
	t, _ := st.topicOf(topicKey{room: u.Room}, &u.Conversation, u.Epoch)
	was := t.merge(&u.Conversation, nil)
	ends := (u.reads || u.Over()) && !st.allRead
	clearsUnknown := ends && t.display == displayUnknown && len(t.alerts) == 0
	if last := lastOf(t.alerts); last != was || clearsUnknown {
		st.begin(t, last < was, u.ts, wall).inboxEvent = event
	}
	if clearsUnknown && (u.Over() || !hasUnread()) {
		t.resolve(true)
	}
	return t
}

package push

import (
	"cmp"
	"slices"
	"time"

	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/internal/feature/push/announce"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/room"
)

// entryTimeout is how long a notice waits for the inbox to list its room. An update that takes
// longer is a retry, and brings the alerts with it.
const entryTimeout = 10 * time.Second

// userNotice is the part of a notice that concerns one user.
type userNotice struct {
	receipt
	entry             room.Conversation
	wanted            bool // the user's level is "all"
	audible           bool // it is not "none", and the conversation is not muted
	messages, deleted []peerop.NoticeMessage
}

// readNotice applies a user's choices to a notice. It returns false if the notice must wait.
func readNotice(r room.Reader, decode replica.Decoder, inbox room.ID, from receipt, own *records, now int64) (userNotice, bool) {
	n, user := userNotice{receipt: from}, ownerOf(inbox)
	n.entry, _ = room.ConversationOf(r, decode, inbox, n.notice.Room)
	c := &n.entry
	if c.Role < room.Member {
		return n, c.Head >= n.head || time.Since(n.received) >= entryTimeout
	}
	seemsRead := slices.ContainsFunc(n.notice.Messages, func(m peerop.NoticeMessage) bool { return m.Seq <= c.Read })
	if c.Epoch < n.epoch && seemsRead && time.Since(n.received) < entryTimeout { // the room is correcting the position
		return n, false
	}
	irrelevant := func(m peerop.NoticeMessage) bool {
		return m.Event <= n.finished || m.Seq <= c.Read || m.User == user || m.OnlyInThread && !n.mentionedBy(m)
	}
	n.deleted = slices.DeleteFunc(slices.Clone(n.notice.Deleted), irrelevant)
	level := cmp.Or(own.preferences.level, n.notice.Level)
	n.wanted, n.audible = c.Notifies(0, level), cmp.Or(c.Notify, level) != room.NotifyNone && !c.Quiet(now)
	if !n.audible {
		return n, true
	}
	for _, m := range n.notice.Messages {
		skip := irrelevant(m) || !n.wanted && !n.mentionedBy(m)
		if !skip && own.blocks {
			_, skip = room.RecordOf(r, replica.DecodeEvent, inbox, room.RecordBlocks, m.User)
		}
		if !skip && m.Thread != 0 && n.notice.Members > room.KeptMembers { // there the thread alerts its followers
			thread, _ := room.ThreadOf(r, replica.DecodeEvent, inbox, c.Room, m.Thread)
			skip = thread.Following
			if !skip && slices.Contains(m.Involved, user) && now-m.TS < entryTimeout.Milliseconds() { // the follow may be on its way
				return n, false
			}
		}
		if !skip {
			n.messages = append(n.messages, m)
		}
	}
	return n, true
}

// applyNotice adds a notice to the overlay of its room, and notes its effect on the badge.
func (st *inboxState) applyNotice(inbox *snapshot, n userNotice, wall time.Time) {
	c := &n.entry
	if c.Role < room.Member {
		return
	}
	o, _ := st.overlayOf(c, n.epoch)
	if o.epoch > n.epoch {
		return
	}
	var raised []uint64
	var firstDeletion uint64
	var last, deleted peerop.NoticeMessage
	for _, m := range n.deleted {
		if m.Event > o.head {
			deleted, o.deleted, o.deletion = m, append(o.deleted, m.Seq), max(o.deletion, m.Event)
			firstDeletion = min(cmp.Or(firstDeletion, m.Event), m.Event)
		}
	}
	ringEnds := o.call.Call == room.CallStarted && slices.Contains(o.deleted, o.call.Seq)
	if ringEnds || len(n.messages) > 0 && n.head > o.head && ringLeft(o.call, wall) == 0 {
		o.call = peerop.NoticeMessage{}
	}
	for _, m := range n.messages {
		if m.Event > o.head && (m.Call != "" || !listed(o.alerts(), m.Seq)) {
			last, raised = m, append(raised, m.Seq)
			if m.Call != "" {
				o.call = m
			}
			if n.mentionedBy(m) {
				o.mentions = newest(append(o.mentions, m.Seq))
			}
		}
	}
	alerts := o.merged(c, raised)
	rings := slices.Contains(alerts, last.Seq) && (last.Seq == lastOf(alerts) || last.Event > lastOf(alerts)) // the latter ends a stream
	inDoubt := o.unsure && n.wanted && !c.Quiet(deleted.TS) && deleted.Seq > max(lastOf(alerts), n.remaining(ownerOf(st.key.ID)))
	inDoubt = inDoubt || o.unsure && n.audible && !n.wanted && n.mentionedBy(deleted) && deleted.Seq > lastOf(alerts)
	if rings && o.unsure { // the new notification replaces any other
		othersUnread := last.Count > c.ReadCount+uint64(len(c.Own))+1
		o.unsure, o.shown = false, o.shown || othersUnread || wall.Sub(time.UnixMilli(last.TS)) > freshFor
	}
	showsDeleted := deleted.Seq != 0 && st.active[c.Room] == nil && o.sent < lastOf(alerts) && slices.Contains(o.deleted, o.sent)
	o.head, o.deleted, o.shown = max(o.head, n.head), newest(o.deleted), o.shown || inDoubt
	a := st.setAlerts(o, c, alerts, cmp.Or(max(last.TS, deleted.TS), wall.UnixMilli()), rings || inDoubt || showsDeleted || ringEnds)
	if deleted.Seq != 0 && !c.Quiet(deleted.TS) { // no other push may follow, or its badge may lack the deletion
		inbox.lowered, inbox.unread = cmp.Or(inbox.lowered, inbox.head+1), nil
		inbox.recount.counted = inbox.recount.counted || a == nil && (o.shown || o.unsure && n.wanted)
		st.deletions = append(st.deletions, deletion{c.Room, o.deletion, time.Now().Add(storeAfter)})
	}
	if begun := st.active[c.Room]; a == nil && begun != nil && begun.removal && deleted.Seq > lastOf(alerts) {
		a = begun // an inbox update brought the deletion first, but a new leader would ignore that
	}
	switch {
	case a == nil:
		return
	case rings:
		a.last, a.roomEvent, a.withdrawal, a.removal = last, last.Event, 0, false
	default:
		a.roomEvent, a.removal = cmp.Or(a.roomEvent, deleted.Event), true
		a.withdrawal = cmp.Or(a.withdrawal, firstDeletion)
	}
	a.title, a.bulk = n.notice.Title, n.notice.Members > announce.BulkMembers
}

func (n userNotice) mentionedBy(m peerop.NoticeMessage) bool {
	return m.Everyone != 0 && n.entry.Role >= m.Everyone
}

// remaining returns the last message that is neither deleted nor a user's own, or 0.
func (n userNotice) remaining(user string) uint64 {
	for _, m := range n.notice.Remaining {
		if m.User != user {
			return m.Seq
		}
	}
	return 0
}

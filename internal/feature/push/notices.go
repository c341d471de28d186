package push

import (
	"cmp"
	"slices"
	"time"

	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/internal/feature/conversations/notify"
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
	messages, deleted []peerop.NoticeMessage
	// alerted is the last deleted message that would alert the user, or 0.
	alerted uint64
	// remaining is the last such message that is known to be left, if any.
	remaining peerop.NoticeMessage
}

// read applies a user's choices to the notice. It returns false if the notice must wait.
func (n *userNotice) read(r room.Reader, inbox room.ID, own *records, now int64) bool {
	c, mayWait := &n.entry, time.Since(n.received) < entryTimeout
	if c.Role < room.Member {
		return c.Head >= n.head || !mayWait
	}
	seemsRead := slices.ContainsFunc(n.notice.Messages, func(m peerop.NoticeMessage) bool { return m.Seq <= c.Read })
	if c.Epoch < n.epoch && seemsRead && mayWait { // the room is correcting the position
		return false
	}
	p := notify.Preferences{User: ownerOf(inbox), Level: own.preferences.level, RoomLevel: n.notice.Level}
	if own.blocks != 0 {
		p.Blocks = func(other string) bool {
			_, blocked := room.RecordOf(r, replica.DecodeEvent, inbox, room.RecordBlocks, other)
			return blocked
		}
	}
	alerts := func(m peerop.NoticeMessage) bool {
		return notify.Alerts(c, p, notify.Message{Seq: m.Seq, Author: m.User, Mentions: n.mentionedBy(m)}, now)
	}
	n.readDeleted(p.User, alerts)
	for _, m := range n.notice.Messages {
		if !n.concernedBy(m) || !alerts(m) {
			continue
		}
		if m.Thread != 0 && n.notice.Members > room.KeptMembers { // there the thread alerts its followers
			if thread, _ := room.ThreadOf(r, replica.DecodeEvent, inbox, c.Room, m.Thread); thread.Following {
				continue
			}
			if slices.Contains(m.Involved, p.User) && now-m.TS < entryTimeout.Milliseconds() { // the follow may be on its way
				return false
			}
		}
		n.messages = append(n.messages, m)
	}
	return true
}

func (n *userNotice) readDeleted(user string, alerts func(peerop.NoticeMessage) bool) {
	for _, m := range n.notice.Deleted {
		if !n.concernedBy(m) || m.Seq <= n.entry.Read || m.User == user {
			continue
		}
		n.deleted = append(n.deleted, m)
		if alerts(m) {
			n.alerted = m.Seq
		}
	}
	if i := slices.IndexFunc(n.notice.Remaining, alerts); i >= 0 {
		n.remaining = n.notice.Remaining[i]
	}
}

func (n *userNotice) concernedBy(m peerop.NoticeMessage) bool {
	return m.Event > n.finished && (!m.OnlyInThread || n.mentionedBy(m))
}

func (n *userNotice) mentionedBy(m peerop.NoticeMessage) bool {
	return m.Everyone != 0 && n.entry.Role >= m.Everyone
}

// applyNotice adds a notice to the topic of its room.
func (st *inboxState) applyNotice(n *userNotice, wall time.Time) {
	if n.entry.Role < room.Member {
		return
	}
	t, _ := st.topicOf(topicKey{room: n.entry.Room}, &n.entry, n.epoch)
	if t.epoch > n.epoch {
		return
	}
	if t.head == 0 {
		t.since = n.finished
	}
	applied := func(m peerop.NoticeMessage) bool { return m.Event <= t.head }
	n.deleted, n.messages = slices.DeleteFunc(n.deleted, applied), slices.DeleteFunc(n.messages, applied)
	var withdrawn, raised *change
	if len(n.deleted) > 0 {
		withdrawn = st.withdraw(t, n, wall)
	}
	if len(n.messages) > 0 {
		raised = st.raise(t, n, wall)
	}
	t.head = max(t.head, n.head)
	if c := cmp.Or(raised, withdrawn); c != nil {
		c.from, c.bulk = n.notice, n.notice.Members > announce.BulkMembers
	}
}

// withdraw applies the deletions of a notice. It returns nil if the notification stays.
func (st *inboxState) withdraw(t *topic, n *userNotice, wall time.Time) (c *change) {
	last := n.deleted[len(n.deleted)-1]
	firstEvent := last.Event
	for _, m := range n.deleted {
		t.deleted, t.deletion, firstEvent = append(t.deleted, m.Seq), max(t.deletion, m.Event), min(firstEvent, m.Event)
	}
	was, begun := t.merge(&n.entry, nil), st.changes[t.topicKey]
	ringEnds := t.call.Call == room.CallStarted && slices.Contains(t.deleted, t.call.Seq)
	if ringEnds {
		t.call = peerop.NoticeMessage{}
	}
	unknown := t.display == displayUnknown
	showsDeleted := begun == nil && t.sent < lastOf(t.alerts) && slices.Contains(t.deleted, t.sent)
	missed := unknown || t.head == 0 // a stored alert says nothing about later messages
	lastDeleted, deletedNewest := lastOf(t.alerts) != was, n.alerted > max(lastOf(t.alerts), n.remaining.Seq)
	restored := t.restore(&n.entry, n.remaining)
	mayShowDeleted := deletedNewest && (missed || restored)
	switch {
	case lastDeleted, ringEnds, showsDeleted, mayShowDeleted:
		c = st.begin(t, true, last.TS, wall)
	case begun != nil && begun.removal && last.Seq > lastOf(t.alerts):
		c = begun // an inbox update brought the deletion first, but a new leader would ignore that
	}
	t.deleted = newest(t.deleted)
	if !n.entry.Quiet(last.TS) { // no other push may follow, or its badge may lack the deletion
		counted := t.counted() || unknown && n.alerted != 0
		st.noteRecount(recount{event: st.head + 1, counted: c == nil && counted})
		st.deletions = append(st.deletions, deletion{t.room, t.deletion, time.Now().Add(storeAfter)})
	}
	if c != nil {
		c.roomEvent, c.withdrawal = cmp.Or(c.roomEvent, last.Event), cmp.Or(c.withdrawal, firstEvent)
	}
	return c
}

// restore adds the alert of a message that is older than the topic, so that it can take the place of a
// deleted one. It reports whether that has become the last alert.
func (t *topic) restore(entry *room.Conversation, m peerop.NoticeMessage) bool {
	ordinary := m.Call == "" && m.Thread == 0 // a call may be answered, and a reply shown with its thread
	if m.Seq == 0 || m.Seq > t.since || !ordinary {
		return false
	}
	was := t.merge(entry, []uint64{m.Seq})
	return lastOf(t.alerts) != was
}

// raise applies the messages of a notice. It returns nil if the notification stays.
func (st *inboxState) raise(t *topic, n *userNotice, wall time.Time) *change {
	if ringLeft(t.call, wall) == 0 {
		t.call = peerop.NoticeMessage{}
	}
	var raised []uint64
	var last peerop.NoticeMessage
	for _, m := range n.messages {
		if !t.unread(m.Seq) || m.Call == "" && listed(t.alerts, m.Seq) {
			continue
		}
		last, raised = m, append(raised, m.Seq)
		if m.Call != "" {
			t.call = m
		}
		if n.mentionedBy(m) {
			t.mentions = newest(append(t.mentions, m.Seq))
		}
	}
	was := t.merge(&n.entry, raised)
	isNewest := slices.Contains(t.alerts, last.Seq) && last.Event >= lastOf(t.alerts) // a later event ends a stream
	if !isNewest && lastOf(t.alerts) == was {
		return nil
	}
	hadAlerts := was != 0 || len(t.deleted) > 0 || st.changes[t.topicKey] != nil
	othersUnread := last.Count > n.entry.ReadCount+uint64(len(n.entry.Own))+1
	t.resolve(hadAlerts || othersUnread || wall.Sub(time.UnixMilli(last.TS))-time.Since(n.received) > freshFor)
	c := st.begin(t, false, last.TS, wall)
	c.last, c.roomEvent, c.withdrawal = last, last.Event, 0
	return c
}

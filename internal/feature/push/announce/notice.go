package announce

import (
	"cmp"
	"slices"

	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/hook"
	"github.com/starling-im/starling/internal/core/consumers/consumer"
	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/internal/core/residency"
	"github.com/starling-im/starling/internal/feature/conversations/notify"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/room"
)

const (
	// maxMessages and maxDeleted limit the lists of a notice, which keep the newest messages. One
	// author has at most room.MaxAlerts of the former, because some members may have blocked them.
	maxMessages, maxDeleted = 32, 256
	// readEvents limits the events in one read of the room.
	readEvents = 1000
	// recentEvents is how far back a notice looks for remaining and for expired messages.
	recentEvents = 64
	// remainingAuthors limits the remaining messages. A member may have written one, and blocked others.
	remainingAuthors = 4
)

// extend returns a notice with the events up to r.Head, and without those that are finished or too old.
// The same read yields the text that may accompany the notice, or nil.
func (a *announcer) extend(r consumer.Range, n peerop.Notice) (_ peerop.Notice, t *text, err error) {
	changes := a.cfg.Lists.Changes(r.ID)
	n.Messages, n.Deleted = slices.Clone(n.Messages), slices.Clone(n.Deleted) // local inboxes share them
	for n.Head < r.Head && err == nil {
		err = a.cfg.Replicas.Read(r.Group, func(store consensus.Reader) {
			state, here := room.Load(store, r.ID)
			if !here || state.Deleted || !slices.Contains([]room.Access{room.Direct, room.Members, room.Group, room.Channel}, state.Access) {
				n = peerop.Notice{Room: n.Room, Head: r.Head}
				return
			}
			b := builder{Notice: &n, store: store, id: r.ID, members: state.Members}
			if b.addEvents(min(r.Head, n.Head+readEvents)) { // the store has an event before its observers
				a.audiences.drop(r.Group, r.ID)
			}
			a.describe(b, r.Group, state)
			t = b.text(&state, changes)
		})
	}
	old := a.cfg.Cluster.Now().Add(-hook.OfflineFor).UnixMilli()
	over := func(m peerop.NoticeMessage) bool { return m.Event <= r.After || m.TS < old }
	n.Messages, n.Deleted = slices.DeleteFunc(n.Messages, over), slices.DeleteFunc(n.Deleted, over)
	return n, t, err
}

// describe adds the room's present state.
func (a *announcer) describe(b builder, group uint32, state room.State) {
	decrypter := a.cfg.Keys.Decrypter(b.id)
	b.Epoch, b.Members, b.Title, b.Remaining = room.Epoch(b.store, b.id), state.Members, "", nil
	b.Level = room.NotifyAll
	if state.Access != room.Direct {
		b.Level = room.DefaultLevel(b.store, decrypter.Decode, room.Info{ID: b.id, State: state})
	}
	if state.Members > room.KeptMembers && a.cfg.Cluster.MayStore(group, residency.Anywhere()) {
		if title := room.SettingOf(b.store, decrypter.Decode, b.id, "title"); decrypter.Err() == nil {
			b.Title = room.Shorten(title, room.GlimpseBytes)
		}
	}
	if len(b.Deleted) == 0 {
		return
	}
	for _, e := range slices.Backward(b.events(b.Head-min(b.Head, recentEvents), b.Head)) {
		sameAuthor := func(m peerop.NoticeMessage) bool { return m.User == e.User }
		if rings(&e) && inRoom(e.Detail) && !slices.ContainsFunc(b.Remaining, sameAuthor) {
			m := messageOf(&e, &e)
			m.Call = ringState(&e)
			b.Remaining = append(b.Remaining, m)
		}
	}
	b.Remaining = b.Remaining[:min(len(b.Remaining), remainingAuthors)]
}

// builder adds a room's events to a notice.
type builder struct {
	*peerop.Notice
	store   room.Reader
	id      room.ID
	members uint32
}

// events returns the readable events in (after, upto], without their content. Each has a Detail.
func (b builder) events(after, upto uint64) (events []room.Event) {
	room.Visit(b.store, b.id, after, int(upto-min(after, upto)), func(data []byte) {
		if e, err := replica.DecodeEvent(data); err == nil {
			e.Content, e.Detail = "", cmp.Or(e.Detail, &noDetail)
			events = append(events, e)
		}
	})
	return events
}

var noDetail room.Detail

func (b builder) addEvents(upto uint64) (membersChanged bool) {
	for _, e := range b.events(b.Head, upto) {
		switch d := e.Detail; {
		case changesMembers(e.Kind):
			membersChanged = true
		case rings(&e):
			b.addMessage(&e, &e)
		case d.Stream.IsEnd() && d.Stream.State != room.StreamCancelled && e.Removed == "", d.CallState(e.Kind) == room.CallMissed:
			for _, opened := range b.events(d.Target-1, d.Target) {
				if !opened.Detail.Silent {
					b.addMessage(&opened, &e)
				}
			}
		case e.Kind == room.Recall && !d.Undo && d.Key == "", respondsToCall(e.Kind, d):
			b.addDeleted(&e, d.Target-1)
		case e.Kind == room.Expire:
			b.addDeleted(&e, max(d.Target-1, e.Seq-min(e.Seq, recentEvents)))
		}
	}
	b.Head = upto
	return membersChanged
}

// addMessage adds a message that the event by has sent or completed. Ordinary messages do not
// displace mentions of everyone.
func (b builder) addMessage(e, by *room.Event) {
	m := messageOf(e, by)
	m.Call = ringState(by)
	if b.members > room.CalledMembers {
		m.Everyone = by.Detail.Everyone
	}
	if m.OnlyInThread && !b.describeReply(&m, by) {
		return
	}
	b.Messages = append(b.Messages, m)
	sameKind := func(other peerop.NoticeMessage) bool { return (other.Everyone == 0) == (m.Everyone == 0) }
	b.limit(room.MaxAlerts, func(other peerop.NoticeMessage) bool { return sameKind(other) && other.User == m.User })
	b.limit(maxMessages, sameKind)
}

// limit drops the matching message that precedes the newest n.
func (b builder) limit(n int, match func(peerop.NoticeMessage) bool) {
	for i, m := range slices.Backward(b.Messages) {
		if !match(m) {
			continue
		}
		if n--; n < 0 {
			b.Messages = slices.Delete(b.Messages, i, i+1)
			return
		}
	}
}

// addDeleted adds the messages after a seq that an event has deleted.
func (b builder) addDeleted(by *room.Event, after uint64) {
	d := by.Detail
	for _, e := range b.events(after, min(by.Seq, max(d.Target, d.Upto))) {
		if e.Kind <= room.Action && (d.Subject == "" || d.Subject == e.User || e.Removed != "") {
			b.withdraw(&e, by)
		}
	}
	slices.SortStableFunc(b.Deleted, func(x, y peerop.NoticeMessage) int { return cmp.Compare(x.Seq, y.Seq) })
	b.Deleted = b.Deleted[max(0, len(b.Deleted)-maxDeleted):]
}

// withdraw lists a message as deleted, with the mentions of everyone in its thread.
func (b builder) withdraw(e, by *room.Event) {
	m := messageOf(e, by)
	if b.members > room.CalledMembers/2 { // the room may have shrunk since the message
		m.Everyone = b.everMentioned(e)
		for _, reply := range b.threadReplies(e.Seq) {
			b.withdraw(&reply, by)
		}
	}
	if !m.OnlyInThread || m.Everyone != 0 {
		b.Deleted = append(b.Deleted, m)
	}
	b.Messages = slices.DeleteFunc(b.Messages, func(other peerop.NoticeMessage) bool { return other.Seq == m.Seq })
}

func messageOf(e, by *room.Event) peerop.NoticeMessage {
	return peerop.NoticeMessage{Seq: e.Seq, Count: e.Seq - e.Uncounted, User: e.User, Thread: e.Detail.Thread, OnlyInThread: !inRoom(e.Detail), Event: by.Seq, TS: by.TS}
}

// rings reports whether an event is a message that can alert members who follow no thread.
func rings(e *room.Event) bool {
	return e.Kind <= room.Action && e.Removed == "" && mayRing(e.Detail)
}

// ringState returns the state that an event gives a one-to-one call. A group call alerts like any message.
func ringState(e *room.Event) string {
	if state := e.Detail.CallState(e.Kind); state != room.GroupCallStarted {
		return state
	}
	return ""
}

// respondsToCall reports an answer or a decline, which withdraws the call's alert as a deletion does.
func respondsToCall(k room.Kind, d *room.Detail) bool {
	state := d.CallState(k)
	return state == room.CallActive || state == room.CallDeclined
}

func mayRing(d *room.Detail) bool {
	return notify.Rings(d) && (d == nil || inRoom(d) || d.Everyone != 0)
}

func inRoom(d *room.Detail) bool { return d.Thread == 0 || d.AlsoInRoom }

// lastEvent returns the newest event that a notice lists, or 0.
func lastEvent(n peerop.Notice) (seq uint64) {
	for _, m := range slices.Concat(n.Messages, n.Deleted) {
		seq = max(seq, m.Event)
	}
	return seq
}

// concerns reports whether the events after a seq can change a user's alerts.
func concerns(n *peerop.Notice, user string, after uint64) bool {
	ofOther := func(m peerop.NoticeMessage) bool { return m.Event > after && m.User != user }
	return slices.ContainsFunc(n.Messages, ofOther) || slices.ContainsFunc(n.Deleted, ofOther)
}

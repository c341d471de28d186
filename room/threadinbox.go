package room

import (
	"bytes"
	"slices"
)

// mergeThread is State.inboxCommand for a ThreadUpdate or a ReadThread.
func (s *State) mergeThread(c *Command, now int64, f Facts) (*Command, Outcome) {
	r, decode, ok := storeOf(f)
	n := c.Detail.ThreadState
	if access, _, _ := private(c.ID.Room); access != Inbox || !ok || c.Kind == ReadThread && n.Root == 0 {
		return nil, Outcome{Refusal: refuse(CodeBadRequest, "%v must be sent to an inbox, and name the seq of a thread's root message", c.Kind)}
	}
	was, seq := ThreadOf(r, decode, c.ID, n.Room, n.Root)
	departure, _ := ThreadOf(r, decode, c.ID, n.Room, 0)
	conversation, _ := f.Conversation(n.Room)
	is, counts := was, ThreadCountsOf(r, c.ID, n.Room)
	switch {
	case c.Kind == ReadThread:
		is, n = was.read(n.Read), new(ThreadState) // the other fields of a client's command do not count
	case n.Began == 0, n.Epoch == departure.Epoch && n.Began <= departure.Began:
	case n.Root > 0:
		is = was.merge(n.withoutBlockedReplies(&was, f), conversation.Hidden)
	case s.Access != 0: // a departure must not recreate an erased inbox
		is.Began, is.Epoch = n.Began, n.Epoch
		for _, ended := range endedThreads(r, decode, c.ID, &is) {
			counts = counts.replace(ended.Detail.ThreadState.counts(), ThreadCounts{})
		}
	}
	raised := is.updateAlerts(&was, n.wantedAlerts(&conversation, f), conversation, now, s.Head+1)
	if bytes.Equal(is.append(nil), was.append(nil)) {
		return nil, Outcome{Ack: Ack{Seq: seq, Epoch: s.Epoch, TS: s.TS, Duplicate: true}}
	}
	merged := *c
	merged.Detail = &Detail{ThreadState: &is, ThreadCounts: counts.replace(was.counts(), is.counts()), Silent: c.Kind == ThreadUpdate && !raised}
	return &merged, Outcome{}
}

// merge returns t with the update n applied. Updates may be duplicated or arrive out of order.
func (t ThreadState) merge(n *ThreadState, hidden Hidden) ThreadState {
	switch {
	case !t.Following && !n.Following:
		return t
	case n.Epoch != t.Epoch && t.Head > 0: // replies that the user has read may have been lost
		t.Read = min(t.Read, n.Head)
	case n.Head < t.Head:
		return t
	}
	t.Following, t.Began, t.Epoch, t.Head, t.LastSeq, t.LastTS = n.Following, n.Began, n.Epoch, n.Head, n.LastSeq, n.LastTS
	t.Read = max(t.Read, n.Read)
	t.Unread = withoutSeqs(after(n.Unread, t.Read), hidden.Covers)
	t.InRoom = withoutSeqs(n.InRoom, t.isRead)
	return t
}

// withoutSeqs returns a copy of a sorted list without the seqs that drop selects, or nil.
func withoutSeqs(seqs []uint64, drop func(uint64) bool) []uint64 {
	return after(slices.DeleteFunc(slices.Clone(seqs), drop), 0)
}

// read returns t with its read position advanced to upto or, if that is 0, to its last reply.
func (t ThreadState) read(upto uint64) ThreadState {
	if upto == 0 {
		upto = t.LastSeq
	}
	t.Read = max(t.Read, upto)
	t.Unread, t.InRoom = after(t.Unread, t.Read), after(t.InRoom, t.Read)
	return t
}

func (t *ThreadState) isRead(seq uint64) bool {
	_, unread := slices.BinarySearch(t.Unread, seq)
	return !unread
}

// wantedAlerts returns the alerts of an update that the inbox's user wants, in the form of a
// conversation's update.
func (t *ThreadState) wantedAlerts(conversation *Conversation, f Facts) *Conversation {
	update := t.asConversation(*conversation)
	update.Senders = t.Senders
	return withoutUnwanted(withoutBlocked(&update, f), conversation, f)
}

// updateAlerts is Conversation.updateAlerts for a thread of the conversation c.
func (t *ThreadState) updateAlerts(was *ThreadState, update *Conversation, c Conversation, now int64, seq uint64) (raised bool) {
	var seen uint64 // the newest mention that the user has read in the room
	for _, mention := range slices.Concat(was.Mentions, update.Mentions) {
		if mention <= c.Read && c.Epoch == t.Epoch {
			seen = max(seen, mention)
		}
	}
	for _, alert := range slices.Concat(was.Alerts, update.Alerts) {
		if alert <= seen || t.isRead(alert) {
			update.Withdrawn = append(update.Withdrawn, alert)
		}
	}
	before, next := was.asConversation(c), t.asConversation(c)
	if raised = next.updateAlerts(&before, update, now, seq); raised {
		t.Alerted = seq
	}
	t.Alerts, t.AlertsChanged = next.Alerts, next.AlertsChanged
	t.Mentions = withoutSeqs(t.Alerts, func(alert uint64) bool {
		return !slices.Contains(was.Mentions, alert) && !slices.Contains(update.Mentions, alert)
	})
	return raised
}

// asConversation returns c, the entry of the thread's room, with the thread's position and alerts.
// The room's title, mute and notification level thereby apply to the thread.
func (t *ThreadState) asConversation(c Conversation) Conversation {
	c.Room, c.Role, c.Epoch, c.Head, c.Read = t.Room, 0, t.Epoch, t.Head, t.Read
	c.Alerts, c.AlertsChanged, c.Mentions, c.Last, c.Own = t.Alerts, t.AlertsChanged, t.Mentions, Glimpse{}, nil
	if _, _, ok := direct(t.Room); ok { // the inbox may not have the conversation yet
		c.Access = Direct
	}
	return c
}

// AlertsOf returns what [AlertChanges] would for a conversation or, if root is not 0, for a thread.
func AlertsOf(r Reader, decode func([]byte) (Event, error), inbox ID, room string, root uint64) Conversation {
	c, _ := ConversationOf(r, decode, inbox, room)
	if root == 0 {
		return c
	}
	t, _ := ThreadOf(r, decode, inbox, room, root)
	return t.asConversation(c)
}

// ThreadAlertChanges is [AlertChanges] for threads. Each change has the entry of the thread's room,
// with the position and the alerts of the thread.
func ThreadAlertChanges(r Reader, decode func([]byte) (Event, error), inbox ID, after, upto uint64) (changes []AlertChange) {
	from, to := seqListKey(inbox, listAlerts, after+1), seqListKey(inbox, listAlerts, upto+1)
	for _, e := range threadEvents(r, decode, inbox, from, to, MaxFollowedThreads+maxInactiveThreads) {
		t := e.Detail.ThreadState
		c, _ := ConversationOf(r, decode, inbox, t.Room)
		cause, _ := loadEvent(r, decode, inbox, t.AlertsChanged)
		changes = append(changes, AlertChange{Conversation: t.asConversation(c), TS: cause.TS, Thread: t.Root})
	}
	return changes
}

// threadCounts returns the counts to store in an inbox event about a room.
func threadCounts(f Facts, inbox ID, room string) ThreadCounts {
	if r, _, ok := storeOf(f); ok {
		return ThreadCountsOf(r, inbox, room)
	}
	return ThreadCounts{}
}

// mayReadThreadMention reports whether c, which is not stored yet, reads past a mention in a room
// with unread threads.
func (m *Machine) mayReadThreadMention(r Reader, inbox ID, c *Command) bool {
	if c.Kind != Mark || c.Detail.Key != MarkRead || ThreadCountsOf(r, inbox, c.Detail.Conversation.Room).Threads == 0 {
		return false
	}
	was, _ := ConversationOf(r, m.cfg.Decode, inbox, c.Detail.Conversation.Room)
	return len(was.Mentions) > 0 && was.Mentions[0] <= c.Detail.Conversation.Read
}

// clearMentionAlerts ends the alerts of threads up to the mentions that a Mark has read. Older
// clients have no other way to end them. The replies stay unread.
func (m *Machine) clearMentionAlerts(s Store, inbox *cached, mark *Command) {
	c := mark.Detail.Conversation
	for _, t := range Threads(s, m.cfg.Decode, inbox.id, ThreadRange{Room: c.Room, Unread: true, Limit: MaxFollowedThreads}) {
		if len(t.Mentions) > 0 && t.Mentions[0] <= c.Read {
			detail := &Detail{ThreadState: &ThreadState{Room: t.Room, Root: t.Root, Read: t.Root}}
			m.commit(s, inbox, &Command{ID: inbox.id, User: mark.User, Kind: ReadThread, Rank: Owner, Detail: detail, Consumers: mark.Consumers})
		}
	}
}

// readHiddenReplies marks threads as read up to their last reply that a Mark has hidden.
func (m *Machine) readHiddenReplies(s Store, inbox *cached, mark *Command) {
	c := mark.Detail.Conversation
	for _, t := range Threads(s, m.cfg.Decode, inbox.id, ThreadRange{Room: c.Room, Unread: true, Limit: MaxFollowedThreads}) {
		if hidden := slices.DeleteFunc(t.Unread, func(seq uint64) bool { return !c.Hidden.Covers(seq) }); len(hidden) > 0 {
			detail := &Detail{ThreadState: &ThreadState{Room: t.Room, Root: t.Root, Read: slices.Max(hidden)}}
			m.commit(s, inbox, &Command{ID: inbox.id, User: mark.User, Kind: ReadThread, Rank: Owner, Detail: detail, Consumers: mark.Consumers})
		}
	}
}

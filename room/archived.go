package room

import "slices"

// An archived conversation with ReturnAfter returns to the list for a direct message or a mention.
// A mention updates the inbox, which then stores the return. An ordinary direct message does not, so
// derived lists show the return, and the inbox stores it with the next update or read mark. The rule
// ignores mutes, and so needs no clock: a muted conversation returns without an alert.

// hasReturnAfter, in the bit set of an encoded Conversation, says that ReturnAfter follows the set.
const hasReturnAfter = 1 << (notifyShift + 2)

// ReturnsWithAnyMessage reports whether c is a direct conversation that is archived until its next message.
func (c *Conversation) ReturnsWithAnyMessage() bool {
	if c.ReturnAfter == 0 {
		return false
	}
	_, _, isDirect := direct(c.Room)
	return isDirect
}

// ReturnIfDue clears Archived if c shows a direct message or a mention after ReturnAfter.
func (c *Conversation) ReturnIfDue() {
	if c.hasNew(c.Mentions) || c.ReturnsWithAnyMessage() && c.Last.Seq > c.ReturnAfter {
		c.Archived, c.ReturnAfter = false, 0
	}
}

// hasNew reports whether c has ReturnAfter, and one of the seqs is after it.
func (c *Conversation) hasNew(seqs []uint64) bool {
	return c.ReturnAfter > 0 && len(seqs) > 0 && slices.Max(seqs) > c.ReturnAfter
}

// storeReturn is ReturnIfDue for c, the inbox's entry that follows was. The user may read a message
// before the inbox learns of it, and the conversation must not vanish again then.
func (c *Conversation) storeReturn(was, update *Conversation) {
	readNew := c.ReturnsWithAnyMessage() && c.Read > c.ReturnAfter && c.ReadCount > was.ReadCount
	if readNew || c.hasNew(update.Mentions) {
		c.Archived, c.ReturnAfter = false, 0
	}
	c.ReturnIfDue()
}

// returnForReply brings a direct conversation back for the new replies of a ThreadUpdate, which its
// entry does not show.
func (m *Machine) returnForReply(s Store, inbox *cached, update *Command) {
	n := update.Detail.ThreadState
	entry, seq := ConversationOf(s, m.cfg.Decode, inbox.id, n.Room)
	if update.Kind != ThreadUpdate || !entry.ReturnsWithAnyMessage() || !entry.hasNew(n.Unread) {
		return
	}
	m.commit(s, inbox, &Command{
		ID: inbox.id, User: update.User, Kind: Mark, Rank: Owner, Consumers: update.Consumers,
		Detail: &Detail{Key: MarkArchived, Conversation: &Conversation{Room: n.Room}},
		Salt:   m.replacementSalt(s, inbox.id, seq, update),
	})
}

// HasReturnAfter reports whether d, which may be nil, has a conversation with ReturnAfter.
func (d *Detail) HasReturnAfter() bool {
	return d != nil && d.Conversation != nil && d.Conversation.ReturnAfter > 0
}

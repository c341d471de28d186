package room

import "slices"

// A mention in a reply also counts in the room's conversation. It ends there when the reply is read
// in its thread, or the thread's root is deleted.

// commitThread applies a thread command with the option Derived.
func (m *Machine) commitThread(s Store, inbox *cached, c *Command) Result {
	n := c.Detail.ThreadState
	was, _ := ThreadOf(s, m.cfg.Decode, inbox.id, n.Room, n.Root)
	result := m.commit(s, inbox, c)
	if result.Refusal == nil {
		m.returnForReply(s, inbox, c)
	}
	entry, seq := ConversationOf(s, m.cfg.Decode, inbox.id, n.Room)
	if result.Refusal != nil || len(entry.Mentions) == 0 {
		return result
	}
	replies := was.Unread
	if c.Kind == ThreadUpdate { // the user may have read a reply before its update arrived
		replies = slices.Concat(replies, n.Unread)
	}
	is, _ := ThreadOf(s, m.cfg.Decode, inbox.id, n.Room, n.Root)
	read := func(seq uint64) bool { return seq <= is.Read && slices.Contains(replies, seq) }
	if !slices.ContainsFunc(entry.Mentions, read) {
		return result
	}
	entry.Unmentions, entry.Mentions, entry.Alerts = entry.Mentions, withoutSeqs(entry.Mentions, read), nil
	salt := m.replacementSalt(s, inbox.id, seq, c)
	m.commit(s, inbox, &Command{
		ID: inbox.id, User: c.User, Kind: News, Rank: Owner, Detail: &Detail{Conversation: &entry, Silent: true}, Consumers: c.Consumers, Salt: salt,
	})
	return result
}

// replacementSalt returns the salt for an entry that replaces the inbox event seq because of another command.
// The entry's text needs a salt that cannot be derived later. That of the replaced event is deleted now.
func (m *Machine) replacementSalt(s Store, inbox ID, seq uint64, cause *Command) string {
	replaced, _ := m.read(s, inbox, seq)
	salt := withSalt(withSalt([PrintBytes]byte{}, cause.Salt), replaced.Salt)
	return string(salt[:])
}

// orphaned reports whether d belongs to a reply that shows only in a thread whose root is deleted.
func (t *fanout) orphaned(d *Detail) bool {
	return d.onlyInThread() && loadFold(t, t.id, d.Thread).Recalled != 0
}

// withdrawReplies ends the mentions in the newest replies to a deleted message.
func (t *fanout) withdrawReplies(root uint64) {
	var replies []uint64
	t.Scan(appendSeqKey(nil, tableReply, t.id, root), appendSeqKey(nil, tableReply, t.id, root+1), func(key, value []byte) bool {
		if alsoInRoom := scanThreadValue(value, true).number() == 1; !alsoInRoom {
			replies = append(replies, ^seqOfKey(key))
		}
		return len(replies) < MaxUnreadReplies
	})
	for _, seq := range replies {
		if len(t.withdrawn) < 2*fanoutEvents && t.addEverMentioned(seq) { // the update must fit into a command
			t.withdrawn = append(t.withdrawn, seq)
		}
	}
}

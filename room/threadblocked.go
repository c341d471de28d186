package room

import "slices"

// addReplyAuthors names the authors of the newest added replies in an update, and always that of the last
// one. A sender without AlertedBy thereby marks an update of feature level 5.
func (t *ThreadState) addReplyAuthors(thread *changedThread) {
	for _, reply := range thread.added[max(0, len(thread.added)-maxUpdateAlerts):] {
		if reply.Seq != thread.last.Seq && !inSorted(t.Alerts, reply.Seq) {
			t.Senders = append(t.Senders, reply)
		}
	}
	t.Senders = append(t.Senders, Sender{Seq: thread.last.Seq, User: thread.last.User})
}

// withoutBlockedReplies returns an update without the unread replies of users whom the inbox's owner has
// blocked. Every update lists all replies again, so those that the inbox has left out before stay out.
func (t *ThreadState) withoutBlockedReplies(was *ThreadState, f Facts) *ThreadState {
	records, ok := f.(recordFacts)
	namesAuthors := slices.ContainsFunc(t.Senders, func(s Sender) bool { return s.AlertedBy == 0 })
	if !ok || !namesAuthors || records.recordSeq(RecordBlocks, "") == 0 {
		return t
	}
	blocked := blockedSenders(t.Senders, records)
	continues := was.Following && was.Epoch == t.Epoch && was.Began == t.Began
	filtered := *t
	filtered.Unread = withoutSeqs(t.Unread, func(seq uint64) bool {
		leftOut := continues && seq <= was.LastSeq && was.isRead(seq)
		return leftOut || blocked[seq]
	})
	return &filtered
}

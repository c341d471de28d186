package room

import "cmp"

// This file selects the recipients of inbox updates where not all members get one.

// addAffected adds the users whom e affects to the recipients.
func (t *fanout) addAffected(e *Event) {
	d := cmp.Or(e.Detail, &Detail{})
	switch {
	case e.Kind.isMessage():
		if !d.Imported() { // imported history triggers no notifications
			t.addMentioned(d)
		}
		return // a message's Subject is not a recipient
	case e.Kind == Edit:
		t.addEverMentioned(d.Target)
		return
	case e.Kind == Recall && !d.erases(), e.Kind == Expire:
		t.withdrawMentions(e)
	case e.Kind == Join:
		for _, user := range e.Joiners() {
			t.names[user] = true
		}
	case e.Kind == Leave || e.Kind == Create:
		t.names[e.User] = true
	}
	if d.Subject != "" {
		t.names[d.Subject] = true
	}
}

// addMentioned adds the members whom d mentions to the recipients.
func (t *fanout) addMentioned(d *Detail) {
	for _, user := range d.Mentions {
		if t.standing(user).Role >= Member {
			t.names[user] = true
		}
	}
	if d.Everyone != 0 && t.state.Members <= CalledMembers {
		t.minRole = max(Member, min(d.Everyone, cmp.Or(t.minRole, Owner)))
	}
}

// addEverMentioned adds the members whom any stored version of a message mentions. It reports
// whether a version has mentions.
func (t *fanout) addEverMentioned(seq uint64) (some bool) {
	for _, text := range append(loadFold(t, t.id, seq).Edits, seq) {
		if e, _ := loadEvent(t, t.decode, t.id, text); e.Detail != nil && e.Detail.hasMentions() {
			t.addMentioned(e.Detail)
			some = true
		}
	}
	return some
}

// withdrawMentions adds the users mentioned by the messages that an event deletes. Expired messages
// need not be listed in t.withdrawn, because they count as read.
func (t *fanout) withdrawMentions(by *Event) {
	for seq := by.Detail.Target; seq <= min(by.Seq, max(by.Detail.Target, by.Detail.Upto)); seq++ {
		e, _ := loadEvent(t, t.decode, t.id, seq)
		if !e.Kind.isMessage() || by.Detail.Subject != "" && by.Detail.Subject != e.User && by.Detail.Subject != e.Detail.origin() {
			continue
		}
		if t.addEverMentioned(seq) && by.Kind == Recall {
			t.withdrawn = append(t.withdrawn, seq)
		}
		if t.derived && t.threads != nil {
			t.withdrawReplies(seq)
		}
	}
}

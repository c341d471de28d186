package room

import "cmp"

// Who has to hear of an event, where a room does not tell all of its people.

// about has those hear of an event whom it is about.
func (t *telling) about(e *Event) {
	d := cmp.Or(e.Detail, &Detail{})
	switch {
	case e.Kind.speaks():
		if !d.Imported() { // else it was heard elsewhere
			t.call(d)
		}
		return // what is said about somebody is not said to them
	case e.Kind == Edit:
		t.callAll(d.Target)
		return
	case e.Kind == Recall && !d.erases(), e.Kind == Expire:
		t.takeBack(e)
	case e.Kind == Join || e.Kind == Leave:
		t.names[e.User] = true
	}
	if d.Subject != "" {
		t.names[d.Subject] = true
	}
}

// call has those members hear whom a message is for.
func (t *telling) call(d *Detail) {
	for _, user := range d.Mentions {
		if is := loadStanding(t, appendMemberKey(nil, t.id, user)); is.Role >= Member {
			t.names[user] = true
		}
	}
	if d.Everyone != 0 && t.state.Members <= CalledMembers {
		t.least = max(Member, min(d.Everyone, cmp.Or(t.least, Owner)))
	}
}

// callAll has those members hear whom a message is for, or was before it was edited. It reports
// whether it was for anybody.
func (t *telling) callAll(seq uint64) (some bool) {
	for _, text := range append(loadFold(t, t.id, seq).Edits, seq) {
		if e, _ := loadEvent(t, t.decode, t.id, text); e.Detail != nil && e.Detail.callsAny() {
			t.call(e.Detail)
			some = true
		}
	}
	return some
}

// takeBack has those hear of it whom messages were for that go. Of what expires nobody need know
// which that was: it counts as read.
func (t *telling) takeBack(by *Event) {
	for seq := by.Detail.Target; seq <= min(by.Seq, max(by.Detail.Target, by.Detail.Upto)); seq++ {
		e, _ := loadEvent(t, t.decode, t.id, seq)
		if !e.Kind.speaks() || by.Detail.Subject != "" && by.Detail.Subject != e.User && by.Detail.Subject != e.Detail.origin() {
			continue
		}
		if t.callAll(seq) && by.Kind == Recall {
			t.gone = append(t.gone, seq)
		}
	}
}

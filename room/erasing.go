package room

import (
	"cmp"
	"slices"
)

// A user's content is erased by Recalls with that user as Subject. A plain one deletes their
// messages, one with Undo their reactions and their entries in merged joins, and one with a Key the
// values that they gave that setting. Only nodes may send the last two
// (docs/adr/0023-erasing-reactions-and-settings.md).

// Erasure describes one Recall command that erases a user's messages, reactions or setting values
// from a range of events.
type Erasure struct {
	Detail
	// Shown is the msg_id of the erased event if that set the room's title or picture, and ""
	// otherwise. Erasing returns such an Erasure even if the value is already deleted, because
	// inboxes may still have copies.
	Shown string
}

// erasingBytes limits the size of the events that one call of Erasing reads.
const erasingBytes = 1 << 20

// Erasing returns the Recalls needed to erase a user's content from the events in (after, upto]. It
// examines at most RangeEvents events; to continue, call it again with upto as after.
func Erasing(r Reader, decode func([]byte) (Event, error), id ID, user string, after uint64) (all []Erasure, upto uint64) {
	upto = after
	for _, b := range Read(r, id, after, RangeEvents, erasingBytes) {
		e := must(decode(b))
		by, some := e.erasureFor(user)
		by.Target, by.Upto, upto = e.Seq, e.Seq, e.Seq
		switch i := slices.IndexFunc(all, func(x Erasure) bool { return x.Undo == by.Undo && x.Key == by.Key }); {
		case inInboxes(by.Key) && by.deletes(Recall, &e, &Fold{}):
			all = append(all, Erasure{by, e.MsgID})
		case some && i < 0:
			all = append(all, Erasure{Detail: by})
		case some:
			all[i].Upto = e.Seq
		}
	}
	return all, upto
}

// erasureFor returns the Detail, without a range, of the Recall that removes from e the content by
// or about a user. some is false if e has none. Room rules that the user has set remain.
func (e *Event) erasureFor(user string) (d Detail, some bool) {
	d = Detail{Subject: user, Undo: e.Kind == React || e.Detail.Merged()}
	if e.Kind == Set && !IsRule(e.Detail.Key) && !e.setsDefaultLevel() {
		d.Key = e.Detail.Key
	}
	return d, e.Shows(user) || e.Removed == "" && d.deletes(Recall, e, &Fold{})
}

// erases reports whether a Recall with d erases reactions or a setting.
func (d *Detail) erases() bool { return d != nil && (d.Undo || d.Key != "") }

// wellFormedErasure validates the Detail of a Recall that erases reactions or a setting.
func (d *Detail) wellFormedErasure() *Refusal {
	if d.Subject == "" || d.Undo && d.Key != "" || IsRule(d.Key) {
		return refuse(CodeBadRequest, "an erasure must name one user's reactions, or a setting that is not a room rule")
	}
	return d.wellFormed()
}

// Erases reports whether an encoded command erases a user's reactions or setting values, or imports
// events affected by such an erasure. A replica of release 0.1.0 exits on such a command.
func Erases(command []byte) bool {
	_, command = cutConsumers(command)
	return len(command) > 0 && command[0] == erasesVersion
}

func (c *Command) erases() bool { return c.Kind == Recall && c.Detail.erases() || c.containsErasure }

// involvesErasure reports whether an event erases reactions or a setting, or was erased that way.
func involvesErasure(k Kind, d *Detail, removed string) bool {
	return k == Recall && d.erases() || removed != "" && (k == React || k == Set)
}

// unreact removes all reactions of e's user from e's target. It sorts the remaining reactions,
// because a replay cannot recover their original order from the stripped events.
func (m *Machine) unreact(s Store, id ID, e *Event) {
	seq := e.Detail.Target
	m.updateFold(s, id, seq, func(f *Fold) {
		for _, reaction := range reactionsOf(s, id, seq, e.User) {
			s.Delete(appendReactionKey(id, seq, e.User, reaction))
			if f.reaction(reaction) >= 0 { // false if the message was deleted
				f.react(reaction, true)
			}
		}
		slices.SortFunc(f.Reactions, func(a, b Reaction) int { return cmp.Compare(a.Key, b.Key) })
	})
}

package room

import (
	"cmp"
	"slices"
)

// All that one user has said goes by Recalls of which they are the subject: a plain one takes their
// messages, one with Undo their reactions, and one with a Key what they have set that setting to. The
// last two are for nodes alone (docs/adr/0023-erasing-reactions-and-settings.md).

// Erasure is one of these Recalls.
type Erasure struct {
	Detail
	// Shown is the msg_id of a title or picture that it is of, which inboxes show until they have heard
	// of the Recall; else "". Such a one is found each time, gone or not, since they may not have.
	Shown string
}

// erasingBytes bounds what is in memory of the events that are looked at.
const erasingBytes = 1 << 20

// Erasing returns by what all goes that a user has said in the events of a room after one, and up to which
// event that is: no further than one Recall reaches.
func Erasing(r Reader, decode func([]byte) (Event, error), id ID, user string, after uint64) (all []Erasure, upto uint64) {
	upto = after
	for _, b := range Read(r, id, after, RangeEvents, erasingBytes) {
		e := must(decode(b))
		by, some := e.goesBy(user)
		by.Target, by.Upto, upto = e.Seq, e.Seq, e.Seq
		switch i := slices.IndexFunc(all, func(x Erasure) bool { return x.Undo == by.Undo && x.Key == by.Key }); {
		case inInboxes(by.Key) && by.takes(Recall, &e, &Fold{}):
			all = append(all, Erasure{by, e.MsgID})
		case some && i < 0:
			all = append(all, Erasure{Detail: by})
		case some:
			all[i].Upto = e.Seq
		}
	}
	return all, upto
}

// goesBy returns, but for its range, the Recall that takes from an event what a user has said, or what was
// said about them; some is false if it has nothing of that. Rules that they gave a room stay.
func (e *Event) goesBy(user string) (d Detail, some bool) {
	d = Detail{Subject: user, Undo: e.Kind == React}
	if e.Kind == Set && !IsRule(e.Detail.Key) {
		d.Key = e.Detail.Key
	}
	return d, e.Shows(user) || e.Removed == "" && d.takes(Recall, e, &Fold{})
}

// erases reports whether a Recall that says d is of reactions or of a setting.
func (d *Detail) erases() bool { return d != nil && (d.Undo || d.Key != "") }

// wellErasing is wellFormed of such a one.
func (d *Detail) wellErasing() *Refusal {
	if d.Subject == "" || d.Undo && d.Key != "" || IsRule(d.Key) {
		return refuse(CodeBadRequest, "an erasure must name one user's reactions, or a setting that is not a room rule")
	}
	return d.wellFormed()
}

// Erases reports whether an encoded command is such a Recall, or brings a room in which one has taken
// something. Replicas of release 0.1.0 cannot apply it, and end.
func Erases(command []byte) bool {
	_, command = cutConsumers(command)
	return len(command) > 0 && command[0] == erasesVersion
}

func (c *Command) erases() bool { return c.Kind == Recall && c.Detail.erases() || c.bringsErased }

// erased reports whether an event is such a Recall, or what one has left.
func erased(k Kind, d *Detail, removed string) bool {
	return k == Recall && d.erases() || removed != "" && (k == React || k == Set)
}

// unreact has the user of a reaction not have reacted to its message in any way. Where the room is made
// anew the event says no more how that was, nor who was first: so the others are put in order.
func (m *Machine) unreact(s Store, id ID, e *Event) {
	seq := e.Detail.Target
	m.refold(s, id, seq, func(f *Fold) {
		for _, reaction := range reactionsOf(s, id, seq, e.User) {
			s.Delete(appendReactionKey(id, seq, e.User, reaction))
			if f.reaction(reaction) >= 0 { // else the message was taken back
				f.react(reaction, true)
			}
		}
		slices.SortFunc(f.Reactions, func(a, b Reaction) int { return cmp.Compare(a.Key, b.Key) })
	})
}

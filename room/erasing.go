package room

import (
	"cmp"
	"slices"
)

// All that one user has said goes by Recalls of which they are the subject: a plain one takes their
// messages, one with Undo their reactions, and one with a Key what they have set that setting to. The
// last two are for nodes alone (docs/adr/0023-reactions-and-settings-are-erased.md).

// Erasure is what some events of a room have of a user.
type Erasure struct {
	Upto    uint64   // the last of these events
	Recalls []Detail // by which it goes
	// Retitled is the last of them by which a title or picture of the user has gone, the zero Event if
	// there is none: inboxes show it until they have heard of that.
	Retitled Event
}

// erasingBytes bounds what is in memory of the events that are looked at.
const erasingBytes = 1 << 20

// Erasing returns what the events of a room after one have of a user, as many as one Recall is of.
func Erasing(r Reader, decode func([]byte) (Event, error), id ID, user string, after uint64) Erasure {
	x := Erasure{Upto: after}
	for _, b := range Read(r, id, after, RangeEvents, erasingBytes) {
		e := must(decode(b))
		x.Upto = e.Seq
		if e.retitles() && e.Detail.Subject == user {
			x.Retitled = e
		}
		by, some := e.goesBy(user)
		if !some {
			continue
		}
		i := slices.IndexFunc(x.Recalls, func(d Detail) bool { return d.Undo == by.Undo && d.Key == by.Key })
		if i < 0 {
			i, by.Target = len(x.Recalls), e.Seq
			x.Recalls = append(x.Recalls, by)
		}
		x.Recalls[i].Upto = e.Seq
	}
	return x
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
		return refuse(CodeBadRequest, "of one user go either reactions, or a setting that is no rule")
	}
	return d.wellFormed()
}

// Erases reports whether c is such a Recall, or brings a room in which one has taken something. Replicas
// of release 0.1.0 cannot apply it, and end.
func (c *Command) Erases() bool { return c.Kind == Recall && c.Detail.erases() || c.bringsErased }

// erased reports whether e is such a Recall, or what one has left.
func (e *Event) erased() bool {
	return e.Kind == Recall && e.Detail.erases() || e.Removed != "" && (e.Kind == React || e.Kind == Set)
}

// retitles reports whether e has a setting go that inboxes show.
func (e *Event) retitles() bool { return e.Kind == Recall && inInboxes(e.Detail.Key) }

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

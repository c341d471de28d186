package room

import (
	"cmp"
	"encoding/binary"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/text/unicode/norm"
)

// A merged Join adds all of Detail.Users with one event (docs/adr/0080-merged-joins.md). Each of them
// gets the membership and the receipt that a Join of their own would give, with the event's seq.

// MergedUsers limits Detail.Users. A position in that list must fit into a byte.
const MergedUsers = 200

// The tags of the Detail fields of a merged Join. Each user is a separate field.
const (
	fieldUser = fieldMLS + 1 + iota
	fieldErased
)

// tableMerged has a mergedRecord for each merged Join, under its big-endian seq.
const tableMerged = 'J'

// Merged reports whether d belongs to a Join of several users. d may be nil.
func (d *Detail) Merged() bool { return d != nil && len(d.Users) > 0 }

func (d *Detail) appendJoinFields(dst []byte) []byte {
	for _, user := range d.Users {
		dst = appendString(append(dst, byte(fieldUser)), user)
	}
	if d.Erased != "" {
		dst = appendString(append(dst, byte(fieldErased)), d.Erased)
	}
	return dst
}

// withUsers returns a copy of d for a Join of these users, or for an ordinary one if there is only one.
func (d *Detail) withUsers(users []string) *Detail {
	var rest Detail
	if d != nil {
		rest = *d
	}
	if rest.Users, rest.Erased = users, ""; len(users) > 1 {
		return &rest
	}
	rest.Users = nil
	return rest.orNil()
}

// JoinOf returns the Join c for other users, of whom there must be at least one.
func (c Command) JoinOf(users ...string) Command {
	c.User, c.Detail = users[0], c.Detail.withUsers(users)
	return c
}

// Joiners returns the users whom e adds, if it is a Join.
func (e *Event) Joiners() []string {
	switch {
	case e.Detail.Merged():
		return e.Detail.Users
	case e.Kind != Join || e.IsErasedJoin():
		return nil
	}
	return []string{e.User}
}

// IsErasedJoin reports whether e is what a reader gets of a Join whose users are all erased.
func (e *Event) IsErasedJoin() bool { return e.Kind == Join && e.User == "" }

// wellFormedUsers holds the rules for a merged Join that need no room.
func (c *Command) wellFormedUsers() *Refusal {
	switch d := c.Detail; {
	case !d.Merged() && d.Erased == "":
		return nil
	case c.Rank < Owner:
		return refuse(CodeForbidden, "only a backend token that may manage the room can add several users with one join")
	case len(d.Users) < 2, len(d.Users) > MergedUsers, len(d.Erased) > len(d.Users):
		return refuse(CodeBadRequest, "the join has %d users: must have between 2 and %d", len(d.Users), MergedUsers)
	case d.Users[0] != c.User, c.Type+c.Content+c.removed != "", d.Imported():
		return refuse(CodeBadRequest, "a join of several users must act as the first, and have neither text nor a time")
	}
	seen := make(map[string]bool, len(c.Detail.Users))
	for _, user := range c.Detail.Users {
		if r := checkName("user", user, NameBytes); r != nil {
			return r
		}
		if seen[user] {
			return refuse(CodeBadRequest, "the join has the user %s twice", user)
		}
		seen[user] = true
	}
	return nil
}

// validateUsers checks the users of a client's merged Join.
func (c *Command) validateUsers() *Refusal {
	if !c.Detail.Merged() {
		return nil
	}
	for _, user := range c.Detail.Users {
		if r := ValidateUser(user); r != nil {
			return r
		}
	}
	return nil
}

// ValidateUser checks a user ID that a backend names.
func ValidateUser(user string) *Refusal {
	switch {
	case OfMesh(user):
		return refuse(CodeForbidden, "the user ID %q is reserved for the system", user)
	case !norm.NFC.IsNormalString(user):
		return refuse(CodeBadRequest, "user must be normalized to Unicode NFC")
	}
	return checkName("user", user, NameBytes)
}

// applyMerged adds those users of c whose own Join would create an event. If there are none, the outcome
// is that of the first user's Join.
func (s State) applyMerged(c Command, now int64, f Facts) (State, Outcome) {
	users, admitted := c.Detail.Users, []string(nil)
	for _, user := range users {
		own := c.JoinOf(user)
		if _, out := s.applyEvent(&own, now, f); out.Event.Seq != 0 {
			admitted = append(admitted, user)
		}
	}
	if len(admitted) == 0 {
		admitted = users[:1]
	}
	if s.Encrypted { // devices of earlier releases must see each join, to give its user keys
		admitted = admitted[:1]
	}
	c = c.JoinOf(admitted...)
	s, out := s.applyEvent(&c, now, f)
	if out.Refusal == nil {
		out.Ack.Skipped = Skipped(users, admitted)
	}
	return s, out
}

// Skipped returns the [Ack.Skipped] of a merged Join of users that has added only some.
func Skipped(users, added []string) string {
	var positions []byte
	for i, user := range users {
		if !slices.Contains(added, user) {
			positions = append(positions, byte(i))
		}
	}
	return string(positions)
}

// admitOthers adds the users of a merged Join after the first.
func (s *State) admitOthers(c Command, f Facts) (others []Person, _ *Refusal) {
	for _, user := range c.Detail.Users[1:] {
		own := c.JoinOf(user)
		person, r := s.applyRules(&own, s.TS, f)
		if r != nil {
			return nil, r
		}
		others = append(others, person)
	}
	return others, nil
}

// storeMerged stores what a merged Join adds beyond the Join of its first user.
func (m *Machine) storeMerged(s Store, room *cached, out *Outcome) {
	e := &out.Event
	for i, user := range e.Detail.Users[1:] {
		m.storeReceipt(s, room, user, out)
		if out.Others[i].User != "" { // else already a member of an open room
			m.storeMember(s, room, out.Others[i])
		}
	}
	previous, _ := m.read(s, room.id, e.Seq-1)
	last, extra := lastMerged(s, room.id, e.Seq-1), len(out.Others)
	order := max(e.TS, max(previous.TS, last.order)+int64(extra))
	value := binary.AppendUvarint(binary.AppendUvarint(nil, uint64(order)), last.extra+uint64(extra))
	s.Set(appendSeqKey(nil, tableMerged, room.id, e.Seq), value)
}

// mergedRecord describes a merged Join.
type mergedRecord struct {
	seq   uint64
	order int64  // the Event.Order of its last user; each earlier one has a millisecond less
	extra uint64 // the users after the first, in this and all earlier merged Joins
}

// lastMerged returns the record of a room's last merged Join up to a seq, or the zero value.
func lastMerged(r Reader, id ID, upto uint64) mergedRecord {
	key, ok := r.Last(appendKey(nil, tableMerged, id), appendSeqKey(nil, tableMerged, id, upto+1))
	if !ok {
		return mergedRecord{}
	}
	seq := seqOfKey(key)
	value, _ := r.Get(appendSeqKey(nil, tableMerged, id, seq))
	in := scanner{rest: value}
	return mergedRecord{seq, int64(in.number()), in.number()}
}

// Sequenced returns consecutive events as webhooks and functions get them. A merged Join becomes one
// Join for each user, with its own MsgID, and without a User if that one is erased. The pairs of
// PositionTS and Seq ascend. It stops after the event that makes limit results.
//
// decode must not redact, or an erasure would change the positions of the other users.
func Sequenced(r Reader, decode func([]byte) (Event, error), id ID, events []Event, limit int) (all []Event) {
	if len(events) == 0 || lastMerged(r, id, events[len(events)-1].Seq).seq == 0 {
		return events
	}
	for _, e := range events {
		last := lastMerged(r, id, e.Seq)
		if e.Order = max(e.TS, last.order); last.seq != e.Seq {
			all = append(all, e)
		} else if stored, _ := loadEvent(r, decode, id, e.Seq); stored.Detail.Merged() {
			all = stored.Detail.appendJoins(all, e)
		}
		if len(all) >= limit {
			break
		}
	}
	return all
}

// PositionTS returns the time in the position by which webhooks drop duplicates.
func (e *Event) PositionTS() int64 { return cmp.Or(e.Order, e.TS) }

// appendJoins appends a copy of e for each user of d. The last keeps e.Order.
func (d *Detail) appendJoins(dst []Event, e Event) []Event {
	e.Detail = d.withUsers(nil)
	for i, user := range d.Users {
		own := e
		own.User, own.MsgID, own.Order = user, e.MsgID+"_"+strconv.Itoa(i), e.Order-int64(len(d.Users)-1-i)
		if d.isErased(i) {
			own.User = ""
		}
		dst = append(dst, own)
	}
	return dst
}

func (d *Detail) isErased(position int) bool { return strings.IndexByte(d.Erased, byte(position)) >= 0 }

// lists reports whether readers find a user in Users. d may be nil.
func (d *Detail) lists(user string) bool {
	if !d.Merged() {
		return false
	}
	i := slices.Index(d.Users, user)
	return i >= 0 && !d.isErased(i)
}

// unlist hides an erased user of a merged Join from readers. The stored event keeps the ID, because a
// replay needs it for the later events that change or end the user's membership, and which name it too.
func (e *Event) unlist(user string) {
	d := *e.Detail
	positions := append([]byte(d.Erased), byte(slices.Index(d.Users, user)))
	slices.Sort(positions)
	d.Erased, e.Detail = string(positions), &d
}

// omitErased removes the users whom unlist has hidden.
func (e *Event) omitErased() {
	d := e.Detail
	if d == nil || d.Erased == "" {
		return
	}
	var users []string
	for i, user := range d.Users {
		if !d.isErased(i) {
			users = append(users, user)
		}
	}
	if e.User, e.Detail = "", d.withUsers(users); len(users) > 0 {
		e.User = users[0]
	}
}

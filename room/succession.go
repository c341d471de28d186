package room

import (
	"encoding/binary"
	"math"
	"strings"
)

// Succession says who becomes the owner if a command with [AppointSuccessor] removes or demotes the last
// one. The group's leader chooses, because a room does not know who is external, suspended or a bot. The
// room applies the command and the appointment together, or refuses both if the choice is outdated.
//
// It needs feature level 8, and is no part of an event or of the payload hash.
type Succession struct {
	User string // "" if no member qualifies
	// Head is the room's last seq when the leader examined its members, or 0 if it saw no need to.
	Head uint64
}

func (s *Succession) append(dst []byte) []byte {
	return appendString(binary.AppendUvarint(dst, s.Head), s.User)
}

// cutSuccession decodes the start of b. The result is nil unless append has made that.
func cutSuccession(b string) (_ *Succession, rest string) {
	in := scanner{rest: []byte(b)}
	s := &Succession{Head: in.number(), User: in.text()}
	rest, ok := strings.CutPrefix(b, string(s.append(nil)))
	if !ok {
		return nil, ""
	}
	return s, rest
}

// AppointsSuccessor reports whether an encoded command has the option [AppointSuccessor].
func AppointsSuccessor(command []byte) bool {
	options, _ := cutOptions(command)
	return options&AppointSuccessor != 0
}

// Demotes returns the user who is no owner after c, or "".
func (c *Command) Demotes() string {
	switch d := c.Detail; {
	case c.Kind == Leave:
		return c.User
	case d == nil:
	case c.Kind == Kick, c.Kind == Ban && !d.Undo, c.Kind == Appoint && d.Role < Owner:
		return d.Subject
	}
	return ""
}

// successor returns the user to appoint after c, whose outcome is not stored yet, or "".
func (m *Machine) successor(r Reader, state *State, c *Command, out *Outcome) (string, *Refusal) {
	former := out.Person.User
	if c.Options&AppointSuccessor == 0 || former == "" || out.Person.Role == Owner ||
		m.facts.Standing(former).Role != Owner {
		return "", nil
	}
	choice := c.Succession
	// Without a choice this is the rule of earlier releases, which ignores mutes.
	eligible := func(Person) bool { return true }
	if choice != nil {
		// If the leader has found nobody, it may have missed a member who has joined since.
		eligible = func(p Person) bool {
			return p.Muted <= state.TS && (p.User == choice.User || choice.User == "" && p.Joined > choice.Head)
		}
	}
	first, hasOwner := firstInLine(r, c.ID, state, former, eligible)
	if choice != nil && !hasOwner && first != choice.User {
		return "", refuse(CodeConflict,
			"the members of %s changed while its next owner was chosen: repeat the change", c.ID.Room)
	}
	return first, nil
}

// firstInLine returns the eligible member with the highest role, and then the longest membership, among
// those who may send. The result is "" if there is none, or if the room has another owner than former.
func firstInLine(r Reader, id ID, state *State, former string, eligible func(Person) bool) (_ string, hasOwner bool) {
	best := Person{Standing: Standing{Role: max(Member, state.Needs(Message)), Joined: math.MaxUint64}}
	for after, more := "", true; more; {
		people := People(r, id, after, fanoutPageSize)
		for _, p := range people {
			after = p.User
			switch {
			case p.User == former:
			case p.Role == Owner:
				return "", true
			case !eligible(p):
			case p.Role > best.Role, p.Role == best.Role && p.Joined < best.Joined:
				best = p
			}
		}
		more = len(people) == fanoutPageSize
	}
	return best.User, false
}

// appoint makes a member the owner, after cause has taken that role from the last one.
func (m *Machine) appoint(s Store, room *cached, cause *Command, successor string) {
	m.commit(s, room, &Command{
		ID: room.id, User: systemUser, ClientMsgID: "successor-" + room.state.MsgID(), Kind: Appoint, Rank: Owner,
		Detail: &Detail{Subject: successor, Role: Owner},
		Owed:   cause.Owed, Consumers: cause.Consumers, Options: cause.Options & Derived,
	})
}

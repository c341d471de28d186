package room

import "math"

// A user who is erased leaves all rooms, by a Leave whose subject they are: then a room forgets what it
// knew of them. Whoever has their name next comes as anyone who is new.

// erase has the room forget who is erased, save a ban, which would else be over. From a room for two
// nobody leaves; there they begin anew, after all that was said.
func (s *State) erase(me *actor) (Person, *Refusal) {
	is := me.facts.Standing(me.User)
	switch _, in := Private(me.ID.Room, me.User); {
	case s.Access == Inbox, s.Access == Direct && !in:
		return Person{}, missing(me.ID)
	case s.Access == Direct:
		s.Marked = true // so that it is looked for what is known of the two
		return Person{me.User, Standing{Role: is.Role, Joined: s.Head + 1}}, nil
	case is.Role == Banned || !is.shows():
		return Person{}, refuse(CodeNotMember, "%s is not a member of %s", me.User, me.ID.Room)
	}
	s.place(me.User, is, Outsider)
	return Person{me.User, Standing{Role: Outsider}}, nil
}

// Anew returns the event after which somebody begins anew in a room for two, since the user of that name
// was erased; 0 = none.
func (s *State) Anew(r Reader, id ID, user string) uint64 {
	if s.Access != Direct || !s.Marked {
		return 0
	}
	return loadStanding(r, appendMemberKey(nil, id, user)).Joined
}

// shows reports whether others see what a room knows of a user.
func (s Standing) shows() bool { return s.Role != Outsider || s.Muted != 0 }

// Leaving returns the next command by which a user who is erased leaves a room, where they have been
// since before a time, Unix milliseconds; ok is false if there is none left. An owner whom no other one
// can stand in for first has an heir.
func Leaving(r Reader, decode func([]byte) (Event, error), id ID, user string, before int64) (c Command, ok bool) {
	t, ok := tellingOf(r, decode, id)
	s, is := &t.state, loadStanding(r, appendMemberKey(nil, id, user))
	came, _ := loadEvent(r, decode, id, is.Joined)
	switch _, in := Private(id.Room, user); {
	case !ok || s.Deleted || s.Access == Inbox || came.TS > before:
		return c, false
	case s.Access == Direct && (!in || is.Joined > 0 && t.silent(is.Joined)):
		return c, false
	case s.Access != Direct && (is.Role == Banned || !is.shows()):
		return c, false
	}
	c = Command{ID: id, User: user, ClientMsgID: "erase-" + s.MsgID(), Kind: Leave, Rank: Owner, Placement: Staying(s.Stay), Detail: &Detail{Subject: user}}
	if is.Role == Owner {
		if heir := t.heir(user); heir != "" {
			c.User, c.Kind, c.Detail = eraser, Appoint, &Detail{Subject: heir, Role: Owner}
		}
	}
	return c, true
}

// silent reports whether nobody has said anything after an event.
func (t *telling) silent(after uint64) bool {
	is := true
	t.each(after, t.state.Head, func(e *Event) bool {
		is = !e.Kind.speaks()
		return is
	})
	return is
}

// heir returns who is to own a room without its owner: of those who may speak there one of the highest
// role, who has been there longest; "" if there is another owner, or nobody.
func (t *telling) heir(owner string) string {
	heir := Person{Standing: Standing{Role: max(Member, t.state.Needs(Message)), Joined: math.MaxUint64}}
	for after, more := "", true; more; {
		people := People(t, t.id, after, peopleTold)
		for _, p := range people {
			after = p.User
			switch {
			case p.User == owner:
			case p.Role == Owner:
				return ""
			case p.Role > heir.Role, p.Role == heir.Role && p.Joined < heir.Joined:
				heir = p
			}
		}
		more = len(people) == peopleTold
	}
	return heir.User
}

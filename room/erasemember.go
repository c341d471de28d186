package room

// An erased user leaves each room through a Leave with that user as Subject, which clears their
// membership state. A user who later reuses the ID is treated as new.

// erase clears an erased user's membership state, but never lifts a ban. A direct conversation
// cannot be left, so there the user's visible history restarts after this event.
func (s *State) erase(me *actor) (Person, *Refusal) {
	is := me.facts.Standing(me.User)
	switch _, in := Private(me.ID.Room, me.User); {
	case s.Access == Inbox, s.Access == Direct && !in:
		return Person{}, refuseMissing(me.ID)
	case s.Access == Direct:
		s.Marked = true // makes readers look up the stored membership state
		return Person{me.User, Standing{Role: is.Role, Joined: s.Head + 1}}, nil
	case is.Role == Banned || !is.visible() && !me.followsThreads(me.User):
		return Person{}, refuse(CodeNotMember, "%s is not a member of %s", me.User, me.ID.Room)
	}
	s.setRole(me.User, is, Outsider)
	return Person{me.User, Standing{Role: Outsider}}, nil
}

// Anew returns the seq at which user was erased from a direct conversation, or 0 if that never
// happened. Someone who reuses the user ID sees only later events.
func (s *State) Anew(r Reader, id ID, user string) uint64 {
	if s.Access != Direct || !s.Marked {
		return 0
	}
	return loadStanding(r, appendMemberKey(nil, id, user)).Joined
}

// visible reports whether the user appears in the room's list of users.
func (s Standing) visible() bool { return s.Role != Outsider || s.Muted != 0 }

// Leaving returns the command that removes an erased user from a room. It appoints no successor. ok
// is false if nothing is left to do, or if the user joined later than before (Unix milliseconds).
func Leaving(r Reader, decode func([]byte) (Event, error), id ID, user string, before int64) (c Command, ok bool) {
	t, ok := newFanout(r, decode, id)
	s, is := &t.state, loadStanding(r, appendMemberKey(nil, id, user))
	follows := loadThreadUser(r, id, user).first // users need not be members to follow threads
	came, _ := loadEvent(r, decode, id, is.Joined)
	if s.Access != Direct && !is.visible() {
		came, _ = loadEvent(r, decode, id, follows)
	}
	switch _, in := Private(id.Room, user); {
	case !ok || s.Deleted || s.Access == Inbox || came.CommitTime() > before:
		return c, false
	case s.Access == Direct && (!in || is.Joined > 0 && t.noMessagesAfter(is.Joined)):
		return c, false
	case s.Access != Direct && (is.Role == Banned || !is.visible() && follows == 0):
		return c, false
	}
	c = Command{ID: id, User: user, ClientMsgID: "erase-" + s.MsgID(), Kind: Leave, Rank: Owner, Placement: Staying(s.Stay), Detail: &Detail{Subject: user}}
	return c, true
}

// noMessagesAfter reports whether the room has no message after the given seq.
func (t *fanout) noMessagesAfter(after uint64) bool {
	is := true
	t.each(after, t.state.Head, func(e *Event) bool {
		is = !e.Kind.isMessage()
		return is
	})
	return is
}

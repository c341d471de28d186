package room

// Next returns s after e, for who holds a history against what is known of its room. It
// begins with a State that has nothing but Access, and knows nothing of Members and Rules. The error
// is a *Refusal with code conflict if e cannot come there: the msg_id of an event comes of
// all that was said until then.
func (s State) Next(id ID, e *Event) (State, error) {
	if e.Seq != s.Head+1 || e.TS < s.TS || e.TS > maxTS {
		return s, refuse(CodeConflict, "event %d of room %s with time %d cannot follow event %d with time %d", e.Seq, id.Room, e.TS, s.Head, s.TS)
	}
	after := s
	if s.Head == 0 {
		after.Digest = genesis(id)
	}
	after.Head, after.TS = e.Seq, e.TS
	c := e.command(id)
	c.Access = s.Access
	after.Digest = after.chain(&c, c.payload())
	if after.MsgID() != e.MsgID {
		return s, refuse(CodeConflict, "event %d of room %s does not match the room's history", e.Seq, id.Room)
	}
	return after, nil
}

// MsgID returns that of the last event. Rooms of one id in which it is the same have one
// history until there.
func (s State) MsgID() string { return newMsgID(s.TS, s.Digest).String() }

package room

// Public reports whether any user of the app may read and join the room. It is false for a deleted room,
// because nobody may read that.
func (s *State) Public() bool {
	return s.Access != Direct && s.Access != Inbox && max(s.Needs(Reading), s.Needs(Join)) <= Outsider
}

// IfPrivate returns c, a Set, on the condition that its room is not [State.Public] afterwards. Otherwise
// it is refused with CodeConflict. It needs feature level 7.
//
// The condition is in Access, which no earlier release sets to Group here, and which is no part of the
// event or of the payload hash.
func (c Command) IfPrivate() Command {
	c.Access = Group
	return c
}

// checkPrivate enforces IfPrivate. A replayed command has its room's type as Access.
func (s *State) checkPrivate(c *Command) *Refusal {
	if c.Access != Group || c.replay || !s.Public() {
		return nil
	}
	return refuse(CodeConflict, "room %s is public, and its name was not checked: repeat the change", c.ID.Room)
}

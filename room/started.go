package room

// IfStarted returns c on the condition that its direct conversation has begun. Otherwise it is refused with
// CodeForbidden. Users can still block each other, and other rooms are not affected. It needs feature level 8.
//
// The condition is in Access, which no earlier release sets to Direct here; see also [Command.IfPrivate].
func (c Command) IfStarted() Command {
	if _, _, ok := direct(c.ID.Room); ok && c.Kind != Ban && c.Kind != Create {
		c.Access = Direct
	}
	return c
}

// checkStarted enforces IfStarted. A replayed command has its room's type as Access.
func (s *State) checkStarted(c *Command, f Facts) *Refusal {
	if c.Access != Direct || c.replay || c.Kind == Create || s.Head > s.Uncounted {
		return nil
	}
	if a, b, ok := direct(c.ID.Room); !ok || c.User != a && c.User != b { // the other rules refuse a stranger
		return nil
	}
	// A block creates the room too, but begins nothing. Imported messages are not counted above.
	if s.Head > 0 {
		if first, _ := f.Said(1); first.Kind.isMessage() {
			return nil
		}
	}
	return refuse(CodeForbidden, "only the app's backend can start the direct conversation %s", c.ID.Room)
}

package room

// A leader may show a message before its commit, if it can tell that the room will accept it. It runs
// the rules on the applied state (Preview), which is right only if no earlier command that is still
// uncommitted can change their answer (Reach).

// Reach says which later messages a command can get refused, or hide from a reader.
type Reach uint8

const (
	// ReachesOwnSends affects only sends of the same user to the same room: those with the same
	// client_msg_id, and all of them in slow mode.
	ReachesOwnSends Reach = iota
	// ReachesRoom affects any message to the command's room.
	ReachesRoom
	// ReachesPlacement affects the messages of the group for which [Command.DependsOnPlacement] holds.
	ReachesPlacement
	// ReachesGroup affects any message of the group.
	ReachesGroup
)

// Reach returns the widest reach of a command of this kind. A kind that is not listed has the widest of all.
func (k Kind) Reach() Reach {
	switch k {
	case Message, Action, React, Pin, FollowThread, Deliver:
		return ReachesOwnSends
	case Elsewhere, Adopt, Arrive, Depart, Forget, Reseal:
		return ReachesRoom
	case Claim:
		return ReachesPlacement
	}
	if k < kinds {
		return ReachesRoom
	}
	return ReachesGroup
}

// DependsOnPlacement reports whether a Claim of a newer placement, for any room, gets c refused.
func (c *Command) DependsOnPlacement() bool {
	_, knowsGeneration := c.generation()
	return !knowsGeneration
}

// MayShowEarly reports whether c is an ordinary message or action. Streams, calls, imports, end-to-end
// encrypted messages and the rooms of nodes need their committed event.
func (c *Command) MayShowEarly() bool {
	if !c.Kind.isMessage() || NodesOnly(c.ID.Room) || c.checkSupported() != nil {
		return false
	}
	d := c.Detail
	return d == nil || d.Stream == nil && d.CallState(c.Kind) == "" && !d.Imported() && !c.UsesE2EE()
}

// Preview applies an encoded command for which [Command.MayShowEarly] holds, at the log time now, and
// stores nothing. It returns the encoded event, or nil for a refusal or a duplicate.
func Preview(cfg Config, r Reader, now int64, command []byte) []byte {
	cfg.Changed = nil
	m := NewMachine(cfg)
	m.Apply(discardingStore{r}, now, [][]byte{command})
	if events := m.Take(); len(events) == 1 {
		return events[0].Data
	}
	return nil
}

// discardingStore ignores writes. That suffices for one message, whose event is complete before its first write.
type discardingStore struct{ Reader }

func (discardingStore) Set(_, _ []byte) {}
func (discardingStore) Delete([]byte)   {}

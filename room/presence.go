package room

// An inbox holds its user's presence visibility and last-seen time in one Seen event. Each one
// strips the previous one, so choosing SeenByNobody also deletes the time.

// The values of Detail.Key in a Seen command. They control who can see the user's presence.
const (
	SeenByEveryone = "everyone" // all users of the app; the default
	SeenByNobody   = "nobody"
	SeenByRooms    = "rooms" // users who share a room; it needs feature level 2
)

// updatesLastSeen reports whether c sets a last-seen time, which only nodes may do.
func (c *Command) updatesLastSeen() bool {
	return c.Kind == Seen && c.Detail != nil && c.Detail.Until > 0
}

// mergeSeen is mergeInboxState for a Seen.
func (c *Command) mergeSeen(f Facts) (merged *Command, known uint64, r *Refusal) {
	is, seq := f.Place("")
	switch key := c.Detail.Key; {
	case is.Key == SeenByRooms && c.updatesLastSeen():
		c = c.withSeen(SeenByRooms, c.Detail.Until)
	case key == SeenByRooms || key == SeenByEveryone && is.Key == SeenByRooms:
		c = c.withSeen(key, is.Until)
	}
	switch {
	case c.Detail.Key != SeenByEveryone && c.Detail.Key != SeenByNobody && c.Detail.Key != SeenByRooms:
		return nil, 0, refuse(CodeBadRequest, "presence visibility must be %s, %s or %s, got %q", SeenByEveryone, SeenByRooms, SeenByNobody, c.Detail.Key)
	case seq > 0 && (is.Key == c.Detail.Key && is.Until >= c.Detail.Until || is.Key == SeenByNobody && c.updatesLastSeen()):
		return nil, seq, nil
	}
	return c, 0, nil
}

// withSeen returns a copy of a Seen with the given visibility and last-seen time.
func (c *Command) withSeen(visibility string, last uint64) *Command {
	seen := *c
	seen.Detail = &Detail{Key: visibility, Until: last}
	return &seen
}

// SeenOf returns the presence visibility of an inbox's user, or "" if none is stored, and their
// last-seen time in Unix milliseconds.
func SeenOf(r Reader, decode func([]byte) (Event, error), inbox ID) (visibility string, last uint64) {
	is, _ := loadDeviceSlot(r, decode, inbox, "")
	return is.Key, is.Until
}

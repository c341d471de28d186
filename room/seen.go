package room

// An inbox holds who sees how its user is, and when they were last seen, in one event, which replaces
// the one before: who wants nobody to know has that time forgotten.

// Who sees how a user is, as the key of a Seen.
const (
	SeenByEveryone = "everyone" // of the app; so it is where nothing was said
	SeenByNobody   = "nobody"
	SeenByRooms    = "rooms" // users who share a room; it needs feature level 2
)

// sighting reports whether c says when somebody was seen, as only nodes do.
func (c *Command) sighting() bool { return c.Kind == Seen && c.Detail != nil && c.Detail.Until > 0 }

// seen is noted of a Seen.
func (c *Command) seen(f Facts) (told *Command, known uint64, r *Refusal) {
	is, seq := f.Place("")
	switch key := c.Detail.Key; {
	case is.Key == SeenByRooms && c.sighting():
		c = c.withSeen(SeenByRooms, c.Detail.Until)
	case key == SeenByRooms || key == SeenByEveryone && is.Key == SeenByRooms:
		c = c.withSeen(key, is.Until)
	}
	switch {
	case c.Detail.Key != SeenByEveryone && c.Detail.Key != SeenByNobody && c.Detail.Key != SeenByRooms:
		return nil, 0, refuse(CodeBadRequest, "presence visibility must be %s, %s or %s, got %q", SeenByEveryone, SeenByRooms, SeenByNobody, c.Detail.Key)
	case seq > 0 && (is.Key == c.Detail.Key && is.Until >= c.Detail.Until || is.Key == SeenByNobody && c.sighting()):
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

// SeenOf returns who sees how the user of an inbox is, and when they were last seen, Unix
// milliseconds; "" = nothing was said.
func SeenOf(r Reader, decode func([]byte) (Event, error), inbox ID) (by string, last uint64) {
	is, _ := placeOf(r, decode, inbox, "")
	return is.Key, is.Until
}

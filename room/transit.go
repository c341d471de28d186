package room

// Transit is a room that is moving into or out of a group. The group has data of the room, but
// accepts no new events for it.
type Transit struct {
	Info
	To uint32 // the target group of a room that has moved out; 0 for an incoming room
}

// Transits returns a group's rooms in transit, in key order, stopping after limit rooms that have
// moved out. Incoming rooms do not count toward limit, because a restore can leave thousands of
// them for a day.
func Transits(r Reader, limit int) (rooms []Transit) {
	var left []int // indexes into rooms
	r.Scan([]byte{tableTransit}, []byte{tableTransit + 1}, func(key, value []byte) bool {
		state, is := decodeTransit(value)
		if is == departed {
			left = append(left, len(rooms))
		}
		rooms = append(rooms, Transit{Info: Info{ID: stateKeyID(key), State: state}})
		return len(left) < limit
	})
	for _, i := range left { // not during Scan, whose keys and values another call invalidates
		rooms[i].To, _ = Moved(r, rooms[i].ID)
	}
	return rooms
}

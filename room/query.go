package room

import "encoding/binary"

// Person is a user and their membership state in a room.
type Person struct {
	User string
	Standing
}

// People returns up to limit of a room's members and invited, banned or muted users, whose IDs sort
// after the given one, in byte order.
func People(r Reader, id ID, after string, limit int) (people []Person) {
	prefix := appendKey(nil, tableMember, id)
	from := append(appendKey(nil, tableMember, id), after...)
	if after != "" {
		from = append(from, 0)
	}
	r.Scan(from, prefixEnd(prefix), func(key, value []byte) bool {
		if len(people) >= limit {
			return false
		}
		if is := must(decodeStanding(value)); is.visible() {
			people = append(people, Person{string(key[len(prefix):]), is})
		}
		return true
	})
	return people
}

// ListFor is like [List], but omits deleted rooms and those that user may not read. If user is
// empty, it omits only deleted rooms.
func ListFor(r Reader, app, user, after string, limit int) (rooms []Info) {
	for len(rooms) < limit {
		page := List(r, app, after, limit)
		for _, i := range page {
			if after = i.ID.Room; len(rooms) < limit && !i.State.Deleted && (user == "" || !i.State.Guarded() || MayRead(r, i.ID, user)) {
				rooms = append(rooms, i)
			}
		}
		if len(page) < limit {
			break
		}
	}
	return rooms
}

// Has reports whether a room has a setting of this name.
func Has(r Reader, id ID, setting string) bool {
	_, ok := r.Get(append(appendKey(nil, tableSetting, id), setting...))
	return ok
}

// SettingsOf returns the Set events that hold a room's current settings, sorted by name. Each has
// the name in Detail.Key and the value in Content.
func SettingsOf(r Reader, decode func([]byte) (Event, error), id ID) (settings []Event) {
	prefix := appendKey(nil, tableSetting, id)
	var seqs []uint64
	r.Scan(prefix, prefixEnd(prefix), func(_, value []byte) bool {
		seqs = append(seqs, binary.BigEndian.Uint64(value))
		return true
	})
	for _, seq := range seqs {
		if e, ok := loadEvent(r, decode, id, seq); ok && e.Removed == "" {
			settings = append(settings, e)
		}
	}
	return settings
}

// Pinned returns the seqs of the messages that are pinned in a room.
func Pinned(r Reader, id ID) (seqs []uint64) {
	prefix := appendKey(nil, tablePin, id)
	r.Scan(prefix, prefixEnd(prefix), func(key, _ []byte) bool {
		seqs = append(seqs, binary.BigEndian.Uint64(key[len(prefix):]))
		return true
	})
	return seqs
}

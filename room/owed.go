package room

import "encoding/binary"

// Webhooks and inboxes hear of what happens in rooms from the leaders of the rooms' groups, each at
// its own pace. A room of which something is owed to them has a record that says up to where they
// have it: the first event that is owed makes one, in the same write, and those behind it cost
// nothing. Deliver moves it on, seldom, since events may be told twice, and removes it when all is
// told. So whoever leads the group next finds what is owed without a look at other rooms.

// Listener says who is to hear of rooms. Each has records of its own: what a webhook that is away
// has yet to hear holds up no inbox.
type Listener uint32

// The listeners.
const (
	Webhooks Listener = iota
	Inboxes
	listeners
)

// tableOwed and tableUntold are added to the tables of a store, for webhooks and for inboxes. The
// format is version, then uvarints: the seq up to which all have the room, and for each webhook that
// is further its name and seq.
const (
	tableOwed   = 'b'
	tableUntold = 'u'
	owedVersion = 1
	// owedCursors bounds the webhooks that are further, owedBytes their record.
	owedCursors = 64
	owedBytes   = 16 << 10
)

func (l Listener) table() byte { return [...]byte{tableOwed, tableUntold}[l] }

// Owed says up to where webhooks, or inboxes, have the events of a room.
type Owed struct {
	ID      ID
	To      Listener
	After   uint64 // all have those up to this seq
	Further []Cursor
	// Consumer is set in the record of a named consumer. To and Further are zero then.
	Consumer string
}

// Cursor is up to where one webhook has a room that is further than others.
type Cursor struct {
	Hook string
	Seq  uint64
}

// Command returns the Deliver that puts o in place of what the room's group has.
func (o Owed) Command() Command {
	var b []byte
	for _, c := range o.Further {
		b = binary.AppendUvarint(appendString(b, c.Hook), c.Seq)
	}
	return Command{ID: o.ID, Kind: Deliver, Group: uint32(o.To), Placement: o.After, Content: string(b), Consumers: o.Consumer}
}

// owing says whether a room has a record, as far as its cached has looked.
type owing byte

const (
	owingUnknown owing = iota
	owingNothing
	owingSome
)

// owes notes that the last event is owed, if none before it is. It reports whether any is known
// to be.
func (m *Machine) owes(s Store, room *cached, to Listener, last bool) bool {
	is := &room.owed[to]
	if last && *is == owingUnknown {
		*is = owingNothing
		if _, ok := s.Get(appendKey(nil, to.table(), room.id)); ok {
			*is = owingSome
		}
	}
	if last && *is == owingNothing {
		m.setOwed(s, room, to, room.state.Head-1, "")
	}
	return *is == owingSome
}

func (m *Machine) setOwed(s Store, room *cached, to Listener, after uint64, further string) {
	m.value = append(binary.AppendUvarint(append(m.value[:0], owedVersion), after), further...)
	s.Set(appendKey(nil, to.table(), room.id), m.value)
	room.owed[to] = owingSome
}

// deliver acks with the last event that is here. Of a room that arrives it says what was owed
// where the room comes from.
func (m *Machine) deliver(s Store, c *Command, room *cached) Result {
	if _, ok := decodeFurther(c.Content); !ok || len(c.Content) > owedBytes {
		return Result{Refusal: refuse(CodeBadRequest, "cannot decode the cursors of the deliver command")}
	}
	head, to := room.state.Head, Listener(c.Group)
	switch {
	case !room.here() && room.phase != arriving:
		return Result{Refusal: refuse(CodeStale, "room %s is not in this group", c.ID.Room)}
	case c.Placement > head:
		return Result{Refusal: refuse(CodeStale, "room %s has %d events in this group, not %d", c.ID.Room, head, c.Placement)}
	case c.Consumers != "":
		advanceConsumer(s, c, room)
	case c.Placement == head, room.state.Removed():
		s.Delete(appendKey(nil, to.table(), room.id))
		room.owed[to] = owingNothing
	default:
		m.setOwed(s, room, to, c.Placement, c.Content)
	}
	return Result{Ack: Ack{Seq: head}}
}

// OwedOf returns what is owed of a room, false if nothing is.
func OwedOf(r Reader, to Listener, id ID) (Owed, bool) {
	v, ok := r.Get(appendKey(nil, to.table(), id))
	if !ok {
		return Owed{}, false
	}
	return decodeOwed(id, to, v), true
}

// OwedAfter returns up to limit rooms of which something is owed, in the order of keys, after
// the given one; those that have left are among them until they are forgotten.
func OwedAfter(r Reader, to Listener, after ID, limit int) (rooms []Owed) {
	if limit <= 0 {
		return nil
	}
	r.Scan(keyAfter(to.table(), after), []byte{to.table() + 1}, func(key, value []byte) bool {
		rooms = append(rooms, decodeOwed(stateKeyID(key), to, value))
		return len(rooms) < limit
	})
	return rooms
}

// OwedToAll returns what is owed of a room to whomever, as a room takes it along that moves.
func OwedToAll(r Reader, id ID) (all []Owed) {
	for to := range listeners {
		if o, ok := OwedOf(r, to, id); ok {
			all = append(all, o)
		}
	}
	return append(all, backlogsOf(r, id)...)
}

func decodeOwed(id ID, to Listener, v []byte) Owed {
	if refusal := checkFormat("delivery backlog", v, owedVersion, 0); refusal != nil {
		panic(refusal)
	}
	after, n := binary.Uvarint(v[1:])
	further, ok := decodeFurther(string(v[1+max(0, n):]))
	if n <= 0 || !ok {
		panic(refuse(CodeInternal, "cannot decode the stored delivery backlog of room %s", id.Room))
	}
	return Owed{ID: id, To: to, After: after, Further: further}
}

func decodeFurther(b string) (further []Cursor, ok bool) {
	from := scanner{rest: []byte(b)}
	for len(from.rest) > 0 && !from.bad {
		further = append(further, Cursor{from.text(), from.number()})
	}
	return further, !from.bad && len(further) <= owedCursors
}

package room

import "encoding/binary"

// The leader of a room's group delivers events to webhooks and inboxes, each at its own pace. The
// first undelivered event creates a backlog record in the same write, and later events cost
// nothing. Deliver advances the record, or deletes it once everything is delivered. It can be
// infrequent, because delivery is at least once. A new leader scans only the rooms with a record.

// Listener is a built-in class of event consumers. Each class has its own backlog records, so an
// unreachable webhook does not delay inboxes.
type Listener uint32

// The consumer classes.
const (
	Webhooks Listener = iota
	Inboxes
	listeners
)

// The backlog tables of webhooks and inboxes. A value is the version, Owed.After as a uvarint, and
// the name and seq of each cursor in Owed.Further.
const (
	tableWebhookBacklog = 'b'
	tableInboxBacklog   = 'u'
	backlogVersion      = 1
	// maxCursors limits the length of Owed.Further, and maxCursorBytes its encoding.
	maxCursors     = 64
	maxCursorBytes = 16 << 10
)

func (l Listener) table() byte { return [...]byte{tableWebhookBacklog, tableInboxBacklog}[l] }

// Owed is a backlog record: it marks a room as having undelivered events for webhooks, inboxes or a
// named consumer, and stores how far delivery has progressed.
type Owed struct {
	ID      ID
	To      Listener
	After   uint64   // events up to this seq have been delivered to all recipients
	Further []Cursor // the webhooks that are ahead of After
	// Consumer is set in the record of a named consumer. To and Further are zero then.
	Consumer string
}

// Cursor is the last seq delivered to one webhook that is ahead of Owed.After.
type Cursor struct {
	Hook string
	Seq  uint64
}

// Command returns the Deliver command that replaces the stored backlog record with o. The command
// deletes the record if o.After is the room's last seq.
func (o Owed) Command() Command {
	var b []byte
	for _, c := range o.Further {
		b = binary.AppendUvarint(appendString(b, c.Hook), c.Seq)
	}
	return Command{ID: o.ID, Kind: Deliver, Group: uint32(o.To), Placement: o.After, Content: string(b), Consumers: o.Consumer}
}

// backlogStatus caches whether a room has a backlog record.
type backlogStatus byte

const (
	backlogUnknown backlogStatus = iota
	backlogAbsent
	backlogPresent
)

// markBacklog starts a backlog at the room's last event, if last is true and there is none yet. It
// reports whether the room is known to have a backlog.
func (m *Machine) markBacklog(s Store, room *cached, to Listener, last bool) bool {
	is := &room.backlog[to]
	if last && *is == backlogUnknown {
		*is = backlogAbsent
		if _, ok := s.Get(appendKey(nil, to.table(), room.id)); ok {
			*is = backlogPresent
		}
	}
	if last && *is == backlogAbsent {
		m.setBacklog(s, room, to, room.state.Head-1, "")
	}
	return *is == backlogPresent
}

func (m *Machine) setBacklog(s Store, room *cached, to Listener, after uint64, further string) {
	m.value = append(binary.AppendUvarint(append(m.value[:0], backlogVersion), after), further...)
	s.Set(appendKey(nil, to.table(), room.id), m.value)
	room.backlog[to] = backlogPresent
}

// deliver applies a Deliver, and acks with the room's last seq. For an arriving room, the command
// carries over the backlog from the source group.
func (m *Machine) deliver(s Store, c *Command, room *cached) Result {
	if _, ok := decodeCursors(c.Content); !ok || len(c.Content) > maxCursorBytes {
		return Result{Refusal: refuse(CodeBadRequest, "cannot decode the cursors of the deliver command")}
	}
	head, to := room.state.Head, Listener(c.Group)
	switch {
	case !room.active() && room.phase != arriving:
		return Result{Refusal: refuse(CodeStale, "room %s is not in this group", c.ID.Room)}
	case c.Placement > head:
		return Result{Refusal: refuse(CodeStale, "room %s has %d events in this group, not %d", c.ID.Room, head, c.Placement)}
	case c.Consumers != "":
		advanceConsumer(s, c, room)
	case c.Placement == head, room.state.Removed():
		s.Delete(appendKey(nil, to.table(), room.id))
		room.backlog[to] = backlogAbsent
	default:
		m.setBacklog(s, room, to, c.Placement, c.Content)
	}
	return Result{Ack: Ack{Seq: head}}
}

// OwedOf returns a room's backlog record for a consumer class, or false if it has none.
func OwedOf(r Reader, to Listener, id ID) (Owed, bool) {
	v, ok := r.Get(appendKey(nil, to.table(), id))
	if !ok {
		return Owed{}, false
	}
	return decodeOwed(id, to, v), true
}

// OwedAfter returns up to limit backlog records of a consumer class, in key order, for the rooms
// after the given one. Rooms that have moved out are included until their data is deleted.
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

// OwedToAll returns all backlog records of a room: those of webhooks, inboxes and named consumers.
// A room move copies them to the target group.
func OwedToAll(r Reader, id ID) (all []Owed) {
	for to := range listeners {
		if o, ok := OwedOf(r, to, id); ok {
			all = append(all, o)
		}
	}
	return append(all, backlogsOf(r, id)...)
}

func decodeOwed(id ID, to Listener, v []byte) Owed {
	if refusal := checkFormat("delivery backlog", v, backlogVersion, 0); refusal != nil {
		panic(refusal)
	}
	after, n := binary.Uvarint(v[1:])
	further, ok := decodeCursors(string(v[1+max(0, n):]))
	if n <= 0 || !ok {
		panic(refuse(CodeInternal, "cannot decode the stored delivery backlog of room %s", id.Room))
	}
	return Owed{ID: id, To: to, After: after, Further: further}
}

func decodeCursors(b string) (further []Cursor, ok bool) {
	from := scanner{rest: []byte(b)}
	for len(from.rest) > 0 && !from.bad {
		further = append(further, Cursor{from.text(), from.number()})
	}
	return further, !from.bad && len(further) <= maxCursors
}

package room

import (
	"encoding/binary"
)

// A room moves to another group with its history, seqs, ids and digest unbroken, in
// steps that may each be repeated, in this order:
//
//	Adopt   in its next group, any number of times: that takes over events
//	Depart  in its group: no more events, and who asks is told where it is
//	Adopt   in its next group, of what was said until then
//	Arrive  in its next group: the room goes on there, if it is whole
//	Forget  in the group that it has left, until nothing is left of it
//
// So it takes events in one group at most, whatever is interrupted; and as its next group
// applies the same commands by the same rules, it has the same receipts and members.

// tableTransit is added to the tables of a store: the state of a room that is not in its
// group yet, or no longer. The format is version, phase and state.
const (
	tableTransit   = 't'
	transitVersion = 1
)

// phase says whether a room takes events in its group.
type phase byte

const (
	present phase = iota
	arriving
	departed
	spoiled // it was arriving, and a part of what had come is forgotten
)

// forgetKeys bounds what one Forget removes.
const forgetKeys = 2000

// A Part is a piece of a room's history on its way to another group.
type Part struct {
	ID     ID
	Access Access
	Stay   uint32 // the State's in the group that the room leaves
	After  uint64 // the seq before the first event
	Events []Event
}

// Command returns the Adopt that takes over the first events of p, as many as fit, and
// how many those are.
func (p Part) Command() (c Command, events int) {
	var b []byte
	some := false
	for _, e := range p.Events {
		before := len(b)
		b = binary.AppendUvarint(b, uint64(e.TS))
		b = append(b, byte(e.Kind))
		for _, s := range [...]string{e.User, e.ClientMsgID, e.Type, e.Content, e.Trace, string(e.Detail.append(nil)), e.Removed} {
			b = appendString(b, s)
		}
		if len(b) > partBytes && events > 0 {
			b = b[:before]
			break
		}
		events++
		some = some || erased(e.Kind, e.Detail, e.Removed)
	}
	return Command{ID: p.ID, Kind: Adopt, Access: p.Access, Placement: p.After, Group: p.Stay, Content: string(b), bringsErased: some}, events
}

// nextEvent reads one event of a Part, as the command that made it.
func nextEvent(id ID, access Access, rest string) (c Command, ts int64, after string, ok bool) {
	t, n := binary.Uvarint([]byte(rest[:min(len(rest), binary.MaxVarintLen64)]))
	if n <= 0 || t > maxTS || len(rest) == n {
		return c, 0, "", false
	}
	e := Event{Kind: Kind(rest[n])}
	rest = rest[n+1:]
	var detail string
	for _, field := range [...]*string{&e.User, &e.ClientMsgID, &e.Type, &e.Content, &e.Trace, &detail, &e.Removed} {
		n, size := uvarint(rest)
		if size == 0 || n > uint64(len(rest)-size) {
			return c, 0, "", false
		}
		*field, rest = rest[size:size+int(n)], rest[size+int(n):]
	}
	if e.Detail, ok = decodeDetail(detail); !ok || e.Removed != "" && len(e.Removed) != len(c.payload()) {
		return c, 0, "", false
	}
	c = e.command(id)
	c.Access = access
	return c, int64(t), rest, c.Kind < kinds && c.wellFormed() == nil
}

// Arrival returns the Arrive of a room that has left its group in this state, see Left. A
// later epoch than that tells those who follow the room that it is not what it was.
func Arrival(id ID, left State) Command {
	return Command{ID: id, Kind: Arrive, Content: string(left.Append(nil))}
}

// wellMoving is wellFormed of the commands above.
func (c *Command) wellMoving() *Refusal {
	if r := checkName("app", c.ID.App, NameBytes); r != nil {
		return r
	}
	if r := checkName("room", c.ID.Room, longRoomBytes); r != nil {
		return r
	}
	bare := Command{ID: c.ID, Kind: c.Kind}
	switch c.Kind {
	case Adopt:
		bare.Access, bare.Placement, bare.Group, bare.Content, bare.bringsErased = c.Access, c.Placement, c.Group, c.Content, c.bringsErased
		if c.Access == 0 {
			return refuse(CodeBadRequest, "unknown kind: %v", c.Access)
		}
	case Arrive, Reseal:
		bare.Content = c.Content
	case Deliver:
		bare.Placement, bare.Group, bare.Content, bare.Consumers = c.Placement, c.Group, c.Content, c.Consumers
		if c.Group >= uint32(listeners) {
			return refuse(CodeBadRequest, "the deliver command names an unknown consumer")
		}
	case Remove:
		bare.Group = c.Group
	case Depart:
		bare.Group = c.Group
		if c.Group == 0 {
			return refuse(CodeBadRequest, "the depart command requires a group")
		}
	}
	if *c != bare {
		return refuse(CodeBadRequest, "the %v command has fields that its kind does not allow", c.Kind)
	}
	return nil
}

// move carries out the commands above, and others between nodes.
func (m *Machine) move(s Store, c *Command, room *cached) Result {
	switch c.Kind {
	case Adopt:
		return m.adopt(s, c, room)
	case Arrive:
		return m.arrive(s, c, room)
	case Depart:
		return m.depart(s, c, room)
	case Deliver:
		return m.deliver(s, c, room)
	case Reseal:
		return m.reseal(s, c, room)
	case Remove:
		return m.remove(s, c, room)
	case Scrub:
		return m.scrub(s)
	}
	return m.forget(s, room)
}

// adopt takes over the events that come next, and acks with the last one that it has:
// who sends them goes on from there.
func (m *Machine) adopt(s Store, c *Command, room *cached) Result {
	switch {
	case m.removing(s, c.ID.App):
		return Result{Refusal: refuse(CodeNotFound, "app %s is being deleted", c.ID.App)}
	case room.phase == departed:
		return Result{Refusal: refuse(CodeStale, "room %s has just moved away, and its old data is not removed yet", c.ID.Room)}
	case room.phase == spoiled:
		return Result{Refusal: refuse(CodeConflict, "the data of room %s in this group is partly removed", c.ID.Room)}
	case room.state.Stay > c.Group:
		return Result{Refusal: refuse(CodeExists, "room %s already exists in this group", c.ID.Room)}
	case room.here():
		return Result{Refusal: another(c.ID)}
	case m.hasBeen(s, c.ID, c.Group+1):
		return Result{Refusal: refuse(CodeExists, "room %s has already moved out of this group", c.ID.Room)}
	}
	if c.Placement != room.state.Head {
		return Result{Ack: Ack{Seq: room.state.Head}}
	}
	for rest := c.Content; rest != ""; {
		said, ts, after, ok := nextEvent(c.ID, c.Access, rest)
		if !ok || erased(said.Kind, said.Detail, said.removed) && !c.bringsErased { // as replicas of 0.1.0 say, whose leader has sent it
			return Result{Refusal: refuse(CodeBadRequest, "the record after event %d of room %s is not a valid event", room.state.Head, c.ID.Room)}
		}
		m.facts = facts{m, s, room}
		state, out := room.state.apply(&said, ts, &m.facts)
		if out.Event.Seq == 0 || out.Event.TS != ts {
			return Result{Refusal: refuse(CodeConflict, "the event after event %d of room %s does not match the room's history", room.state.Head, c.ID.Room)}
		}
		room.state, room.phase = state, arriving
		m.touch(room)
		m.store(s, room, &out)
		rest = after
	}
	return Result{Ack: Ack{Seq: room.state.Head}}
}

// another refuses a room whose id another one has here: that has not come from where this is.
func another(id ID) *Refusal {
	return refuse(CodeConflict, "a room %s with a different history already exists in this group", id.Room)
}

// hasBeen reports whether a stay of a room here, or a later one, is over: whoever brings it
// did not hear that it had arrived, and it must not come twice.
func (m *Machine) hasBeen(s Store, id ID, stay uint32) bool {
	if m.placed(s).elsewhere == 0 {
		return false
	}
	_, next, _ := moved(s, id)
	return stay < next
}

// arrive has a room go on here that was adopted whole.
func (m *Machine) arrive(s Store, c *Command, room *cached) Result {
	left, err := DecodeState([]byte(c.Content))
	if err != nil {
		return Result{Refusal: refuse(CodeBadRequest, "the arrive command requires a room state")}
	}
	is := room.state
	switch {
	case is.Stay > left.Stay: // it has arrived before
		return Result{Ack: Ack{Seq: is.Head, Epoch: is.Epoch + m.renewed(s), TS: is.TS}}
	case room.here():
		return Result{Refusal: another(c.ID)}
	case m.hasBeen(s, c.ID, left.Stay+1):
		return Result{Ack: Ack{Seq: left.Head, Epoch: left.Epoch, TS: left.TS}}
	case room.phase != arriving || is.Head != left.Head:
		return Result{Refusal: refuse(CodeStale, "room %s has %d events in this group, expected %d", c.ID.Room, is.Head, left.Head)}
	case is.Digest != left.Digest:
		return Result{Refusal: refuse(CodeConflict, "the history of room %s in this group differs from its source", c.ID.Room)}
	}
	// What counts is the sum of both epochs: it may wrap around, see Epoch.
	room.state.Epoch, room.state.Stay = left.Epoch-m.renewed(s), left.Stay+1
	m.turn(s, room, present)
	if _, was := Moved(s, c.ID); was {
		s.Delete(appendKey(nil, tableMoved, c.ID))
		p := m.placed(s)
		p.elsewhere--
		p.dirty = true
	}
	m.countRooms(s, 1)
	return Result{Ack: Ack{Seq: is.Head, Epoch: left.Epoch, TS: is.TS}}
}

// depart ends a room here, and acks with its last event.
func (m *Machine) depart(s Store, c *Command, room *cached) Result {
	switch {
	case c.Group == m.cfg.Group:
		return Result{Refusal: refuse(CodeBadRequest, "room %s is already in the target group", c.ID.Room)}
	case room.phase == departed || room.state.Access == 0:
		refusal := m.moved(s, c.ID)
		if refusal != nil && refusal.Group == c.Group {
			return Result{Ack: Ack{Seq: room.state.Head}}
		}
		if refusal == nil {
			refusal = refuse(CodeNotFound, "room %s not found in this group", c.ID.Room)
		}
		return Result{Refusal: refusal}
	case room.phase != present:
		return Result{Refusal: refuse(CodeStale, "room %s has not arrived in this group yet", c.ID.Room)}
	case room.state.Deleted: // and its events may be going
		return Result{Refusal: deleted(c.ID)}
	}
	m.turn(s, room, departed)
	to := binary.BigEndian.AppendUint32([]byte{leftVersion}, c.Group)
	s.Set(appendKey(nil, tableMoved, c.ID), binary.BigEndian.AppendUint32(to, room.state.Stay))
	p := m.placed(s)
	p.elsewhere++
	p.dirty = true
	m.countRooms(s, -1)
	return Result{Ack: Ack{Seq: room.state.Head, Epoch: room.state.Epoch + m.renewed(s), TS: room.state.TS}}
}

// forget removes a part of a room that is not here, and acks with the last event that is
// left, 0 if none is.
func (m *Machine) forget(s Store, room *cached) Result {
	if room.phase == present {
		if room.state.Access != 0 {
			return Result{Refusal: refuse(CodeExists, "room %s already exists in this group", room.id.Room)}
		}
		return Result{}
	}
	left := forgetKeys
	for _, table := range tablesOfRooms {
		m.deleteSome(s, appendKey(nil, table, room.id), &left)
	}
	if left == 0 {
		if room.phase == arriving { // what is left of it is no beginning
			room.phase = spoiled
			m.touch(room)
		}
		return Result{Ack: Ack{Seq: room.state.Head}}
	}
	s.Delete(appendKey(nil, tableTransit, room.id))
	m.members.forget(room.id)
	m.recent -= len(room.recent.keys)
	room.state, room.phase, room.recent, room.owed = State{}, present, recent{}, [listeners]owing{}
	return Result{}
}

// turn gives a room another phase.
func (m *Machine) turn(s Store, room *cached, to phase) {
	s.Delete(room.key())
	room.phase = to
	m.touch(room)
	m.turned = append(m.turned, room.id)
}

// Turned returns the rooms that have come or gone since the last call. As Take it is for
// when the writes of Apply are committed.
func (m *Machine) Turned() []ID {
	t := m.turned
	m.turned = nil
	return t
}

// key is where the state of a room is stored.
func (r *cached) key() []byte {
	if r.phase == present {
		return appendKey(nil, tableState, r.id)
	}
	return appendKey(nil, tableTransit, r.id)
}

// writeState stores the state of a room; what is gone was deleted already.
func (m *Machine) writeState(s Store, r *cached) {
	if r.state.Access == 0 {
		return
	}
	m.value = m.value[:0]
	if r.phase != present {
		m.moving = moving{true, true}
		m.value = append(m.value, transitVersion, byte(r.phase))
	}
	m.value = r.state.Append(m.value)
	s.Set(r.key(), m.value)
}

// moving says whether any room of the group is in transit: else nobody looks for it.
type moving struct{ some, known bool }

// load reads a room's state, wherever it is.
func (m *Machine) load(s Reader, r *cached) (ok bool) {
	if r.state, ok = Load(s, r.id); ok {
		return true
	}
	if !m.moving.known {
		_, some := s.Last([]byte{tableTransit}, []byte{tableTransit + 1})
		m.moving = moving{some, true}
	}
	if m.moving.some {
		r.state, r.phase, ok = find(s, r.id)
	}
	return ok
}

// find is Load of a room that may be in transit.
func find(r Reader, id ID) (s State, is phase, ok bool) {
	if s, ok = Load(r, id); ok {
		return s, present, true
	}
	v, ok := r.Get(appendKey(nil, tableTransit, id))
	if ok {
		s, is = decodeTransit(v)
	}
	return s, is, ok
}

// Left returns the state in which a room has left a group, until it is forgotten there; its
// epoch is that which followers know.
func Left(r Reader, id ID) (State, bool) {
	s, is, _ := find(r, id)
	s.Epoch += readRenewed(r)
	return s, is == departed
}

// Arriving reports whether a room is on its way into a group, or was until just now.
func Arriving(r Reader, id ID) bool {
	_, is, _ := find(r, id)
	return is == arriving || is == spoiled
}

func decodeTransit(v []byte) (State, phase) {
	if refusal := checkFormat("room in transit", v, transitVersion, 0); refusal != nil {
		panic(refusal)
	}
	if len(v) < 2 {
		panic(refuse(CodeInternal, "stored room in transit has no phase"))
	}
	return must(DecodeState(v[2:])), phase(v[1])
}

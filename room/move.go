package room

// A room moves to another group with its history, seqs, IDs and digest intact. Each step is
// idempotent, and the order is:
//
//	Adopt   in the target, repeatedly: imports events
//	Depart  in the source: stops writes and redirects requests
//	Adopt   in the target: imports the remaining events
//	Arrive  in the target: activates the room if it is complete
//	Forget  in the source, repeatedly: deletes the old data
//
// At most one group accepts events, wherever a move is interrupted. The target replays the same
// commands under the same rules, so it derives the same receipts and members.

// tableTransit holds the state of rooms that are moving in or have moved out. A value is the
// version, the phase and the state.
const (
	tableTransit   = 't'
	transitVersion = 1
)

// phase is a room's stage in a move. Only a present room accepts commands.
type phase byte

const (
	present phase = iota
	arriving
	departed
	abandoned // was arriving, and some of its imported data has been deleted
)

// deleteBatchSize limits the keys that one Forget or Remove deletes.
const deleteBatchSize = 2000

// Arrival returns the Arrive command that activates a moved room in its target group. left is the
// room's final state in the source group; see [Left]. Raising left.Epoch signals to subscribers
// that the history has changed.
func Arrival(id ID, left State) Command {
	return Command{ID: id, Kind: Arrive, Content: string(left.Append(nil))}
}

// wellFormedInternal validates the node-only commands from Adopt to Reseal.
func (c *Command) wellFormedInternal() *Refusal {
	if r := checkName("app", c.ID.App, NameBytes); r != nil {
		return r
	}
	if r := checkName("room", c.ID.Room, longRoomBytes); r != nil {
		return r
	}
	bare := Command{ID: c.ID, Kind: c.Kind}
	switch c.Kind {
	case Adopt:
		bare.Access, bare.Placement, bare.Group, bare.Content, bare.containsErasure = c.Access, c.Placement, c.Group, c.Content, c.containsErasure
		bare.Salt = c.Salt
		if c.Access == 0 {
			return refuse(CodeBadRequest, "an imported room needs a room type")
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
		if c.RemovesApp() {
			bare.Placement = c.Placement
		}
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

// applyInternal applies the node-only commands from Adopt to Reseal.
func (m *Machine) applyInternal(s Store, c *Command, room *cached) Result {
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

// adopt imports events. The ack has the last seq in this group, from which the sender continues.
func (m *Machine) adopt(s Store, c *Command, room *cached) Result {
	switch {
	case m.removing(s, c.ID.App):
		return Result{Refusal: refuse(CodeNotFound, "app %s is being deleted", c.ID.App)}
	case room.phase == departed:
		return Result{Refusal: refuse(CodeStale, "room %s has just moved away, and its old data is not removed yet", c.ID.Room)}
	case room.phase == abandoned:
		return Result{Refusal: refuse(CodeConflict, "the data of room %s in this group is partly removed", c.ID.Room)}
	case room.state.Stay > c.Group:
		return Result{Refusal: refuse(CodeExists, "room %s already exists in this group", c.ID.Room)}
	case room.active():
		return Result{Refusal: refuseOtherHistory(c.ID)}
	case m.alreadyDeparted(s, c.ID, c.Group+1):
		return Result{Refusal: refuse(CodeExists, "room %s has already moved out of this group", c.ID.Room)}
	}
	if c.Placement != room.state.Head {
		return Result{Ack: Ack{Seq: room.state.Head}}
	}
	if room.state.Head == 0 && c.Content != "" {
		room.imports = new(importFilter)
	}
	for rest := c.Content; rest != ""; {
		replayed, ts, after, ok := nextEvent(c.ID, c.Access, rest)
		ok = ok && (c.Salt != "" || !replayed.needsSaltFormat())
		if !ok || involvesErasure(replayed.Kind, replayed.Detail, replayed.removed) && !c.containsErasure { // replicas of 0.1.0 also refuse this, and a 0.1.0 leader sent it
			return Result{Refusal: refuse(CodeBadRequest, "the record after event %d of room %s is not a valid event", room.state.Head, c.ID.Room)}
		}
		m.facts = facts{m, s, room}
		state, out := room.state.apply(&replayed, ts, &m.facts)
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

// refuseOtherHistory refuses to import a room whose ID an unrelated room in this group has.
func refuseOtherHistory(id ID) *Refusal {
	return refuse(CodeConflict, "a room %s with a different history already exists in this group", id.Room)
}

// alreadyDeparted reports whether the room has left this group in the given generation or a later
// one. A sender that missed the ack of its Arrive must not import the room a second time.
func (m *Machine) alreadyDeparted(s Store, id ID, stay uint32) bool {
	if m.loadPlacement(s).elsewhere == 0 {
		return false
	}
	_, next, _ := moved(s, id)
	return stay < next
}

// arrive activates a room whose events have all been imported.
func (m *Machine) arrive(s Store, c *Command, room *cached) Result {
	left, err := DecodeState([]byte(c.Content))
	if err != nil {
		return Result{Refusal: refuse(CodeBadRequest, "the arrive command requires a room state")}
	}
	is := room.state
	switch {
	case is.Stay > left.Stay: // a retry
		return Result{Ack: Ack{Seq: is.Head, Epoch: is.Epoch + m.currentEpoch(s), TS: is.TS}}
	case room.active():
		return Result{Refusal: refuseOtherHistory(c.ID)}
	case m.alreadyDeparted(s, c.ID, left.Stay+1):
		return Result{Ack: Ack{Seq: left.Head, Epoch: left.Epoch, TS: left.TS}}
	case room.phase != arriving || is.Head != left.Head:
		return Result{Refusal: refuse(CodeStale, "room %s has %d events in this group, expected %d", c.ID.Room, is.Head, left.Head)}
	case is.Digest != left.Digest:
		return Result{Refusal: refuse(CodeConflict, "the history of room %s in this group differs from its source", c.ID.Room)}
	}
	// Only the sum of the room's and the group's epoch matters, so this may wrap around; see Epoch.
	room.state.Epoch, room.state.Stay = left.Epoch-m.currentEpoch(s), left.Stay+1
	m.setPhase(s, room, present)
	if _, was := Moved(s, c.ID); was {
		s.Delete(appendKey(nil, tableMoved, c.ID))
		p := m.loadPlacement(s)
		p.elsewhere--
		p.dirty = true
	}
	m.countRooms(s, 1)
	return Result{Ack: Ack{Seq: is.Head, Epoch: left.Epoch, TS: is.TS}}
}

// depart stops writes to a room in this group. The ack has the room's last seq.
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
	case room.state.Deleted: // its events may be partly removed
		return Result{Refusal: refuseDeleted(c.ID)}
	}
	m.setPhase(s, room, departed)
	setRedirect(s, c.ID, c.Group, room.state.Stay)
	p := m.loadPlacement(s)
	p.elsewhere++
	p.dirty = true
	m.countRooms(s, -1)
	return Result{Ack: Ack{Seq: room.state.Head, Epoch: room.state.Epoch + m.currentEpoch(s), TS: room.state.TS}}
}

// forget deletes one batch of an inactive room's keys. The ack has the room's last seq while keys
// may remain, and 0 afterwards.
func (m *Machine) forget(s Store, room *cached) Result {
	if room.phase == present {
		if room.state.Access != 0 {
			return Result{Refusal: refuse(CodeExists, "room %s already exists in this group", room.id.Room)}
		}
		return Result{}
	}
	room.imports = nil
	left := deleteBatchSize
	for _, table := range roomTables {
		m.deleteSome(s, appendKey(nil, table, room.id), &left)
	}
	if left == 0 {
		if room.phase == arriving { // the import cannot be resumed from the remaining data
			room.phase = abandoned
			m.touch(room)
		}
		return Result{Ack: Ack{Seq: room.state.Head}}
	}
	s.Delete(appendKey(nil, tableTransit, room.id))
	m.members.forget(room.id)
	m.recent -= len(room.recent.keys)
	room.state, room.phase, room.recent, room.backlog = State{}, present, recent{}, [listeners]backlogStatus{}
	return Result{}
}

// setPhase changes a room's phase and records the change for Turned.
func (m *Machine) setPhase(s Store, room *cached, to phase) {
	room.imports = nil
	s.Delete(room.key())
	room.phase = to
	m.touch(room)
	m.relocated = append(m.relocated, room.id)
}

// Turned returns the rooms that have entered or left this group, by a move or a Remove, since the
// last call. Call it after the writes of Apply are committed.
func (m *Machine) Turned() []ID {
	t := m.relocated
	m.relocated = nil
	return t
}

// key is where the state of a room is stored.
func (r *cached) key() []byte {
	if r.phase == present {
		return appendKey(nil, tableState, r.id)
	}
	return appendKey(nil, tableTransit, r.id)
}

// writeState stores a room's state, unless the room has been removed.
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
	if m.cfg.Changed != nil {
		m.cfg.Changed(r.id, r.state.Head)
	}
}

// moving caches whether any room of the group is in transit, to save lookups in tableTransit.
type moving struct{ some, known bool }

// load reads a room's state, even if the room is in transit.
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

// find is like Load, but also finds a room in transit.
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

// Left returns the final state of a room that has moved out of the group. It returns false for any
// other room, and once Forget has deleted the data. The state's Epoch is the one that subscribers
// see; see [Epoch].
func Left(r Reader, id ID) (State, bool) {
	s, is, _ := find(r, id)
	s.Epoch += readGroupEpoch(r)
	return s, is == departed
}

// Arriving reports whether the group holds an unfinished import of a room, either in progress or
// being discarded.
func Arriving(r Reader, id ID) bool {
	_, is, _ := find(r, id)
	return is == arriving || is == abandoned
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

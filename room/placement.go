package room

import "encoding/binary"

// The rules that map rooms to groups can change. A room is created under new rules only after a
// Claim was sent to each group that earlier rules chose. That group reports whether it has the
// room, and from then on refuses to create rooms under older rules. So one ID never gets two
// histories, however late a command arrives. If the room already exists, Elsewhere stores a
// redirect in the group that the new rules chose.

// tableMoved has a redirect for each room that is in another group. tablePlacement has a single
// key.
const (
	tableMoved     = 'p'
	tablePlacement = 'q'
)

// A value of tableMoved is the room's group and, from version 2, the generation in which the room
// left. The value of tablePlacement is the placement version and the number of redirects.
const (
	movedVersion     = 1
	movedBytes       = 1 + 4
	leftVersion      = 2
	leftBytes        = movedBytes + 4
	placementVersion = 1
	placementBytes   = 1 + 8 + 8
)

// placement caches the value of tablePlacement.
type placement struct {
	newest    uint64 // the highest placement version in any Claim
	elsewhere uint64 // the number of redirects
	known     bool   // loaded from the store
	dirty     bool
}

// wellFormedPlacement validates a Claim, Elsewhere or Renew.
func (c *Command) wellFormedPlacement() *Refusal {
	if r := checkName("app", c.ID.App, NameBytes); r != nil {
		return r
	}
	if r := checkName("room", c.ID.Room, longRoomBytes); r != nil {
		return r
	}
	bare := Command{ID: c.ID, Kind: c.Kind, Placement: c.Placement, Group: c.Group}
	stay, knows := c.generation()
	updatesRedirect := c.Kind == Elsewhere && stay > 0 && c.Group != noGroup
	badPlacement := c.Placement == 0 || knows && !updatesRedirect
	if *c != bare || badPlacement || (c.Kind == Elsewhere) != (c.Group != 0) {
		return refuse(CodeBadRequest, "%v requires a room and a placement; elsewhere also requires a group; no other fields are allowed", c.Kind)
	}
	return nil
}

// claim acks with the room's last seq. 0 means that the room does not exist here, and can no longer
// be created under a placement older than that of c.
func (m *Machine) claim(s Store, c *Command, room *cached) Result {
	p := m.loadPlacement(s)
	if c.Placement > p.newest {
		p.newest, p.dirty = c.Placement, true
	}
	if !room.active() {
		return Result{Refusal: m.moved(s, c.ID)}
	}
	return Result{Ack: Ack{Seq: room.state.Head, Epoch: room.state.Epoch + m.currentEpoch(s), TS: room.state.TS}}
}

// elsewhere stores a redirect to the room's group.
func (m *Machine) elsewhere(s Store, c *Command, room *cached) Result {
	if c.Group == noGroup {
		return m.dropRedirect(s, c, room)
	}
	if stay, knows := c.generation(); knows {
		return m.updateRedirect(s, c, room, stay)
	}
	if room.active() {
		return Result{Refusal: refuse(CodeExists, "room %s is in this group, not in group %d", c.ID.Room, c.Group)}
	}
	p := m.loadPlacement(s)
	if refusal := m.moved(s, c.ID); refusal != nil {
		if refusal.Group == c.Group {
			return Result{}
		}
		return Result{Refusal: refusal}
	}
	m.key = appendKey(m.key[:0], tableMoved, c.ID)
	s.Set(m.key, binary.BigEndian.AppendUint32([]byte{movedVersion}, c.Group))
	p.elsewhere++
	p.dirty = true
	return Result{}
}

// misplaced refuses a command that was routed with outdated information.
//
// A sender that uses older rules and does not know of the room is refused even if the room is here.
// The room may have been created just after an earlier command of that sender was refused, and this
// command would overtake it. The refusal has the room's location.
func (m *Machine) misplaced(s Store, c *Command, room *cached) *Refusal {
	exists := room.active()
	if !exists {
		if refusal := m.moved(s, c.ID); refusal != nil {
			return refusal
		}
	}
	if room.phase != present {
		return refuse(CodeStale, "room %s is moving to another group", c.ID.Room)
	}
	newest := m.loadPlacement(s).newest
	stay, knows := c.generation()
	switch {
	case knows && exists && stay == room.state.Stay, !knows && c.Placement >= newest && room.state.Stay == 0:
		return nil
	case exists:
		r := refuse(CodeMoved, "room %s is already in this group (group %d)", c.ID.Room, m.cfg.Group)
		r.Group, r.Stay = m.cfg.Group, room.state.Stay
		return r
	case knows:
		return refuse(CodeStale, "room %s is no longer in this group", c.ID.Room)
	}
	return refuse(CodeStale, "the request for room %s uses placement %d, but this group has placement %d", c.ID.Room, c.Placement, newest)
}

// moved returns the refusal that redirects to a room's group, or nil if there is no redirect.
func (m *Machine) moved(s Store, id ID) *Refusal {
	if m.loadPlacement(s).elsewhere == 0 {
		return nil
	}
	group, ok := Moved(s, id)
	if !ok {
		return nil
	}
	r := refuse(CodeMoved, "room %s is in group %d", id.Room, group)
	r.Group = group
	return r
}

func (m *Machine) loadPlacement(s Store) *placement {
	if !m.place.known {
		m.place = readPlacement(s)
	}
	return &m.place
}

func (m *Machine) flushPlacement(s Store) {
	if !m.place.dirty {
		return
	}
	m.value = appendNumber(m.value[:0], placementVersion, m.place.newest)
	m.value = binary.BigEndian.AppendUint64(m.value, m.place.elsewhere)
	s.Set([]byte{tablePlacement}, m.value)
	m.place.dirty = false
}

func readPlacement(r Reader) placement {
	v, ok := r.Get([]byte{tablePlacement})
	if !ok {
		return placement{known: true}
	}
	if refusal := checkFormat("placement", v, placementVersion, placementBytes); refusal != nil {
		panic(refusal)
	}
	return placement{newest: binary.BigEndian.Uint64(v[1:]), elsewhere: binary.BigEndian.Uint64(v[9:]), known: true}
}

// Placement returns the highest placement version that the group has seen in a Claim. The group
// refuses to create rooms for commands routed with an older version.
func Placement(r Reader) uint64 { return readPlacement(r).newest }

// Moved returns the group to which this group redirects requests for a room, or false if it has no
// redirect for the room.
func Moved(r Reader, id ID) (group uint32, ok bool) {
	group, _, ok = moved(r, id)
	return group, ok
}

// Gone returns up to limit rooms that this group redirects to other groups, in key order, starting
// after the given room.
func Gone(r Reader, after ID, limit int) (rooms []ID) {
	r.Scan(keyAfter(tableMoved, after), []byte{tableMoved + 1}, func(key, _ []byte) bool {
		rooms = append(rooms, stateKeyID(key))
		return len(rooms) < limit
	})
	return rooms
}

// moved is like Moved, and also returns the generation that followed the room's departure from this
// group, or 0 if the room was never here.
func moved(r Reader, id ID) (group, next uint32, ok bool) {
	v, ok := r.Get(appendKey(nil, tableMoved, id))
	if !ok {
		return 0, 0, false
	}
	size := movedBytes
	if len(v) > 0 && v[0] == leftVersion {
		size = leftBytes
	}
	if refusal := checkFormat("moved room", v, leftVersion, size); refusal != nil {
		panic(refusal)
	}
	if size == leftBytes {
		next = binary.BigEndian.Uint32(v[movedBytes:]) + 1
	}
	return binary.BigEndian.Uint32(v[1:]), next, true
}

package relay

import (
	"container/list"

	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// unconfirmedCreatesFactor limits a session's unconfirmedCreates, as a multiple of Limits.InFlight.
// Beyond it the oldest is forgotten.
const unconfirmedCreatesFactor = 4

// unconfirmedCreates holds the rooms that a session has asked to create with another type than open,
// and that are not known to exist. Its sends to them create no room: if the create is rejected, they
// would otherwise create an open one, and all users could read them. The session's lock guards it.
type unconfirmedCreates struct {
	rooms map[string]*list.Element
	order list.List // the names, by their last create
}

// noteCreate records a create before it is checked. One without a type asks for no privacy.
func (s *Session) noteCreate(c *wire.Create) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if c.Access == wire.Access_ACCESS_OPEN {
		s.creates.remove(c.Room)
	} else if c.Access != wire.Access_ACCESS_UNSPECIFIED && len(c.Room) <= room.NameBytes {
		s.creates.add(c.Room, unconfirmedCreatesFactor*s.sends.max)
	}
}

// confirmCreate forgets a create whose outcome shows that the room exists.
func (s *Session) confirmCreate(name string, err error) {
	if err != nil && wire.Code(err) != wire.CodeExists {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.creates.remove(name)
}

func (u *unconfirmedCreates) add(name string, limit int) {
	if u.rooms == nil {
		u.rooms = make(map[string]*list.Element)
	}
	u.remove(name)
	u.rooms[name] = u.order.PushBack(name)
	if len(u.rooms) > limit {
		u.remove(u.order.Front().Value.(string))
	}
}

func (u *unconfirmedCreates) remove(name string) {
	if e := u.rooms[name]; e != nil {
		u.order.Remove(e)
		delete(u.rooms, name)
	}
}

// restrict keeps a send from creating a room whose create is unconfirmed.
func (u *unconfirmedCreates) restrict(c *room.Command) {
	if _, unconfirmed := u.rooms[c.ID.Room]; unconfirmed && c.Kind != room.Create {
		c.Access = room.Members
	}
}

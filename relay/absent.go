package relay

import (
	"time"

	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// absentRoomLifetime covers a client's round trip between a page and its subscription.
const absentRoomLifetime = time.Second

// absentRoom is a direct room of the session's user that a history page has just shown not to exist.
// A subscription from its start needs no head lookup or access check, which may go to another region:
// it acts as if it had begun with that page, and so sees every later change of access.
type absentRoom struct {
	name  string
	epoch uint64
	at    time.Time
}

// noteAbsent remembers the room of a page if it is an absentRoom.
func (s *Session) noteAbsent(id room.ID, page *wire.Page) {
	user := s.cfg.Peer.Reader()
	if _, isParty := room.Private(id.Room, user); !isParty || user == "" || id.Room == room.InboxID(user) {
		return
	}
	var absent *absentRoom
	if page.HeadSeq == 0 && page.Guarded && !page.Barred { // the page for a barred user is not guarded
		absent = &absentRoom{id.Room, page.Epoch, time.Now()}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.absent = absent
}

// takeAbsent returns the absentRoom that f subscribes to from its start, or nil.
func (s *Session) takeAbsent(f *wire.Follow) *absentRoom {
	s.mu.Lock()
	defer s.mu.Unlock()
	a := s.forgetAbsent(f.Room)
	if a == nil || time.Since(a.at) > absentRoomLifetime {
		return nil
	}
	if sameEpoch := f.Epoch == 0 || f.Epoch == a.epoch; !sameEpoch || f.FromHead || f.AfterSeq > 0 {
		return nil
	}
	return a
}

// forgetAbsent removes and returns the record of a room, if there is one. s.mu must be held.
func (s *Session) forgetAbsent(name string) (a *absentRoom) {
	if s.absent != nil && s.absent.name == name {
		a, s.absent = s.absent, nil
	}
	return a
}

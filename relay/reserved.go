package relay

import (
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// reserved reports whether the room is one that only the app's backend may create and delete, and
// the peer is not the backend.
func (s *Session) reserved(name string) bool {
	return !s.cfg.Peer.ActAs && s.isReservedID(name)
}

func (s *Session) isReservedID(name string) bool {
	return s.cfg.Reserved != nil && s.cfg.Reserved(room.ID{App: s.cfg.Peer.App, Room: name})
}

func errReserved(name string) error {
	return wire.Errorf(wire.CodeForbidden, "the room ID %q is reserved: only the app's backend can create or delete this room", name)
}

// explainNotFound adds the likely cause to a not_found for a backend that acts as a user. A room
// answers non-members as if it did not exist, which misleads a backend that knows it does.
func explainNotFound(err error, user string) error {
	if err == nil || wire.Code(err) != wire.CodeNotFound {
		return err
	}
	return wire.Errorf(wire.CodeNotFound, "%s, or %q is not a member of the room: add the user first", wire.AsError(err).Message, user)
}

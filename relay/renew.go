package relay

import (
	"maps"
	"slices"
	"time"

	"github.com/starling-im/starling/grant"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// refresh has the session go on with another token. Rights and end change together: of two tokens that
// come at once none gives the rights of one until the end of the other.
func (s *Session) refresh(r *wire.Refresh) (*wire.Frame, error) {
	if s.cfg.Refresh == nil {
		return nil, wire.Errorf(wire.CodeUnsupported, "this session has no token")
	}
	peer, until, resume, err := s.cfg.Refresh(r.Token)
	if err != nil {
		return nil, err
	}
	s.mu.Lock()
	s.peer.Store(&peer)
	s.endAt(until)
	s.mu.Unlock()
	s.review()
	return &wire.Frame{Body: &wire.Frame_Refreshed{Refreshed: &wire.Refreshed{ResumeToken: resume}}}, nil
}

// endAt ends the session at a time, and warns the peer before; zero = never. s is locked.
func (s *Session) endAt(until time.Time) {
	for _, t := range s.expiry {
		t.Stop()
	}
	s.expiry = nil
	if until.IsZero() || s.follows == nil {
		return
	}
	left := time.Until(until)
	warning := min(wire.TokenWarning, left/2)
	s.expiry = []*time.Timer{
		time.AfterFunc(left-warning, func() {
			s.reply(&wire.Frame{Body: &wire.Frame_Expiring{Expiring: &wire.Expiring{InMs: uint32(warning.Milliseconds())}}})
		}),
		time.AfterFunc(left, func() {
			s.end(wire.Errorf(wire.CodeTokenExpired, "the session's token has expired: reconnect with a new token"))
		}),
	}
}

// review ends what the peer has and may have no more. What it has asked for and does not have yet is
// looked at again once it has it.
func (s *Session) review() {
	s.mu.Lock()
	follows := slices.DeleteFunc(slices.Collect(maps.Values(s.follows)), func(c *cursor) bool { return c.topic == nil })
	s.mu.Unlock()
	for _, c := range follows {
		if err := s.may("Follow", c.topic.id); err != nil {
			s.fail(c, err)
		}
	}
	if s.may("Presence", room.ID{App: s.cfg.Peer.App}) != nil {
		s.depart()
	}
}

// may refuses what the peer's newest token does not allow.
func (s *Session) may(a grant.Action, on room.ID) error {
	return refused(grant.Authorize(*s.peer.Load(), a, on))
}

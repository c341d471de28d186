package relay

import (
	"maps"
	"slices"
	"time"

	"github.com/starling-im/starling/grant"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// refresh replaces the session's token. Permissions and expiry change atomically, so concurrent
// refreshes cannot combine one token's permissions with the other's expiry.
func (s *Session) refresh(r *wire.Refresh) (*wire.Frame, error) {
	if s.cfg.Refresh == nil {
		return nil, wire.Errorf(wire.CodeUnsupported, "this session has no token")
	}
	s.refreshing.Lock() // the token that was verified last is the one that is checked for revocation
	defer s.refreshing.Unlock()
	peer, until, resume, err := s.cfg.Refresh(r.Token)
	if err != nil {
		return nil, err
	}
	s.mu.Lock()
	s.peer.Store(&peer)
	s.endAt(until)
	s.mu.Unlock()
	s.reauthorize()
	s.recheckWatches()
	return &wire.Frame{Body: &wire.Frame_Refreshed{Refreshed: &wire.Refreshed{ResumeToken: resume}}}, nil
}

// endAt schedules the session's expiry, and a warning before it. Zero means never. s.mu must be
// held.
func (s *Session) endAt(until time.Time) {
	if s.expiry != nil {
		s.expiry.Stop()
		s.expiry = nil
	}
	if until.IsZero() || s.subs == nil {
		return
	}
	left := time.Until(until)
	warning := min(wire.TokenWarning, left/2)
	var warn *time.Timer
	warn = time.AfterFunc(left-warning, func() {
		s.mu.Lock()
		if s.expiry == warn { // otherwise a refresh has come between
			s.expiry = time.AfterFunc(time.Until(until), s.expire)
		}
		s.mu.Unlock()
		s.reply(&wire.Frame{Body: &wire.Frame_Expiring{Expiring: &wire.Expiring{InMs: uint32(warning.Milliseconds())}}})
	})
	s.expiry = warn
}

func (s *Session) expire() {
	s.end(wire.Errorf(wire.CodeTokenExpired, "the session's token has expired: reconnect with a new token"))
}

// reauthorize ends the subscriptions and presence that the current token does not allow. Requests
// still in progress repeat the check themselves.
func (s *Session) reauthorize() {
	s.mu.Lock()
	follows := slices.DeleteFunc(slices.Collect(maps.Values(s.subs)), func(c *cursor) bool { return c.topic == nil })
	s.mu.Unlock()
	for _, c := range follows {
		if err := s.may("Follow", c.topic.id); err != nil {
			s.fail(c, err)
		}
	}
	if s.may("Presence", room.ID{App: s.cfg.Peer.App}) != nil {
		s.clearPresence()
	}
}

// may returns an error if the peer's current token does not allow the action.
func (s *Session) may(a grant.Action, on room.ID) error {
	return refused(grant.Authorize(*s.peer.Load(), a, on))
}

package access

import (
	"context"
	"time"

	"github.com/starling-im/starling/grant"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// ExternalUsers stores the channels of external users. The revocation log says who is external, so a node
// that lacks the channels gives such a user none. The methods of Service with the same names document these.
type ExternalUsers interface {
	// Channels returns a retryable error if the node has yet to receive them.
	Channels(app, user string) ([]string, error)
	HasChannel(app, user, name string) bool
	MakeExternal(ctx context.Context, app, user, by string, channels []string) error
	Contacts(ctx context.Context, app, user string, among []string) (found []string, complete bool)
	Acquaintances(ctx context.Context, app, user string, among []string) (found []string, complete bool)
}

// ExternalSince returns when a user became external, in Unix milliseconds, or 0 for a full member.
func (s *Service) ExternalSince(app, user string) int64 {
	return s.cfg.Revocations.ExternalSince(app, user)
}

// IsExternal reports whether a user sees only the channels that they were given. It makes no request.
func (s *Service) IsExternal(app, user string) bool { return s.ExternalSince(app, user) > 0 }

// ChannelsOf returns grant.Subject.External for a user; it is edge.Config.External. since is a result of
// ExternalSince on any node, or 0. A node that is behind that one cannot decide, and says so.
func (s *Service) ChannelsOf(app, user string, since int64) (grant.Channels, error) {
	none := grant.ChannelsOf(nil)
	if since > 0 && s.cfg.Revocations.MarkedAt(app, user) < since {
		return none, wire.Errorf(wire.CodeUnavailable, "the user's rights have not reached this node yet").After(time.Second)
	}
	if !s.IsExternal(app, user) {
		return "", nil
	}
	names, err := s.sources.External.Channels(app, user)
	return grant.ChannelsOf(names), err
}

// MaySeeRoom is false if a user is external and was not given a room. Work that has no session of the user
// asks it, such as a notification. The room may have further rules.
func (s *Service) MaySeeRoom(app, user, name string) bool {
	if !s.IsExternal(app, user) {
		return true
	}
	private, _ := room.Private(name, "")
	return private || s.sources.External.HasChannel(app, user, name)
}

// MakeExternal makes a user external, and adds them to channels. by is the administrator whose rights apply,
// and whom the caller has authorized; "" = the app's backend.
func (s *Service) MakeExternal(ctx context.Context, app, user, by string, channels []string) error {
	return s.sources.External.MakeExternal(ctx, app, user, by, channels)
}

// Contacts returns the sorted members of an external user's channels, or only those among some users.
// complete is false if a channel did not answer.
func (s *Service) Contacts(ctx context.Context, app, user string, among []string) (found []string, complete bool) {
	return s.sources.External.Contacts(ctx, app, user, among)
}

// Acquaintances is like Contacts among some users, and adds those who have written in the external user's
// channels or direct conversations. Their messages need their names.
func (s *Service) Acquaintances(ctx context.Context, app, user string, among []string) (found []string, complete bool) {
	return s.sources.External.Acquaintances(ctx, app, user, among)
}

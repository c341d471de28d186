package signin

import (
	"context"

	"github.com/starling-im/starling/wire"
)

// statusOtherKind means that the address was invited before as a full member, and now as an external user, or
// the reverse. Nothing is sent, because the inviter would be wrong about what the person sees.
const statusOtherKind = "other_kind"

var errBadChannels = wire.Errorf(wire.CodeNotFound,
	"channels needs external, and must name at most 200 channels that exist, are open, and to which you may invite")

// makeExternal limits the new user of an invitation to its channels, if it is for an external user.
func (s *Service) makeExternal(ctx context.Context, i Invitation) error {
	if !i.external {
		return nil
	}
	err := s.cfg.Access.MakeExternal(ctx, i.App, i.User, i.by, i.channels)
	if err != nil && !wire.AsError(err).Retryable && wire.Code(err) != wire.CodeTooMany {
		return errBadChannels
	}
	return err
}

// isOtherKind reports whether statusOtherKind applies. Renewing by user ID leaves the person as they are.
func (s *Service) isOtherKind(v invitee, who colleague) bool {
	isExternal := s.cfg.Access.ExternalSince(v.app, v.user) > 0
	return who.user == "" && v.isPending() && isExternal != who.external
}

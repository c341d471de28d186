package webhook

import (
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/internal/feature/filter"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// filterInvitee returns the check for an invitation whose invitee a filter matches, or nil. The
// room sees that ID, and the sender can make it up. An existing user can always be invited.
func (s *Service) filterInvitee(p *filter.Policy, c *room.Command) router.WaitFunc {
	if router.FromBackend(c) || c.Options&room.RetryOnly != 0 {
		return nil
	}
	refusal := p.CheckName("user ID", c.Detail.Subject)
	if refusal == nil {
		return nil
	}
	return func(c room.Command) (room.Command, error) {
		switch known, err := s.cfg.Profiles.Known(s.cfg.Tasks.Context(), c.ID.App, c.Detail.Subject); {
		case err != nil: // not CodeUnavailable, after which the command may have been committed
			return c, wire.Errorf(wire.CodeStale, "cannot look up the user %s", c.Detail.Subject).After(cluster.RetryDelay)
		case !known:
			return c, refusal
		}
		return c, nil
	}
}

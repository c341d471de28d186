package block

import (
	"cmp"
	"context"
	"sync/atomic"

	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// MuteStep returns the pre-send step that applies mutes and bans where a room's own rules do not.
// It refuses a muted user's invitations. Such a user can still join and leave, but without a text.
func (s *Service) MuteStep() router.Step {
	return router.Step{Name: "mute", Plan: func(c room.Command) (router.Plan, error) {
		plan := router.Plan{Command: c}
		switch {
		case c.Rank > 0 || c.Options&room.RetryOnly != 0:
		case c.Kind == room.Invite:
			plan.Wait, plan.MapError = s.refuseIfMuted()
		case (c.Kind == room.Join || c.Kind == room.Leave) && (c.Type != "" || c.Content != ""):
			plan.Wait = s.dropTextIfMuted
		}
		return plan, nil
	}}
}

func (s *Service) refuseIfMuted() (router.WaitFunc, func(error) error) {
	var refusal atomic.Pointer[wire.Error] // the command may fail while it waits
	wait := func(c room.Command) (room.Command, error) {
		access, err := s.senderAccess(&c)
		if err != nil || !access.GetMuted() || access.GetBarred() { // the room refuses the latter
			return c, err
		}
		refusal.Store(wire.Errorf(wire.CodeMuted, "%s is muted in %s", c.User, c.ID.Room))
		plan, err := s.cfg.Router.Reject(c, refusal.Load())
		return plan.Command, err
	}
	return wait, func(err error) error { return cmp.Or(refusal.Load(), wire.AsError(err)) }
}

func (s *Service) dropTextIfMuted(c room.Command) (room.Command, error) {
	access, err := s.senderAccess(&c)
	if access.GetMuted() {
		if c.Type, c.Content = "", ""; s.cfg.Router.SupportsOptions() {
			c.Options |= room.Rewritten
		}
	}
	return c, err
}

// senderAccess reads the sender's access from the nearest replica. If none responds the error is
// retryable, because the room may be back in time to commit the command. After a refusal, as for a
// deleted room, it returns neither a page nor an error: the room refuses the command too.
func (s *Service) senderAccess(c *room.Command) (*wire.Page, error) {
	ctx, cancel := context.WithTimeout(s.cfg.Tasks.Context(), checkTimeout)
	defer cancel()
	page, err := s.cfg.Router.Read(ctx, c.ID, &wire.History{Limit: router.HeadOnly, User: c.User}, 0)
	if err == nil {
		return page, nil
	}
	cause := wire.AsError(err)
	if !cause.Retryable && cause.OfflineSite == "" && ctx.Err() == nil {
		return nil, nil
	}
	// Not CodeUnavailable, which would tell the sender that the command may have been committed.
	e := wire.Errorf(wire.CodeStale, "cannot check whether %s is muted in %s: %s", c.User, c.ID.Room, cause.Message)
	e.OfflineSite = cause.OfflineSite
	return nil, e.After(cluster.RetryDelay)
}

package block

import (
	"context"
	"time"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/internal/retry"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// checkTimeout limits one read of an inbox for a command or for presence.
const checkTimeout = 3 * time.Second

// PreSend returns the step that holds a command that depends on a block list until the list has been read.
func (s *Service) PreSend() router.Step { return router.Step{Name: "block", Plan: s.plan} }

func (s *Service) plan(c room.Command) (router.Plan, error) {
	plan := router.Plan{Command: c}
	if c.Kind != room.Message && c.Detail != nil && s.cfg.Cluster.Supports(directory.LevelConsumers) {
		plan.Wait = s.checkFor(&c)
	}
	return plan, nil
}

// checkFor returns what must succeed before a command is sent, or nil.
func (s *Service) checkFor(c *room.Command) router.WaitFunc {
	d, other := c.Detail, otherParty(c)
	if d.Imported() { // imported history has already happened
		if c.Kind == room.Ban && d.Silent && other != "" && d.Subject == other {
			return s.importBlock(c.ID.App, c.User, other, d.Undo)
		}
		return nil
	}
	switch c.Kind {
	case room.Invite:
		if byBackend := c.Rank > 0 && c.User == c.Sender; !byBackend {
			refusal := wire.Errorf(wire.CodeForbidden, "%s does not accept invitations from %s", d.Subject, c.User)
			return s.refuseIfBlocked(d.Subject, c.User, refusal.WithReason(wire.ReasonInviteeRefuses))
		}
	case room.Ban:
		if other != "" && d.Undo && (!d.Silent || c.Caller != nil) { // only unblock itself is exempt
			return s.refuseIfBlocked(c.User, other, wire.Errorf(wire.CodeConflict, "%s is on the block list of %s: unblock the user instead", other, c.User))
		}
	}
	return nil
}

// otherParty returns the other user of a direct room of the command's user, or "".
func otherParty(c *room.Command) string {
	switch users := room.Parties(c.ID.Room); {
	case len(users) == 2 && users[0] == c.User:
		return users[1]
	case len(users) == 2 && users[1] == c.User:
		return users[0]
	}
	return ""
}

// refuseIfBlocked returns a check that fails with refusal if user has blocked other.
func (s *Service) refuseIfBlocked(user, other string, refusal error) router.WaitFunc {
	return func(c room.Command) (room.Command, error) {
		ctx, cancel := context.WithTimeout(s.cfg.Tasks.Context(), checkTimeout)
		defer cancel()
		check := s.hasBlocked
		if c.Kind == room.Invite {
			check = s.refusesInvitation
		}
		blocked, err := check(retry.ForClient(ctx), c.ID.App, user, other)
		switch {
		case wire.Code(err) == wire.CodeNotFound: // the app was deleted; the room will say so
			return c, nil
		case err != nil:
			s.cfg.Log.Debug("cannot read a block list", "app", c.ID.App, "user", user, "err", err)
			// Not CodeUnavailable, which would tell the sender that the command may have been committed.
			e := wire.Errorf(wire.CodeStale, "cannot read the latest block list of %s", user).After(cluster.RetryDelay)
			if cause := wire.AsError(err); cause.OfflineSite != "" {
				e.Message, e.OfflineSite = e.Message+": "+cause.Message, cause.OfflineSite
				// As a pending send, the invitation would hold back a working room for the whole cut.
				if c.Kind == room.Invite && s.cfg.Cluster.AtSite() && s.cfg.Router.RoomCutOff(inboxOf(c.ID.App, user)) && !s.cfg.Router.RoomCutOff(c.ID) {
					e.Retryable, e.RetryAfterMs = false, 0
				}
			}
			return c, e
		case blocked:
			return c, refusal
		}
		return c, nil
	}
}

// importBlock restores the record that belongs to an imported ban, because inboxes are not
// imported. It sends the record at once, since the router runs checks in no particular order, and
// returns a check that waits for the outcome.
func (s *Service) importBlock(app, user, other string, undo bool) router.WaitFunc {
	outcome := make(chan error, 1)
	s.cfg.Router.Send(recordCommand(app, user, other, undo), s.cfg.Router.Generation(), func(ack *wire.Ack, err error) {
		_, err = recordOutcome(ack, err)
		outcome <- err
	})
	return func(c room.Command) (room.Command, error) {
		select {
		case err := <-outcome:
			return c, err
		case <-s.cfg.Tasks.Context().Done():
			return c, wire.Errorf(wire.CodeUnavailable, "the node is stopping")
		}
	}
}

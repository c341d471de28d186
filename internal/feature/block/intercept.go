package block

import (
	"cmp"
	"context"
	"time"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/hook"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// checkTimeout limits one read of an inbox for a command or for presence.
const checkTimeout = 3 * time.Second

// intercept holds a command that depends on a block list until the list has been read. The sender's
// later commands to the room wait behind it, so that their order stays the same.
func (s *Service) intercept(c room.Command, generation uint64, next router.SendFunc, done router.Done) {
	var ask hook.Ask
	if c.Kind != room.Message && c.Detail != nil && s.cfg.Cluster.Supports(directory.LevelConsumers) {
		ask = s.stepFor(&c)
	}
	lane := hook.Lane{Room: c.ID, Sender: cmp.Or(c.Sender, c.User)}
	if ask == nil && !s.gate.Holds(lane) {
		next(c, generation, done)
		return
	}
	// The command keeps its own generation, because earlier commands bypassed the gate
	// and may fail while this one waits.
	send := func(c room.Command, _ uint64, done router.Done) { next(c, generation, done) }
	s.gate.Pass(lane, c, generation, false, ask, send, done)
}

// stepFor returns what must succeed before a command is sent, or nil.
func (s *Service) stepFor(c *room.Command) hook.Ask {
	d, other := c.Detail, otherParty(c)
	if d.Imported() { // imported history has already happened
		if c.Kind == room.Ban && d.Silent && other != "" && d.Subject == other {
			return s.importBlock(c.ID.App, c.User, other, d.Undo)
		}
		return nil
	}
	byBackend := c.Rank > 0 && c.User == c.Sender
	switch c.Kind {
	case room.Invite:
		if !byBackend {
			return s.refuseIfBlocked(d.Subject, c.User, wire.Errorf(wire.CodeForbidden, "%s does not accept invitations from %s", d.Subject, c.User))
		}
	case room.React, room.Pin, room.Set, room.Describe:
		// The room exempts a backend from the ban, also when it acts as the blocked user.
		if other != "" && c.Rank > 0 && !byBackend {
			return s.refuseIfBlocked(other, c.User, wire.Errorf(wire.CodeForbidden, "%s is banned from %s", c.User, c.ID.Room))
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

// refuseIfBlocked returns a step that fails with refusal if user has blocked other.
func (s *Service) refuseIfBlocked(user, other string, refusal error) hook.Ask {
	return func(c room.Command) (room.Command, error) {
		ctx, cancel := context.WithTimeout(s.cfg.Tasks.Context(), checkTimeout)
		defer cancel()
		blocked, err := s.blocked(ctx, c.ID.App, user, 0, []string{other})
		switch {
		case wire.Code(err) == wire.CodeNotFound: // the app was deleted; the room will say so
			return c, nil
		case err != nil:
			s.cfg.Log.Debug("cannot read a block list", "app", c.ID.App, "user", user, "err", err)
			// Not CodeUnavailable, which would tell the sender that the command may have been committed.
			return c, wire.Errorf(wire.CodeStale, "cannot read the latest block list of %s", user).After(cluster.RetryDelay)
		case blocked[0]:
			return c, refusal
		}
		return c, nil
	}
}

// importBlock restores the record that belongs to an imported ban, because inboxes are not
// imported. It sends the record at once, since the gate runs steps in no particular order, and
// returns a step that waits for the outcome.
func (s *Service) importBlock(app, user, other string, undo bool) hook.Ask {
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

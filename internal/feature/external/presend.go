package external

import (
	"context"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/origin"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/internal/retry"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// errStranger is the same whether or not the other user exists.
var errStranger = wire.Errorf(wire.CodeForbidden,
	"an external user has direct conversations only with the members of their channels")

// PreSend returns the step for the commands that involve an external user. A session of that user has passed
// grant.Authorize, but a backend, a colleague or a stored send has not.
func (s *Service) PreSend() router.Step { return router.Step{Name: "external", Plan: s.plan} }

func (s *Service) plan(c room.Command) (router.Plan, error) {
	plan := router.Plan{Command: c}
	id := c.ID
	if !s.cfg.Revocations.HasMarks(id.App) {
		return plan, nil
	}
	if user := leaverOf(&c); user != "" && s.HasChannel(id.App, user, id.Room) {
		plan.Finished = func(err error) {
			if err == nil {
				s.cfg.Tasks.Go(func() { s.takeLeft(id, user) })
			}
		}
	}
	if c.Detail.Imported() {
		return plan, nil
	}
	if c.Kind == room.Invite && c.Detail != nil && !s.cfg.Access.MaySeeRoom(id.App, c.Detail.Subject, id.Room) {
		return plan, wire.Errorf(wire.CodeForbidden,
			"%s is an external user: an administrator must give them this channel", c.Detail.Subject)
	}
	p, ok := origin.Peer(c.Caller).(*relay.Peer)
	if ok && p.Reader() == "" && p.User == c.User && !origin.ActsAs(c.Caller) {
		return plan, nil // the backend speaks as itself
	}
	if s.cfg.Access.IsExternal(id.App, c.User) {
		for _, name := range roomsOf(&c) {
			if !s.cfg.Access.MaySeeRoom(id.App, c.User, name) {
				return plan, wire.Errorf(wire.CodeNotFound, "room %s does not exist", name)
			}
		}
	}
	plan.Wait = s.directCheck(&c)
	return plan, nil
}

// leaverOf returns the user whom a command removes from its room, or "".
func leaverOf(c *room.Command) string {
	switch {
	case c.Kind == room.Leave:
		return c.User
	case c.Detail == nil:
	case c.Kind == room.Kick, c.Kind == room.Ban && !c.Detail.Undo:
		return c.Detail.Subject
	}
	return ""
}

// takeLeft takes the channel from which an external user was removed. They could still read a public one.
func (s *Service) takeLeft(id room.ID, user string) {
	entries := s.removals(id.App, user, []string{id.Room})
	if err := s.cfg.Revocations.Remember(id.App, entries...); err != nil {
		s.cfg.Log.Warn("cannot take a channel from an external user who was removed from it", "app", id.App, "err", err)
	}
	s.cfg.Recheck(id.App)
	_ = s.append(s.cfg.Tasks.Context(), id.App, entries) // otherwise the node appends them once the log is reachable
}

// roomsOf returns the rooms that a command's user enters, writes to or reads by it. Removing the user or their
// content needs no channel.
func roomsOf(c *room.Command) (names []string) {
	switch c.Kind {
	case room.Message, room.Action, room.React, room.Join, room.Create, room.FollowThread:
		names = append(names, c.ID.Room)
	}
	d := c.Detail
	if d == nil {
		return names
	}
	if d.Forward != nil && d.Forward.Room != "" {
		names = append(names, d.Forward.Room)
	}
	if d.Conversation != nil {
		names = append(names, d.Conversation.Room)
	}
	if d.ThreadState != nil {
		names = append(names, d.ThreadState.Room)
	}
	return names
}

// directCheck returns the check of a command that starts or continues a direct conversation with an external
// user, or nil.
func (s *Service) directCheck(c *room.Command) router.WaitFunc {
	name := c.ID.Room
	switch c.Kind {
	case room.Message, room.Action, room.Commit:
	case room.Later:
		if c.Detail != nil && c.Detail.Conversation != nil {
			name = c.Detail.Conversation.Room
		}
	default:
		return nil
	}
	user, other := c.User, otherParty(name, c.User)
	switch {
	case other == "":
		return nil
	case s.cfg.Access.IsExternal(c.ID.App, user):
	case s.cfg.Access.IsExternal(c.ID.App, other):
		user, other = other, user
	default:
		return nil
	}
	return func(c room.Command) (room.Command, error) {
		return c, s.checkContact(retry.ForClient(s.cfg.Tasks.Context()), c.ID.App, user, other)
	}
}

func (s *Service) checkContact(ctx context.Context, app, user, other string) error {
	switch found, complete := s.Contacts(ctx, app, user, []string{other}); {
	case len(found) > 0:
		return nil
	case !complete: // not CodeUnavailable, which would say that a command may have been committed
		return wire.Errorf(wire.CodeStale, "cannot read the members of an external user's channels").After(cluster.RetryDelay)
	}
	return errStranger
}

// checkQuery keeps an external user's operation on a direct conversation, such as a call or a request for keys,
// from reaching a stranger. Earlier messages can still be read and reported.
func (s *Service) checkQuery(ctx context.Context, p relay.Peer, op admin.Spec, target room.ID) error {
	other := otherParty(target.Room, p.User)
	if other == "" || op.Permission.Scope == admin.RoomRead.Scope || op.Name == admin.AddReport.Name {
		return nil
	}
	return s.checkContact(ctx, p.App, p.User, other)
}

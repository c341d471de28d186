package usage

import (
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/origin"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/room"
)

// PreSend returns the step that limits a user's events and invitations, and the commands that run functions.
// The latter are refused here because a function can neither skip one user's stored events nor
// wait for that user without delaying the whole room.
func (u *Users) PreSend(rt *router.Router) router.Step {
	return router.Step{Name: "usage", Plan: func(c room.Command) (router.Plan, error) {
		app, _ := u.meter.cfg.Cluster.State().App(c.ID.App)
		hasStore := app.StoreVersion != "" // bots and functions are kept there
		if router.FromBackend(&c) || isExempt(c.User) {
			if hasStore && c.Sender == c.User && !origin.ActsAs(c.Caller) {
				u.ledger.noteBackend(u.key(app.Name, c.User))
			}
			return router.Plan{Command: c}, nil
		}
		if hasStore && u.runsFunctions(app, c) {
			if err := u.check(app.Name, c.User, &app.Quota, limitFactor(&c), functionResources...); err != nil {
				return rt.Reject(c, err)
			}
		}
		if app.Quota.Stored > 0 && addsEvent(&c) && !managesRoom(c.Kind) {
			if err := u.checkStorage(addedEvents, app.Name, c.User, &app.Quota, 1); err != nil {
				return rt.Reject(c, err)
			}
		}
		refund, err := u.takeCommand(&c, app.Quota.Stored)
		if err != nil {
			return rt.Reject(c, err)
		}
		return router.Plan{Command: c, MapError: refund}, nil
	}}
}

// AddFunctionTrigger registers a test for the commands that need their user's budget for functions.
// It must be called before the node runs.
func (u *Users) AddFunctionTrigger(triggers func(directory.App, room.Command) bool) {
	u.functionTriggers = append(u.functionTriggers, triggers)
}

func (u *Users) runsFunctions(app directory.App, c room.Command) bool {
	for _, triggers := range u.functionTriggers {
		if triggers(app, c) {
			return true
		}
	}
	return false
}

// managesRoom reports whether a user who is out of storage may still send this kind, to moderate
// a room or shorten its retention. The daily limit on events still applies.
func managesRoom(kind room.Kind) bool {
	switch kind {
	case room.Ban, room.Mute, room.Appoint, room.Set, room.Commit:
		return true
	}
	return false
}

// takeCommand counts a command's event and invitation. refund takes both back and returns its
// argument. It is nil if nothing was counted.
func (u *Users) takeCommand(c *room.Command, storedQuota uint64) (refund func(error) error, err error) {
	app, user := c.ID.App, c.User
	stores, invites := storedQuota > 0 && !u.meter.cfg.NoUserDefaults && addsEvent(c), c.Kind == room.Invite
	if stores {
		if err := u.takeEvent(app, user, storedQuota, 1); err != nil {
			return nil, err
		}
	} else if !invites {
		return nil, nil
	}
	refundEvent := func(err error) error {
		if stores {
			_ = u.takeEvent(app, user, storedQuota, -1) // a refund cannot fail
		}
		return err
	}
	if !invites {
		return refundEvent, nil
	}
	if err := u.Take(Invitations, app, user, 1); err != nil {
		return nil, refundEvent(err)
	}
	return func(err error) error {
		u.Add(Invitations, app, user, -1)
		return refundEvent(err)
	}, nil
}

// takeEvent counts n stored events. A user's daily limit is a share of the free space, so that some
// is left for others on the following days too. It applies once half of the quota is used: before
// that, retention may well keep up with the user.
func (u *Users) takeEvent(app, user string, quota uint64, n int64) error {
	total, _ := u.meter.quotas.totalDemand(app)
	limit := max(1, (quota-min(quota, total.Stored))/userShare)
	if !u.ledger.add(u.key(app, user), addedEvents, n, float64(limit), n > 0 && total.Stored >= quota/2) {
		return u.refusal(addedEvents, limit)
	}
	return nil
}

// addsEvent reports whether a command counts against its user's stored events. Those that only
// undo or end something do not, nor those that no client has sent: a bot joins the rooms of all users.
func addsEvent(c *room.Command) bool {
	switch c.Kind {
	case room.Leave, room.Recall, room.Delete, room.Kick:
		return false
	}
	return c.Caller != nil && c.ID.Room != room.InboxID(c.User) && (c.Detail == nil || !c.Detail.Stream.IsEnd())
}

// limitFactor doubles the limit for the commands that a user needs even then: to leave, to delete, to
// stop another user or to end a stream. They are not exempt, because they can be repeated endlessly.
func limitFactor(c *room.Command) uint64 {
	switch c.Kind {
	case room.Leave, room.Recall, room.Delete, room.Kick, room.Ban, room.Mute:
		return 2
	}
	if c.Detail != nil && c.Detail.Stream.IsEnd() {
		return 2
	}
	return 1
}

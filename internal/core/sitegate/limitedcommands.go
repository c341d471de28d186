package sitegate

import (
	"strings"

	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// reportsUser creates the room in which package rooms stores the reports of messages.
const reportsUser = "starling/reports"

// checkCommand checks and completes a limited site's command.
func (l *limit) checkCommand(group uint32, c *room.Command, reserved func(room.ID) bool) error {
	if l.hasGroup(group) || c.Kind == room.Claim { // the former while the site is being removed
		return nil
	}
	if c.Kind > room.Claim {
		return l.checkArrival(group, c)
	}
	if err := l.checkAuthor(c, reserved); err != nil {
		return err
	}
	return l.checkGroup(group, c.ID)
}

// checkGroup keeps the site from creating a second room with an ID, in a group of its choice.
func (l *limit) checkGroup(group uint32, id room.ID) error {
	exists, redirect, err := l.users.Stored(group, id)
	if err != nil || exists || redirect != 0 {
		return err
	}
	found, err := l.users.GroupOf(l.ctx, id)
	if err != nil || found != group {
		return wire.Errorf(wire.CodeStale, "room %q is not known to belong in group %d", id.Room, group).After(cluster.RetryDelay)
	}
	return nil
}

// checkAuthor checks and completes a command that appends an event.
func (l *limit) checkAuthor(c *room.Command, reserved func(room.ID) bool) error {
	app, d := c.ID.App, c.Detail
	if d == nil {
		d = new(room.Detail)
	}
	switch {
	case c.ID.Room == room.InboxID(c.User) && c.Kind == room.News && d.Conversation != nil:
		return l.verdict(l.holds(app, d.Conversation.Room) || l.actsAs(app, c.User))
	case c.ID.Room == room.InboxID(c.User) && c.Kind == room.ThreadUpdate && d.ThreadState != nil:
		return l.verdict(l.holds(app, d.ThreadState.Room) || l.actsAs(app, c.User))
	case c.ID.Room == room.InboxID(c.User):
		return l.verdict(l.actsAs(app, c.User))
	case c.ID.Room == room.ErasedRoom: // see room.EraseRoom and room.EraseTitle
		isTitle := strings.HasPrefix(c.Type, room.EraseTitle(c.ID, "").User+"/")
		return l.verdict(c.Kind == room.Action && l.holds(app, c.Type) || c.Kind == room.Message && isTitle)
	case c.ID.Room == room.DirectID(reportsUser, reportsUser):
		if c.Kind != room.Message || (c.User != reportsUser || c.Content != "") && !l.actsAs(app, c.User) {
			return l.verdict(false)
		}
	case d.CallState(c.Kind) != "": // only the room's leader writes calls
		return l.verdict(false)
	case c.Rank != 0, d.Imported(), c.Kind == room.Set && d.Key == room.SettingHold, // these need a backend
		reserved(c.ID) && (c.Kind == room.Create || c.Kind == room.Delete), !l.actsAs(app, c.User):
		return l.verdict(false)
	}
	if a, _ := l.state.App(app); c.Kind != room.Create && c.Access == room.Open && (!a.Open || reserved(c.ID)) {
		c.Access = 0
	}
	if reserved(c.ID) {
		*c = c.IfStarted()
	}
	l.users.Mark(c)
	return nil
}

// checkArrival allows the commands with which a room moves from the site to another group.
func (l *limit) checkArrival(group uint32, c *room.Command) error {
	if c.Kind != room.Adopt && c.Kind != room.Arrive && c.Kind != room.Deliver && c.Kind != room.Forget && c.Kind != room.Elsewhere {
		return errRefused
	}
	exists, redirect, err := l.users.Stored(group, c.ID)
	switch {
	case err != nil:
		return err
	case !l.hasGroup(redirect) && !l.holds(c.ID.App, c.ID.Room):
		return l.verdict(false)
	case exists:
		return wire.Errorf(wire.CodeExists, "room %s already exists", c.ID.Room)
	}
	return nil
}

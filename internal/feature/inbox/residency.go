package inbox

import (
	"context"

	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/residency"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// schedulesRestricted reports whether a command schedules a message in a cluster with residency rules.
func (s *Service) schedulesRestricted(c *room.Command) bool {
	isScheduled := c.Kind == room.Later && c.Detail != nil && c.Detail.Conversation != nil
	return isScheduled && residency.InUse(s.cfg.Cluster.State())
}

// checkScheduled refuses a scheduled message whose room's content may not wait in its author's inbox.
func (s *Service) checkScheduled(c room.Command) (room.Command, error) {
	ctx, cancel := context.WithTimeout(s.cfg.Cluster.AppContext(c.ID.App), cluster.RequestTimeout)
	defer cancel()
	target := room.ID{App: c.ID.App, Room: c.Detail.Conversation.Room}
	if allowed, err := s.cfg.Router.MayCopy(ctx, target, c.ID); allowed || err != nil {
		return c, err
	}
	return c, wire.Errorf(wire.CodeForbidden, "cannot schedule a message for room %q: the room is restricted to "+
		"certain regions, and %s, where the message would wait, is less restricted; send it now, or "+
		"ask the operator to restrict the inbox too",
		target.Room, c.ID.Room)
}

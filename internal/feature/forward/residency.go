package forward

import (
	"context"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// policy says where a room's content may be.
type policy struct {
	directory.Class
	transit bool // it may pass through the memory of nodes in all regions
}

// checkResidency refuses a forward that could take content into a region where its room must not be.
func (s *Service) checkResidency(ctx context.Context, from, to room.ID) error {
	source, err := s.policyOf(ctx, from)
	if err != nil || !source.restricts() {
		return err
	}
	target, err := s.policyOf(ctx, to)
	if err != nil || target.within(source) {
		return err
	}
	return wire.Errorf(wire.CodeForbidden, "room %q is restricted to certain regions, and room %q is less restricted: messages cannot be forwarded there", from.Room, to.Room)
}

// policyOf returns the policy of the group that has a room, or that would get it.
func (s *Service) policyOf(ctx context.Context, id room.ID) (policy, error) {
	location, err := s.cfg.Router.Find(ctx, id)
	if err != nil {
		return policy{}, err
	}
	state := s.cfg.Cluster.State()
	group, ok := state.Group(location.Group)
	if !ok {
		return policy{}, wire.Errorf(wire.CodeUnavailable, "this node does not know group %d yet", location.Group)
	}
	return policy{group.Class, state.Transits(id.App, id.Room)}, nil
}

func (p policy) restricts() bool { return len(p.Allow)+len(p.Forbid) > 0 }

// within reports whether outer permits all that p permits, also in regions that are added later.
func (p policy) within(outer policy) bool {
	switch {
	case !outer.restricts():
		return true
	case p.transit && !outer.transit:
		return false
	}
	return cluster.RegionsWithin(p.Class, outer.Class)
}

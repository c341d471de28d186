package colocate

import (
	"context"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/feature/function/journal"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// Read implements journal.Rooms.
func (p Placer) Read(ctx context.Context, id room.ID, h *wire.History, maxBytes int) (*wire.Page, error) {
	return p.Router.Read(ctx, id, h, maxBytes)
}

// SendWait implements journal.Rooms. It keeps a companion's content out of a group that breaks the
// residency rule of its room, unless the room is in such a group too.
func (p Placer) SendWait(ctx context.Context, c room.Command) (*wire.Ack, error) {
	if _, restricted := cluster.RegionalRule(p.Cluster.State(), c.ID); restricted {
		if err := p.confine(ctx, c.ID); err != nil {
			return nil, err
		}
	}
	return p.Router.SendWait(ctx, c)
}

// confine moves a misplaced companion to its room. A new one is first created without content, in the
// region that its ID names.
func (p Placer) confine(ctx context.Context, companion room.ID) error {
	dir, parent := p.Cluster.State(), companion
	parent.Room, _ = room.CompanionOf(companion.Room)
	loc, err := p.Router.Find(ctx, companion)
	if err != nil || !cluster.BreaksResidency(dir, companion, loc.Group) {
		return err
	}
	if !loc.Exists {
		if err := p.Router.CheckResidency(ctx, parent); err != nil {
			return err
		}
	}
	home, err := p.Router.Find(ctx, parent)
	if err != nil || cluster.BreaksResidency(dir, parent, home.Group) {
		return err
	}
	if !loc.Exists {
		if err := journal.New(p.Router, parent, "").Create(ctx); err != nil {
			return err
		}
	}
	to, _ := dir.Group(home.Group)
	return p.moveNow(ctx, companion, loc.Group, to.Pool())
}

// moveNow returns a retryable error until this node routes a companion to a region. If the move is
// refused for good, the companion keeps working where it is, and doctor names it.
func (p Placer) moveNow(ctx context.Context, companion room.ID, from uint32, region string) error {
	args := admin.MoveRoomArgs{App: companion.App, Room: companion.Room, Region: region, From: &from}
	move, err := query.CallLeader(ctx, p.Registry, from, admin.MoveRoom, args)
	if code := wire.Code(err); code == wire.CodeNotFound || code == wire.CodeConflict {
		p.Log.Debug("cannot move the state of a room's functions", "app", companion.App, "room", companion.Room, "err", err)
		return nil
	} else if err != nil {
		return err
	}
	if loc, err := p.Router.Probe(ctx, move.To, companion, true); err == nil && loc.Exists {
		p.Router.Remember(companion, loc)
	}
	if loc, err := p.Router.Find(ctx, companion); err != nil || loc.Group == move.To {
		return err
	}
	return wire.Errorf(wire.CodeUnavailable, "the state of the room's functions is moving to region %s", region).After(cluster.RetryDelay)
}

package retention

import (
	"context"
	"time"

	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// webhookGracePeriod is how long a deleted room is kept for webhooks that have not received its events.
const webhookGracePeriod = 7 * 24 * time.Hour

// tryRemoveDeleted makes one bounded attempt at removeDeleted. The next scan continues it.
func (s *Service) tryRemoveDeleted(ctx context.Context, group uint32, info room.Info) {
	ctx, cancel := context.WithTimeout(ctx, cluster.RequestTimeout)
	defer cancel()
	if _, err := s.removeDeleted(ctx, group, info); err != nil {
		s.cfg.Log.Debug("failed to remove a deleted room", "app", info.ID.App, "room", info.ID.Room, "err", err)
	}
}

// removeDeleted removes the data of a deleted room from a group that this node leads.
// It reports false until all consumers have seen the deletion.
func (s *Service) removeDeleted(ctx context.Context, group uint32, info room.Info) (removed bool, err error) {
	if info.State.Removed() {
		return true, nil
	}
	// Record the deletion first: a backup may contain the room.
	if _, err = s.cfg.Router.SendWait(ctx, room.EraseRoom(info)); err != nil {
		return false, err
	}
	ready := false
	err = s.cfg.Replicas.Read(group, func(r consensus.Reader) {
		ready = room.Removable(r, info, s.cfg.Cluster.Clock.Cutoff(webhookGracePeriod).UnixMilli())
	})
	if err != nil || !ready {
		return false, err
	}
	if err := s.removeCompanion(ctx, info.ID); err != nil {
		return false, err
	}
	s.cfg.Log.Info("audit: removing a deleted room", "app", info.ID.App, "room", info.ID.Room)
	return true, s.removeRoom(ctx, group, info.ID)
}

// removeCompanion removes the state of a deleted room's functions.
func (s *Service) removeCompanion(ctx context.Context, parent room.ID) error {
	if app, _ := s.cfg.Cluster.State().App(parent.App); app.StoreVersion == "" { // it never had a function
		return nil
	}
	id := room.ID{App: parent.App, Room: room.Companion(parent.Room)}
	loc, err := s.cfg.Router.Find(ctx, id)
	if err != nil {
		return err
	}
	current, err := s.cfg.Router.Probe(ctx, loc.Group, id, true)
	if err != nil {
		return err
	}
	if current.Unconfirmed {
		s.cfg.Router.Remember(id, current)
		return wire.Errorf(wire.CodeUnavailable, "the state of the functions of room %q has moved to group %d", parent.Room, current.Group).After(cluster.RetryDelay)
	}
	return s.removeRoom(ctx, loc.Group, id) // also if it is not found: a partly removed room is not
}

// removeRoom removes an inbox, a companion or a deleted room from a group, in batches.
func (s *Service) removeRoom(ctx context.Context, group uint32, id room.ID) error {
	for {
		ack, err := s.cfg.Router.ProposeWait(ctx, group, room.Command{ID: id, Kind: room.Remove})
		if err != nil || ack.Seq == 0 {
			return err
		}
	}
}

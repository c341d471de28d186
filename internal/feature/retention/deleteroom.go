package retention

import (
	"context"
	"time"

	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/room"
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
		ready = room.Removable(r, info, s.cfg.Cluster.Now().Add(-webhookGracePeriod).UnixMilli())
	})
	if err != nil || !ready {
		return false, err
	}
	s.cfg.Log.Info("audit: removing a deleted room", "app", info.ID.App, "room", info.ID.Room)
	return true, s.removeRoom(ctx, group, info.ID)
}

// removeRoom removes an inbox or a deleted room from a group, in batches.
func (s *Service) removeRoom(ctx context.Context, group uint32, id room.ID) error {
	for {
		ack, err := s.cfg.Router.ProposeWait(ctx, group, room.Command{ID: id, Kind: room.Remove})
		if err != nil || ack.Seq == 0 {
			return err
		}
	}
}

package retention

import (
	"context"
	"errors"
	"math"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// reencrypt encrypts the next rooms of a group that this node leads with the app's current key.
func (s *Service) reencrypt(ctx context.Context, _ relay.Peer, a admin.ReencryptArgs) (result admin.ResealedInfo, err error) {
	if err := s.cfg.Keys.Load(ctx); err != nil { // the caller may just have added a key
		return result, err
	}
	if err := s.cfg.Replicas.Host().Barrier(ctx, a.Group); err != nil {
		return result, err
	}
	if err := s.refuseWhileMoving(a.Group, a.App); err != nil {
		return result, err
	}
	next, err := s.scanStep(ctx, a.Group, a.App, a.After, func(info room.Info) error {
		return s.reencryptRoom(ctx, a.Group, info.ID, &result)
	})
	result.After = next
	return result, err
}

// refuseWhileMoving returns an error if a room of the app is arriving in a group. A scan would miss
// the room, which would keep its old key.
func (s *Service) refuseWhileMoving(group uint32, app string) error {
	var transits []room.Transit
	err := s.cfg.Replicas.Read(group, func(r consensus.Reader) { transits = room.Transits(r, math.MaxInt) })
	for _, t := range transits {
		if t.ID.App == app && t.To == 0 {
			return wire.Errorf(wire.CodeConflict, "room %q is being moved or restored to group %d: keep the old key, and run the command again afterwards", t.ID.Room, group)
		}
	}
	return err
}

// reencryptRoom re-encrypts the events of one room and adds its counts to result.
func (s *Service) reencryptRoom(ctx context.Context, group uint32, id room.ID, result *admin.ResealedInfo) error {
	for after := uint64(0); ; {
		var page [][]byte
		err := s.cfg.Replicas.Read(group, func(r consensus.Reader) { page = room.Read(r, id, after, room.RangeEvents, wire.PageBytes) })
		if err != nil || len(page) == 0 {
			return err
		}
		var changed []room.Event
		for _, encoded := range page {
			e, err := replica.DecodeEvent(encoded)
			if err != nil {
				return err
			}
			after = e.Seq
			renewed, err := s.cfg.Keys.Ring().Renew(id, &e, s.cfg.Cluster.Now())
			if wire.Code(err) == wire.CodeKeyMissing && result.Why == "" {
				result.Why = err.Error()
			}
			if err != nil {
				result.Unread++
			}
			if renewed {
				changed = append(changed, e)
			}
		}
		n, err := s.overwrite(ctx, group, id, changed)
		if result.Events += n; err != nil {
			return err
		}
	}
}

// overwrite replaces the texts of stored events, and returns the number of events that it changed.
func (s *Service) overwrite(ctx context.Context, group uint32, id room.ID, events []room.Event) (changed uint64, err error) {
	for len(events) > 0 {
		c, taken := room.Resealed(id, events)
		ack, err := s.cfg.Router.ProposeWait(ctx, group, c)
		if err != nil {
			return changed, err
		}
		changed, events = changed+ack.Seq, events[taken:]
	}
	return changed, nil
}

// ReencryptStores encrypts the room.NodesOnly rooms of a group that this node leads with their apps'
// current keys, and schedules the purge of the replaced data. It skips events whose key is missing.
func (s *Service) ReencryptStores(ctx context.Context, group uint32) error {
	var result admin.ResealedInfo
	err := s.cfg.Replicas.ScanRooms(ctx, group, replica.Scan{}, func(rooms []room.Info) (bool, error) {
		for _, info := range rooms {
			// A node without an app's content key must not put its data under the cluster secret.
			probe := room.Command{ID: info.ID, Kind: room.Message, Content: "probe"}
			if !room.NodesOnly(info.ID.Room) || info.State.Deleted || s.cfg.Keys.Require(&probe) != nil {
				continue
			}
			if err := s.reencryptRoom(ctx, group, info.ID, &result); err != nil {
				return false, err
			}
		}
		return true, nil
	})
	if result.Unread > 0 {
		s.cfg.Log.Warn("some stored settings cannot be decrypted, and keep their key", "group", group, "events", result.Unread, "reason", result.Why)
	}
	if result.Events > 0 {
		err = errors.Join(err, s.ScheduleScrub(group))
	}
	return err
}

package retention

import (
	"bytes"
	"context"

	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/internal/core/dirsync"
	"github.com/starling-im/starling/internal/core/residency"
	"github.com/starling-im/starling/room"
)

// recordMovedRoom schedules a local scrub if a directory change moves a room to a group that
// this region must not store. Otherwise the room's data would stay on the disk until logs are
// truncated and tables compacted.
func (s *Service) recordMovedRoom(applied dirsync.Applied) error {
	move := applied.Change.MoveRoom
	if move.Group == 0 {
		return nil
	}
	if residency.MayStore(applied.New, move.Group, residency.Region(s.cfg.Cluster.Region)) {
		return nil
	}
	host := s.cfg.Replicas.Host()
	groups, err := host.Held()
	if err != nil {
		return err
	}
	id := room.ID{App: move.App, Room: move.Room}
	var records []consensus.Note
	for _, group := range groups {
		if group != 0 && s.mayHaveStored(group, id) {
			records = append(records, movedRoomRecord(group, id))
		}
	}
	if len(records) == 0 { // the pending queue may have stored messages for the room
		records = append(records, movedRoomRecord(0, id))
	}
	return host.Keep(records...)
}

// mayHaveStored reports whether a local replica has or had a room, or cannot be read.
func (s *Service) mayHaveStored(group uint32, id room.ID) bool {
	moved := false
	err := s.cfg.Replicas.Read(group, func(r consensus.Reader) { _, moved = room.Moved(r, id) })
	return moved || err != nil || s.mayStillStore(group, id)
}

// mayStillStore reports whether a local replica or the pending queue still has live data
// of a room, or the replica cannot be read.
func (s *Service) mayStillStore(group uint32, id room.ID) bool {
	stored := false
	err := s.cfg.Replicas.Read(group, func(r consensus.Reader) {
		_, exists := room.Load(r, id)
		_, departed := room.Left(r, id)
		stored = exists || departed || room.Arriving(r, id)
	})
	return stored || err != nil && s.cfg.Replicas.Host().Has(group) || s.cfg.Router.Pending().Waits(id)
}

// scrubMovedRooms scrubs each group that has dropped all rooms recorded by recordMovedRoom.
func (s *Service) scrubMovedRooms(ctx context.Context) error {
	host := s.cfg.Replicas.Host()
	deletions, blocked := map[uint32][]consensus.Note{}, map[uint32]bool{}
	err := host.Notes([]byte{movedRoomPrefix}, func(n consensus.Note) error {
		group, id := parseMovedRoom(n.Key)
		blocked[group] = blocked[group] || s.mayStillStore(group, id)
		deletions[group] = append(deletions[group], consensus.Note{Key: bytes.Clone(n.Key)})
		return nil
	})
	if err != nil {
		return err
	}
	for group, records := range deletions {
		if blocked[group] {
			continue
		}
		if err := s.scrubDisk(ctx, group); err != nil {
			return err
		}
		s.cfg.Log.Info("audit: scrubbed rooms that this region must not store", "group", group, "rooms", len(records))
		if err := host.Keep(records...); err != nil {
			return err
		}
	}
	return nil
}

package consensus

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/cockroachdb/pebble/v2"

	"github.com/starling-im/starling/wire"
)

// droppedKey marks a group whose data is deleted but whose watermark may remain.
const (
	droppedVersion = 1
	droppedKey     = "dropped"
)

// groupTables are the tables that hold a replica's state.
var groupTables = []byte{tableLog, tableStable, tableMeta, tableData, tableDerived}

// Held returns the sorted IDs of the groups that have state on this node's disk. The caller should
// start them after a restart.
func (h *Host) Held() ([]uint32, error) {
	found := map[uint32]bool{}
	for _, table := range []byte{tableStable, tableMeta, tableLog} {
		for next := uint64(0); next < 1<<32; {
			group, ok, err := h.s.firstGroup(table, uint32(next))
			if err != nil {
				return nil, err
			}
			if !ok {
				break
			}
			found[group] = true
			next = uint64(group) + 1
		}
	}
	all := make([]uint32, 0, len(found))
	for g := range found {
		all = append(all, g)
	}
	slices.Sort(all)
	return all, nil
}

// firstGroup returns the lowest group ≥ from that has keys in a table.
func (s *store) firstGroup(table byte, from uint32) (group uint32, ok bool, err error) {
	it, err := s.db.NewIter(&pebble.IterOptions{LowerBound: key(table, from, ""), UpperBound: []byte{table + 1}})
	if err != nil {
		return 0, false, s.fail(err)
	}
	if ok = it.First(); ok {
		group = binary.BigEndian.Uint32(it.Key()[1:])
	}
	if err := it.Close(); err != nil {
		return 0, false, s.fail(err)
	}
	return group, ok, nil
}

// Drop stops this node's replica of a group and durably deletes its data, which it then purges
// from the disk in the background; see Unpurged. If the node is added to the group again, it starts
// empty. The error is a *wire.Error: conflict if the replica is still a member (see Status.Removed),
// or unavailable. A replica that is not running is deleted without the membership check.
func (h *Host) Drop(id uint32) error {
	h.starting.Lock() // excludes a concurrent Start
	defer h.starting.Unlock()
	if err := h.down(); err != nil {
		return wire.Errorf(wire.CodeUnavailable, "%v", err)
	}
	if g := h.group(id); g != nil {
		if _, in := find(g.replicas(g.instance()), h.cfg.Node); in && !g.removed() {
			return retryLater("group %d still needs its replica on this node", id)
		}
		h.remove(g)
	}
	if err := h.s.drop(id); err != nil {
		return wire.Errorf(wire.CodeUnavailable, "%v", err)
	}
	h.cfg.Log.Info("deleted a replica", "group", id)
	return nil
}

// close stops the group's Raft instance and goroutines.
func (g *group) close() {
	g.cancel()
	g.restarting.Lock() // a later restart sees the canceled context
	wait := g.instance().stop()
	g.restarting.Unlock()
	wait()
	g.running.Wait()
	g.fsm.close()
}

// drop deletes a group's keys atomically, and then its watermark, which is outside the database. A
// marker covers a crash in between, because a watermark without data would look like data loss.
func (s *store) drop(group uint32) error {
	b := s.db.NewBatch()
	for _, table := range groupTables {
		if err := b.DeleteRange(key(table, group, ""), tableEnd(table, group), nil); err != nil {
			return s.fail(err)
		}
	}
	_ = b.Set(key(tableMeta, group, droppedKey), []byte{droppedVersion}, nil)
	markLeftover(b, group)
	if err := s.commit(b, s.write); err != nil {
		return err
	}
	defer s.wakePurger()
	return errors.Join(s.finishDrop(group), s.removeSnapshotFiles(group))
}

// finishDrop deletes the watermark of a dropped group, and then the marker.
func (s *store) finishDrop(group uint32) error {
	if s.watermarks != nil {
		s.watermarks.update(func() { delete(s.watermarks.groups, group) })
		if err := s.err(); err != nil {
			return err
		}
	}
	b := s.db.NewBatch()
	_ = b.Delete(key(tableMeta, group, droppedKey), nil)
	return s.commit(b, pebble.NoSync)
}

// resumeDrops finishes the drops that a crash interrupted.
func (s *store) resumeDrops() error {
	it, err := s.db.NewIter(&pebble.IterOptions{LowerBound: []byte{tableMeta}, UpperBound: []byte{tableMeta + 1}})
	if err != nil {
		return s.fail(err)
	}
	var groups []uint32
	for ok := it.First(); ok; ok = it.Next() {
		if string(it.Key()[5:]) == droppedKey {
			if err := checkVersion("dropped-group marker", it.Value(), droppedVersion); err != nil {
				_ = it.Close()
				return err
			}
			groups = append(groups, binary.BigEndian.Uint32(it.Key()[1:]))
		}
	}
	if err := it.Close(); err != nil {
		return s.fail(err)
	}
	for _, g := range groups {
		if err := s.finishDrop(g); err != nil {
			return fmt.Errorf("the deletion of group %d was interrupted: %w", g, err)
		}
	}
	return nil
}

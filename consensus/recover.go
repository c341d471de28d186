package consensus

import (
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/hashicorp/raft"

	"github.com/starling-im/starling/wire"
)

// Recover forces a group to continue with this node's replica as its only voter. Use it when a
// quorum of voters is permanently gone or has lost data. Entries that this replica lacks are lost,
// even if they were acknowledged.
//
// Recover returns the group's new, higher epoch. Replicas of older epochs are excluded, and their
// data is deleted when their nodes join again. firstCommand receives the new epoch and returns the
// first command for the Machine to apply in it.
//
// Recover does not verify that the other voters are gone: the caller must check, and an operator
// must decide. The error is a *wire.Error: not_leader if the group is not on this node; bad_request
// if the replica is empty or was removed; conflict if it is the leader and has a quorum; or
// unavailable.
func (h *Host) Recover(id uint32, firstCommand func(epoch uint64) (command []byte)) (epoch uint64, err error) {
	h.starting.Lock()
	defer h.starting.Unlock()
	g := h.group(id)
	if g == nil {
		return 0, noGroup(id)
	}
	last, err := g.lastID(g.instance().LastIndex())
	switch {
	case err != nil:
		return 0, wire.Errorf(wire.CodeUnavailable, "%v", err)
	case last.index <= 1:
		return 0, wire.Errorf(wire.CodeBadRequest, "the replica of group %d on this node has no data", id)
	case g.removed():
		return 0, wire.Errorf(wire.CodeBadRequest, "the replica of group %d on this node was removed from the group", id)
	case g.instance().State() == raft.Leader && g.barrier() == nil:
		return 0, wire.Errorf(wire.CodeConflict, "group %d has a leader and a quorum", id)
	}
	h.cfg.Log.Warn("recovering a group from this replica alone, as an operator requested", "group", id, "last", last.index, "possible_loss", g.lossState().String())
	return h.startEpoch(g, firstCommand)
}

// Renew is like Recover for a group that this node leads with a quorum, so that it loses nothing
// more. Use it when the group is known to lack acknowledged entries; see Config.Diverged. The errors
// are those of Barrier.
func (h *Host) Renew(id uint32, firstCommand func(epoch uint64) (command []byte)) (epoch uint64, err error) {
	h.starting.Lock()
	defer h.starting.Unlock()
	g := h.group(id)
	if g == nil {
		return 0, noGroup(id)
	}
	if err := g.barrier(); err != nil {
		return 0, err
	}
	return h.startEpoch(g, firstCommand)
}

// startEpoch restarts a replica as the only voter of a new epoch. The caller holds h.starting.
func (h *Host) startEpoch(g *group, firstCommand func(epoch uint64) []byte) (epoch uint64, err error) {
	id := g.cfg.ID
	epoch = max(g.epoch+1, uint64(max(0, g.h.cfg.Now().UnixMilli())))
	h.remove(g)
	if err = g.forceSingleVoter(epoch, firstCommand(epoch)); err == nil {
		g.cfg.Preferred = true // campaign immediately
		h.s.failpoints.reach(beforeReopen)
		g, err = h.open(g.cfg)
	}
	if err != nil {
		return 0, wire.Errorf(wire.CodeUnavailable, "%v", h.s.fail(fmt.Errorf("the recovery of group %d was interrupted: %w", id, err)))
	}
	h.s.failpoints.reach(afterReopen)
	h.activate(g)
	return epoch, nil
}

// forceSingleVoter starts an epoch with one atomic batch: a new term, a configuration with only
// this node, and the first command. It then clears the loss state. After a crash in between, either
// that state clears itself, because the log is past the watermark, or the replica can be recovered
// again.
func (g *group) forceSingleVoter(epoch uint64, command []byte) error {
	last, err := g.lastID(g.lastIndex())
	if err != nil {
		return err
	}
	current, err := g.stable.GetUint64([]byte(currentTermKey))
	if err != nil {
		return err
	}
	term := max(current, last.term, g.watermarkTerm()) + 1
	single := raft.Configuration{Servers: []raft.Server{{Suffrage: raft.Voter, ID: raft.ServerID(g.h.cfg.Node), Address: raft.ServerAddress(g.h.cfg.Node)}}}
	e := entry{stamp: g.h.cfg.Now().UnixMilli(), epoch: rand.Uint64(), commands: [][]byte{command}}
	var entries []*raft.Log
	// After a snapshot installation, the data can be ahead of the log. Pad the log with no-ops, or
	// the new entries would be skipped as already applied.
	for applied := g.fsm.position().index; last.index < applied; last.index++ {
		entries = append(entries, &raft.Log{Index: last.index + 1, Term: term, Type: raft.LogNoop})
	}
	entries = append(entries,
		&raft.Log{Index: last.index + 1, Term: term, Type: raft.LogConfiguration, Data: raft.EncodeConfiguration(single)},
		&raft.Log{Index: last.index + 2, Term: term, Type: raft.LogCommand, Data: e.encode()})
	b := g.h.s.db.NewBatch()
	_ = b.Set(key(tableStable, g.cfg.ID, currentTermKey), stableUint64(term), nil)
	_ = b.Set(key(tableMeta, g.cfg.ID, epochKey), encodeEpoch(epoch), nil)
	_ = b.Set(key(tableEpoch, g.cfg.ID, ""), encodeEpoch(epoch), nil)
	_ = b.Delete(key(tableStable, g.cfg.ID, promiseKey), nil) // it was made to a leader of the old epoch
	g.logs.put(b, entries)
	g.h.s.failpoints.reach(beforeEpochWrite)
	if err := g.logs.append(b, entries); err != nil {
		return err
	}
	g.h.s.failpoints.reach(afterEpochWrite)
	g.h.epochs.set(g.cfg.ID, epoch)
	if d := g.lossState(); d != lossNone && !g.setLossState(d, lossNone, logID{term, last.index + 2}) {
		return fmt.Errorf("cannot clear the replica's possible data loss state (%v)", d)
	}
	return nil
}

// lastIndex returns the last index in the log or the snapshot, without using Raft.
func (g *group) lastIndex() uint64 {
	last, _ := g.logs.LastIndex()
	g.snaps.mu.Lock()
	defer g.snaps.mu.Unlock()
	return max(last, g.snaps.meta.Index)
}

// watermarkTerm is the highest term in which this replica may have voted.
func (g *group) watermarkTerm() uint64 {
	marks := g.h.s.watermarks
	if marks == nil {
		return 0
	}
	t := marks.get(g.cfg.ID)
	marks.mu.Lock()
	defer marks.mu.Unlock()
	return t.term
}

// LastStamp returns the leader's timestamp of the last command that this node has applied in a
// group. It returns false if the local log has no such command, for example after truncation.
func (h *Host) LastStamp(id uint32) (time.Time, bool) {
	g := h.group(id)
	if g == nil {
		return time.Time{}, false
	}
	for i := g.fsm.position().index; i > 0; i-- {
		var l raft.Log
		if g.logs.GetLog(i, &l) != nil || l.Index != i {
			return time.Time{}, false
		}
		if l.Type != raft.LogCommand {
			continue
		}
		if e, err := decodeEntry(l.Data); err == nil {
			return time.UnixMilli(e.stamp), true
		}
	}
	return time.Time{}, false
}

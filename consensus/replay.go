package consensus

import (
	"encoding/binary"
	"fmt"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/hashicorp/raft"
)

// committedKey records the last entry that a replica has applied, including those whose writes
// are only in its buffer. Older releases ignore it, and apply those entries once a leader has
// confirmed them.
const (
	committedVersion = 1
	committedKey     = "committed"
)

// markDelay is how long the committed index waits for an append to the log that can carry it. A
// replica that crashes meanwhile applies those entries once it has a leader.
const markDelay = 250 * time.Millisecond

// markCommitted records that the log is committed up to index. It needs no sync.
func (f *fsm) markCommitted(index uint64) {
	f.logs.committed.Store(index)
	if f.marking.CompareAndSwap(false, true) {
		time.AfterFunc(markDelay, f.writeMark)
	}
}

func (f *fsm) writeMark() {
	if f.marking.Store(false); !f.view.TryRLock() { // a snapshot or a close records the position itself
		return
	}
	defer f.view.RUnlock()
	if f.closed || f.s.err() != nil || f.logs.committed.Load() == 0 {
		return
	}
	b := f.s.db.NewBatch()
	f.logs.putMark(b)
	_ = f.s.commit(b, pebble.NoSync) // an error has broken the store
}

// putMark adds the committed index to a batch, if it has changed.
func (l *logStore) putMark(b *pebble.Batch) {
	if index := l.committed.Swap(0); index > 0 {
		_ = b.Set(key(tableMeta, l.group, committedKey), binary.BigEndian.AppendUint64([]byte{committedVersion}, index), nil)
	}
}

// openFSM returns a group's fsm at the position of the stored data, without a machine.
func openFSM(s *store, logs *logStore) (*fsm, error) {
	f := &fsm{s: s, group: logs.group, logs: logs, state: make(slowLock, 1), flushing: make(slowLock, 1), buffer: new(buffer), rows: new(rowCache)}
	value, ok, err := s.get(key(tableMeta, f.group, positionKey))
	if err == nil && ok {
		f.pos, err = decodePosition(value)
	}
	return f, err
}

// replay applies the entries whose writes a crash took from the buffer, so that a replica without
// a leader serves what it served before. Their events were published then, so replay uses a
// machine of its own and never calls Committed.
func (f *fsm) replay(machine func(group uint32) Machine) error {
	value, ok, err := f.s.get(key(tableMeta, f.group, committedKey))
	if err != nil || !ok {
		return err
	}
	if err := checkVersion("committed index", value, committedVersion); err != nil {
		return err
	}
	if len(value) != 9 {
		return fmt.Errorf("committed index has an invalid length of %d bytes", len(value))
	}
	last := min(binary.BigEndian.Uint64(value[1:]), f.logs.last)
	if last <= max(f.pos.index, f.logs.floor.Index) {
		return nil
	}
	// The position does not count barriers, so a snapshot may end after it.
	f.m, f.pos.index = machine(f.group), max(f.pos.index, f.logs.floor.Index)
	if err := f.write(&f.pos, func(t *tx) { f.applyStored(t, last) }); err != nil {
		return err
	}
	return f.flush()
}

// applyStored applies the log's entries after f.pos, up to last. Raft must not be running.
func (f *fsm) applyStored(t *tx, last uint64) {
	for f.pos.index < last {
		var l raft.Log
		if err := f.logs.GetLog(f.pos.index+1, &l); err != nil {
			t.stop(fmt.Errorf("entry %d of group %d: %w", f.pos.index+1, f.group, err))
		}
		f.pos.index, f.pos.term = f.pos.index+1, l.Term
		if l.Type == raft.LogCommand {
			f.apply(t, &l, &f.pos)
		}
	}
}

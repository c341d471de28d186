package consensus

import (
	"github.com/starling-im/starling/wire"
)

// ReadOutlived is like Read for a stopped replica that a forced recovery has superseded (see
// Outlived). fn sees the data as if every entry in the local log had been committed; nothing is
// written to disk. fn may run for a long time, but the caller must keep Config.Join from recreating
// the replica meanwhile.
func (h *Host) ReadOutlived(id uint32, fn func(Reader)) error {
	if !h.Outlived(id) || h.down() != nil {
		return noGroup(id)
	}
	logs, err := openLog(h.s, id)
	if err != nil {
		return err
	}
	f, err := openFSM(h.s, logs)
	if err != nil {
		return err
	}
	f.m, f.pos.index = h.cfg.Machine(id), max(f.pos.index+1, logs.first)-1
	t := newTx(h.s, h.s.db, id, f.buffer)
	t.empty = &f.empty
	err = t.guard(func() {
		f.applyStored(t, logs.last)
		fn(t)
		t.release()
	})
	if err != nil {
		return wire.Errorf(wire.CodeUnavailable, "%v", err)
	}
	return nil
}

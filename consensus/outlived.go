package consensus

import (
	"github.com/starling-im/starling/wire"
)

// ReadOutlived is Read of a replica that takes part no more, since its group was recovered
// without it (see Outlived): as it would be if all that is in its log had been committed.
// Nothing of that is written. fn may take its time, but the replica must not be made anew
// meanwhile: see Config.Join.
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

package consensus

import "github.com/cockroachdb/pebble/v2"

// tableDerived holds what this node has computed from a group's data, such as an index. It is not
// replicated, and a snapshot leaves it as it is. Drop deletes it, and Scrub purges it.
const tableDerived = 'i'

// derivedTx reads and writes the derived data of a group. It does not see its own writes.
type derivedTx = interface {
	Tx
	DeletePrefix(prefix []byte)
}

// derivedBatch is a derivedTx.
type derivedBatch struct {
	*view
	batch *pebble.Batch
}

// Set stores a value.
func (t derivedBatch) Set(k, value []byte) { _ = t.batch.Set(t.key(k), value, nil) } // only an indexed batch can refuse

// Delete removes a key.
func (t derivedBatch) Delete(k []byte) { _ = t.batch.Delete(t.key(k), nil) }

// DeletePrefix removes all keys that begin with prefix.
func (t derivedBatch) DeletePrefix(prefix []byte) {
	from := t.key(prefix)
	_ = t.batch.DeleteRange(from, prefixEnd(from), nil)
}

// ReadDerived is like Read, and also gives fn the group's derived data as of the same moment.
func (h *Host) ReadDerived(id uint32, fn func(data, derived Reader)) error {
	return h.Read(id, func(data Reader) {
		data.(*view).withDerived(func(derived *view) { fn(data, derived) })
	})
}

// Derive lets fn change the derived data of a group, atomically. Calls for one group must not overlap.
// A crash can undo the latest changes, and can leave them ahead of the group's data.
func (h *Host) Derive(id uint32, fn func(data Reader, derived derivedTx)) error {
	g := h.group(id)
	if g == nil {
		return noGroup(id)
	}
	var commitErr error
	err := g.fsm.read(func(data Reader) { // Drop waits for it
		b := h.s.db.NewBatch()
		data.(*view).withDerived(func(derived *view) { fn(data, derivedBatch{derived, b}) })
		if b.Empty() {
			_ = b.Close()
			return
		}
		commitErr = h.s.commit(b, pebble.NoSync)
	})
	if err != nil {
		return err
	}
	return commitErr
}

// withDerived calls fn with a view of the derived data in the same snapshot.
func (v *view) withDerived(fn func(*view)) {
	prefix := key(tableDerived, v.group, "")
	derived := &view{s: v.s, r: v.r, group: v.group, prefix: prefix, buf: append(make([]byte, 0, 128), prefix...), lookups: new(lookups)}
	defer func() {
		v.keysRead += derived.keysRead
		derived.lookups.close()
		derived.release()
	}()
	fn(derived)
}

// KeysRead returns how many keys the reads of all replicas have looked up or passed.
func (h *Host) KeysRead() uint64 { return h.s.keysRead.Load() }

package consensus

import (
	"errors"

	"github.com/cockroachdb/pebble/v2"
)

// tableNote holds the node-local records, which belong to no group.
const tableNote = 'n'

// Note is a node-local key-value record. It belongs to no group and is not replicated. The caller
// defines and versions the format of Value. Passing a nil Value to Host.Keep deletes the record.
type Note struct{ Key, Value []byte }

// Keep writes node-local records atomically and durably. Concurrent calls share an fsync with each
// other and with the Raft logs. Like any storage error, a failure stops the Host.
func (h *Host) Keep(notes ...Note) error {
	b := h.s.db.NewBatch()
	for _, n := range notes {
		key := noteKey(n.Key)
		err := error(nil)
		if n.Value == nil {
			err = b.Delete(key, nil)
		} else {
			err = b.Set(key, n.Value, nil)
		}
		if err != nil {
			return h.s.fail(err)
		}
	}
	return h.s.commit(b, h.s.write)
}

// Note returns a copy of the value of the node-local record with the given key, or nil if there is
// none.
func (h *Host) Note(key []byte) ([]byte, error) {
	value, _, err := h.s.get(noteKey(key))
	return value, err
}

// Notes calls fn, in key order, for each node-local record whose key starts with prefix. It stops
// at fn's first error and returns it. The Note is valid only until fn returns.
func (h *Host) Notes(prefix []byte, fn func(Note) error) error {
	if err := h.s.err(); err != nil {
		return err
	}
	from := noteKey(prefix)
	it, err := h.s.db.NewIter(&pebble.IterOptions{LowerBound: from, UpperBound: prefixEnd(from)})
	if err != nil {
		return h.s.fail(err)
	}
	for ok := it.First(); ok; ok = it.Next() {
		value, err := it.ValueAndErr()
		if err != nil {
			return errors.Join(h.s.fail(err), it.Close())
		}
		if err := fn(Note{it.Key()[1:], value}); err != nil {
			return errors.Join(err, it.Close())
		}
	}
	if err := it.Close(); err != nil {
		return h.s.fail(err)
	}
	return nil
}

func noteKey(key []byte) []byte { return append([]byte{tableNote}, key...) }

// prefixEnd returns the first key after all keys that start with prefix. It exists because the
// first byte is a table byte, which is never 0xff.
func prefixEnd(prefix []byte) []byte {
	end := append([]byte{}, prefix...)
	for i := len(end) - 1; ; i-- {
		if end[i]++; end[i] != 0 {
			return end[:i+1]
		}
	}
}

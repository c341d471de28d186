package consensus

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"runtime"

	"github.com/cockroachdb/pebble/v2"
)

// view is a Reader of buffered writes and of the stored data beneath them.
type view struct {
	s        *store
	r        pebble.Reader
	buffered runs
	group    uint32
	prefix   []byte    // of the group's data
	buf      []byte    // scratch space for the current key
	closer   io.Closer // of the value that Get returned last
	lookups  *lookups  // nil unless r is a snapshot
	rows     *rowCache // of r; may be nil
	keysRead uint64
}

// stopped is the panic value of a view whose storage has failed. Reader methods return no errors,
// so guard recovers it.
type stopped struct{ err error }

func newView(s *store, r pebble.Reader, group uint32, buffered runs) *view {
	p := key(tableData, group, "")
	return &view{s: s, r: r, buffered: buffered, group: group, prefix: p, buf: append(make([]byte, 0, 128), p...)}
}

func (v *view) stop(err error) { panic(stopped{v.s.fail(err)}) }

// guard runs fn, which uses v, and returns the storage error that aborted it. If a Machine panics
// with an error, guard breaks the store too, so that the Host stops with that cause. Any other
// panic is a bug and propagates.
func (v *view) guard(fn func()) (err error) {
	defer func() {
		recovered := recover()
		if err = v.contain(recovered); err != nil {
			return
		}
		switch r := recovered.(type) {
		case nil:
		case stopped:
			err = r.err
		case runtime.Error:
			panic(r)
		case error:
			err = v.s.fail(fmt.Errorf("group %d: %w", v.group, r))
		default:
			panic(r)
		}
	}()
	fn()
	return nil
}

func (v *view) key(k []byte) []byte {
	v.buf = append(v.buf[:len(v.prefix)], k...)
	return v.buf
}

// release frees the value that Get returned last.
func (v *view) release() {
	if v.closer != nil {
		if err := v.closer.Close(); err != nil {
			v.stop(err)
		}
		v.closer = nil
	}
}

func (v *view) Get(k []byte) ([]byte, bool) {
	v.release()
	v.keysRead++
	if r, ok := v.buffered.get(k); ok {
		return r.value(), !r.deleted
	}
	return v.getUnbuffered(k)
}

// getUnbuffered is Get for a key without a buffered write.
func (v *view) getUnbuffered(k []byte) ([]byte, bool) {
	if r, cached := v.rows.get(k); cached {
		return r.value, r.found
	}
	if it := v.lookupIter(k); it != nil { // a long read would displace the cache
		return v.seek(it, k)
	}
	value, found := v.getStored(k)
	v.rows.put(k, row{value, found}, v.s.bufferBytes/rowCacheShare)
	return value, found
}

// getStored looks a key up in the store.
func (v *view) getStored(k []byte) ([]byte, bool) {
	value, closer, err := v.r.Get(v.key(k))
	if errors.Is(err, pebble.ErrNotFound) {
		return nil, false
	}
	if err != nil {
		v.stop(err)
	}
	v.closer = closer
	return value, true
}

func (v *view) Scan(from, to []byte, fn func(key, value []byte) bool) {
	it := v.iter(from, to)
	defer v.closeIter(it)
	stored, more := it.First(), true
	// storedBefore passes fn the stored keys before a record, which hides an equal one; nil is last.
	storedBefore := func(r *record) {
		for ; stored && more; stored = it.Next() {
			k := it.Key()[len(v.prefix):]
			if r != nil {
				if c := bytes.Compare(k, r.key()); c > 0 {
					return
				} else if c == 0 {
					continue
				}
			}
			value, err := it.ValueAndErr()
			if err != nil {
				v.stop(err)
			}
			v.keysRead++
			if more = fn(k, value); !more {
				return
			}
		}
	}
	for r := range v.buffered.between(from, to).walk(ascending) {
		if storedBefore(&r); more && !r.deleted {
			v.keysRead++
			more = fn(r.key(), r.value())
		}
		if !more {
			return
		}
	}
	storedBefore(nil)
}

func (v *view) Last(from, to []byte) (last []byte, ok bool) {
	it := v.iter(from, to)
	defer v.closeIter(it)
	stored := it.Last()
	for r := range v.buffered.between(from, to).walk(descending) {
		c := 1
		if stored {
			c = bytes.Compare(r.key(), it.Key()[len(v.prefix):])
		}
		if c < 0 {
			break
		} else if !r.deleted {
			return r.key(), true
		} else if c == 0 {
			stored = it.Prev()
		}
	}
	if !stored {
		return nil, false
	}
	return v.key(it.Key()[len(v.prefix):])[len(v.prefix):], true
}

func (v *view) closeIter(it *pebble.Iterator) {
	if err := it.Close(); err != nil {
		v.stop(err)
	}
}

// iter returns an iterator over the group's keys from ≤ key < to.
func (v *view) iter(from, to []byte) *pebble.Iterator {
	v.release()
	o := pebble.IterOptions{LowerBound: append(v.prefix[:len(v.prefix):len(v.prefix)], from...)}
	if to == nil {
		o.UpperBound = prefixEnd(v.prefix)
	} else {
		o.UpperBound = append(v.prefix[:len(v.prefix):len(v.prefix)], to...)
	}
	it, err := v.r.NewIter(&o)
	if err != nil {
		v.stop(err)
	}
	return it
}

// tx is a view that writes to a buffer.
type tx struct {
	*view
	buffer *buffer
	newer  *buffer      // if not nil, it gets the writes too
	empty  *emptyRanges // may be nil
}

// newTx returns a tx that writes to b, over the data in r.
func newTx(s *store, r pebble.Reader, group uint32, b *buffer) *tx {
	return &tx{view: newView(s, r, group, nil), buffer: b}
}

// index makes the writes so far visible.
func (t *tx) index() { t.buffered = t.buffer.indexed() }

func (t *tx) Get(k []byte) ([]byte, bool) {
	if !t.buffer.mayHave(k) {
		t.release()
		return t.getUnbuffered(k)
	}
	t.index()
	return t.view.Get(k)
}

func (t *tx) Last(from, to []byte) ([]byte, bool) {
	t.index()
	return t.view.Last(from, to)
}

// Scan does not see the writes of fn.
func (t *tx) Scan(from, to []byte, fn func(key, value []byte) bool) {
	t.index()
	if t.empty == nil || to == nil {
		t.view.Scan(from, to, fn)
		return
	}
	t.empty.scan(t.view, from, to, fn)
}

func (t *tx) Set(k, value []byte) { t.put(k, value, false) }
func (t *tx) Delete(k []byte)     { t.put(k, nil, true) }

func (t *tx) put(k, value []byte, deleted bool) {
	if !deleted {
		t.empty.written(k)
	}
	if t.buffer.put(k, value, deleted); t.newer != nil {
		t.newer.put(k, value, deleted)
	}
}

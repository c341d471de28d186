package consensus

import "github.com/cockroachdb/pebble/v2"

// maxSingleLookups is the number of stored keys that a read gets before it switches to iterators.
const maxSingleLookups = 32

// lookups serves a read that gets many keys. Pebble's Get opens the tables again for each key, while
// an iterator keeps its blocks. Keys with the same first byte are close together, and share one.
type lookups struct {
	count int
	iters map[byte]*pebble.Iterator
}

// lookupIter returns the iterator for a key, or nil if a single lookup is cheaper.
func (v *view) lookupIter(k []byte) *pebble.Iterator {
	l := v.lookups
	if l == nil || len(k) == 0 {
		return nil
	}
	if l.count++; l.count <= maxSingleLookups {
		return nil
	}
	if l.iters == nil {
		l.iters = map[byte]*pebble.Iterator{}
	}
	if l.iters[k[0]] == nil {
		l.iters[k[0]] = v.iter(nil, nil)
	}
	return l.iters[k[0]]
}

// seek is Get through an iterator. With the store's comparer, a key's prefix is the whole key.
func (v *view) seek(it *pebble.Iterator, k []byte) (value []byte, found bool) {
	found = it.SeekPrefixGE(v.key(k))
	err := it.Error()
	if found {
		value, err = it.ValueAndErr()
	}
	if err != nil {
		v.stop(err)
	}
	return value, found
}

func (l *lookups) close() {
	for _, it := range l.iters {
		_ = it.Close() // it repeats an error that seek has reported
	}
}

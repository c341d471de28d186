package consensus

import "sync"

const (
	// A rowCache holds at most Config.BufferBytes/rowCacheShare bytes, and no value above maxRowBytes.
	rowCacheShare, maxRowBytes = 32, 512
	// rowOverhead is a row's place in the map.
	rowOverhead = 80
)

// rowCache remembers lookups in the stored data beneath a buffer, including those of missing keys. A
// flush changes only keys that the buffer hides, and then replaces the buffer and its cache. So a row
// never needs to be invalidated. A nil rowCache holds nothing.
type rowCache struct {
	mu    sync.Mutex
	rows  map[string]row
	bytes int
}

// row is the result of a lookup. It is immutable.
type row struct {
	value []byte
	found bool
}

func (c *rowCache) get(key []byte) (r row, cached bool) {
	if c == nil {
		return row{}, false
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	r, cached = c.rows[string(key)]
	return r, cached
}

// put adds a copy of a row. A cache that has reached maxBytes starts again.
func (c *rowCache) put(key []byte, r row, maxBytes int) {
	if c == nil || len(r.value) > maxRowBytes {
		return
	}
	r.value = append(r.value[:0:0], r.value...)
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.rows == nil {
		c.rows = map[string]row{}
	}
	if c.bytes >= maxBytes {
		clear(c.rows)
		c.bytes = 0
	}
	c.rows[string(key)] = r
	c.bytes += len(key) + len(r.value) + rowOverhead
}

// setRowCache forgets all that is known about the stored data.
func (f *fsm) setRowCache(c *rowCache) {
	f.state.Lock()
	defer f.state.Unlock()
	f.rows, f.empty = c, emptyRanges{}
}

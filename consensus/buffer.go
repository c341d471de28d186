package consensus

import "time"

// buffer holds a group's applied writes until they are flushed to the store. The Raft log makes
// them durable meanwhile. A key that is written many times, such as a room's state, reaches the
// store once per flush.
//
// Writes are only appended until the next read, and then sorted together. Inserting them into a tree
// would cost as much as the memtable does, because the tree does not stay in the processor's cache.
type buffer struct {
	runs  runs
	tail  []record  // newer than runs, in order of writing
	chunk []byte    // its spare capacity is for the next records
	bytes int       // an estimate of the memory, including that of overwritten records
	since time.Time // when the first write came; zero if there is none

	lookups int        // calls of mayHave
	filter  *keyFilter // nil while they are few
}

// record is a write. It is immutable.
type record struct {
	data    []byte // the key, then the value
	keyLen  int32
	order   uint16 // its position in a tail, which is at most maxTail long
	deleted bool
}

const (
	// maxTail limits the records that a reader has to index first.
	maxTail = 2048
	// maxChunkBytes limits the allocations that records share.
	maxChunkBytes = 32 << 10
	// recordOverhead is a record's place in a run, and in the copy that a merge makes.
	recordOverhead = 64
)

func (r record) key() []byte   { return r.data[:r.keyLen:r.keyLen] }
func (r record) value() []byte { return r.data[r.keyLen:] }

// put adds a copy of a write.
func (b *buffer) put(key, value []byte, deleted bool) {
	if b.filter != nil {
		b.filter.add(key)
	}
	n := len(key) + len(value)
	if n > cap(b.chunk) {
		b.chunk = make([]byte, 0, max(n, min(b.bytes, maxChunkBytes)))
		b.bytes += cap(b.chunk)
	}
	data := append(append(b.chunk, key...), value...)
	b.chunk = data[n:]
	b.tail = append(b.tail, record{data: data[:n:n], keyLen: int32(len(key)), deleted: deleted})
	if b.bytes += recordOverhead; len(b.tail) == maxTail {
		b.indexed()
	}
}

// indexed returns all writes so far. Later ones do not change the result.
func (b *buffer) indexed() runs {
	if len(b.tail) > 0 {
		b.runs, b.tail = b.runs.with(b.tail), b.tail[:0]
	}
	return b.runs
}

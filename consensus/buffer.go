package consensus

import (
	"bytes"
	"time"

	"github.com/google/btree"
)

// buffer holds a group's applied writes until they are flushed to the store. The Raft log makes
// them durable meanwhile. A key that is written many times, such as a room's state, reaches the
// store once per flush.
//
// Writes are only appended until the next read. Indexing them entry by entry costs as much as the
// memtable does, because the index has left the processor's cache by the next entry.
type buffer struct {
	tree  *btree.BTreeG[record]
	tail  []record  // newer than tree, in order of writing
	chunk []byte    // its spare capacity is for the next records
	bytes int       // an estimate of the memory, including that of overwritten records
	since time.Time // when the first write came; zero if there is none
}

// record is a write. It is immutable.
type record struct {
	data    []byte // the key, then the value
	keyLen  int32
	deleted bool
}

const (
	// bufferDegree keeps nodes small: after a reader has cloned the tree, a write copies a path.
	bufferDegree = 8
	// maxTail limits the records that a reader has to index first.
	maxTail = 2048
	// maxChunkBytes limits the allocations that records share.
	maxChunkBytes = 32 << 10
	// recordOverhead is a record's share of a half-full node.
	recordOverhead = 64
)

// pivot returns a record to search for key with.
func pivot(key []byte) record { return record{data: key, keyLen: int32(len(key))} }

func (r record) key() []byte   { return r.data[:r.keyLen:r.keyLen] }
func (r record) value() []byte { return r.data[r.keyLen:] }

func newBuffer() *buffer {
	less := func(a, b record) bool { return bytes.Compare(a.key(), b.key()) < 0 }
	return &buffer{tree: btree.NewG(bufferDegree, less)}
}

// put adds a copy of a write.
func (b *buffer) put(key, value []byte, deleted bool) {
	n := len(key) + len(value)
	if n > cap(b.chunk) {
		b.chunk = make([]byte, 0, max(n, min(b.bytes, maxChunkBytes)))
		b.bytes += cap(b.chunk)
	}
	data := append(append(b.chunk, key...), value...)
	b.chunk = data[n:]
	b.tail = append(b.tail, record{data[:n:n], int32(len(key)), deleted})
	b.bytes += recordOverhead
}

// indexed returns the tree after it has added the tail to it.
func (b *buffer) indexed() *btree.BTreeG[record] {
	for _, r := range b.tail {
		b.tree.ReplaceOrInsert(r)
	}
	b.tail = b.tail[:0]
	return b.tree
}

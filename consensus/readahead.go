package consensus

import (
	"encoding/binary"
	"sync"

	"github.com/cockroachdb/pebble/v2"
	"github.com/hashicorp/raft"
)

// readAheadCache holds log entries that were read before Raft requested them. Raft reads its log
// sequentially, twice at each start, and a point lookup per entry would dominate startup time.
type readAheadCache struct {
	mu      sync.Mutex
	entries []raft.Log // consecutive; nil once all were requested
	next    uint64     // the index that a sequential reader requests next
	changes uint64     // counts log changes other than appends
}

const (
	// readAheadBytes and readAheadEntries bound the cache of one group. Entries stay until Raft
	// requests them or the log is truncated.
	readAheadBytes   = 256 << 10
	readAheadEntries = 256
)

// take copies a cached entry into to. On a miss, inOrder reports whether the read is sequential,
// and changes is the value to pass to put.
func (a *readAheadCache) take(index uint64, to *raft.Log) (ok, inOrder bool, changes uint64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	inOrder, changes = index == a.next, a.changes
	a.next = index + 1
	n := len(a.entries)
	if n == 0 || index < a.entries[0].Index || index > a.entries[n-1].Index {
		return false, inOrder, changes
	}
	at := index - a.entries[0].Index
	*to = a.entries[at]
	if a.entries = a.entries[at+1:]; len(a.entries) == 0 {
		a.entries = nil
	}
	return true, inOrder, changes
}

// put caches entries, unless the log has changed since take returned changes.
func (a *readAheadCache) put(entries []raft.Log, changes uint64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if changes == a.changes {
		a.entries = entries
	}
}

// invalidate empties the cache after a change to the log.
func (a *readAheadCache) invalidate() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.entries, a.next = nil, 0
	a.changes++
}

// readAhead reads the entry at index and caches some of the following entries.
func (l *logStore) readAhead(index uint64, to *raft.Log, changes uint64) (found bool, err error) {
	if err := l.s.err(); err != nil {
		return false, err
	}
	end := tableEnd(tableLog, l.group)
	l.mu.RLock()
	if len(l.recent) > 0 && index < l.recent[0].Index {
		end = l.key(l.recent[0].Index) // these are in memory already
	}
	l.mu.RUnlock()
	it, err := l.s.db.NewIter(&pebble.IterOptions{LowerBound: l.key(index), UpperBound: end})
	if err != nil {
		return false, l.s.fail(err)
	}
	var entries []raft.Log
	size := 0
	for ok := it.First(); ok && size < readAheadBytes && len(entries) < readAheadEntries; ok = it.Next() {
		e := raft.Log{Index: binary.BigEndian.Uint64(it.Key()[5:])}
		if e.Index != index+uint64(len(entries)) {
			break
		}
		value, err := it.ValueAndErr()
		if err == nil {
			size += len(value)
			err = decodeLog(append([]byte{}, value...), &e)
		}
		if err != nil {
			_ = it.Close()
			return false, l.s.fail(err)
		}
		entries = append(entries, e)
	}
	if err := it.Close(); err != nil {
		return false, l.s.fail(err)
	}
	if len(entries) == 0 {
		return false, nil
	}
	*to = entries[0]
	l.ahead.put(entries[1:], changes)
	return true, nil
}

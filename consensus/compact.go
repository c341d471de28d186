package consensus

import (
	"slices"
)

// sizes are the encoded sizes of consecutive entries, in bytes.
type sizes struct {
	each  []uint32
	total uint64
}

func (s *sizes) add(size int) {
	s.each = append(s.each, uint32(size))
	s.total += uint64(size)
}

func (s *sizes) dropFirst(n int) {
	s.total -= sum(s.each[:n])
	s.each = s.each[n:]
}

func (s *sizes) dropLast(n int) {
	n = len(s.each) - n
	s.total -= sum(s.each[n:])
	s.each = s.each[:n]
}

func sum(each []uint32) (all uint64) {
	for _, size := range each {
		all += uint64(size)
	}
	return all
}

// compactLog takes a snapshot if the entries since the last one exceed Config.SnapshotBytes. Raft
// itself only counts entries. It also drops what was retained for a replica that no longer needs it.
func (g *group) compactLog() {
	g.snaps.mu.Lock()
	covered := g.snaps.meta.Index
	if g.retained.isActive() && !g.h.s.stall.stalled() {
		_ = g.truncateLog(covered) // an error has broken the store
	}
	g.snaps.mu.Unlock()
	if g.logs.bytesAfter(covered) <= g.h.cfg.SnapshotBytes || g.fsm.position().index <= covered || g.h.s.stall.stalled() {
		return
	}
	g.instance().Snapshot() // after a failure the log is still too large, so the next call retries
}

// bytesAfter returns the size of the entries after an index.
func (l *logStore) bytesAfter(index uint64) uint64 {
	l.mu.RLock()
	defer l.mu.RUnlock()
	switch {
	case index >= l.last:
		return 0
	case l.first == 0 || index < l.first:
		return l.sizes.total
	}
	n := int(index + 1 - l.first)
	if n < len(l.sizes.each)/2 {
		return l.sizes.total - sum(l.sizes.each[:n])
	}
	return sum(l.sizes.each[n:])
}

// trailingStart returns the index of the first entry that the log keeps in any case: those after the
// snapshot at covered, and the newest ones up to a number and a size.
func (l *logStore) trailingStart(covered, entries, bytes uint64) uint64 {
	l.mu.RLock()
	defer l.mu.RUnlock()
	start, size := l.last+1, uint64(0)
	for _, next := range slices.Backward(l.sizes.each) {
		if size += uint64(next); size > bytes || l.last+1-start >= entries {
			break
		}
		start--
	}
	return min(start, covered+1)
}

// dropBefore removes the entries before an index.
func (l *logStore) dropBefore(index uint64) error {
	if first, _ := l.FirstIndex(); first != 0 && first < index {
		return l.DeleteRange(first, index-1)
	}
	return nil
}

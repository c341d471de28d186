package consensus

import (
	"slices"

	"github.com/cockroachdb/pebble/v2"
	"github.com/hashicorp/raft"
)

// A leader replicates commands while its own disk syncs them (Ongaro's thesis, section 10.2.1).
// hashicorp/raft counts the leader toward the quorum as soon as StoreLogs returns, so its commit
// index can be too high until the sync ends. That index has two effects, and both wait: the fsm
// applies no unsynced entry, and the transport announces none as committed.

// unsynced is a leader's write whose sync may not have ended. A log has at most one.
type unsynced struct {
	first uint64 // its first entry
	done  chan struct{}
}

// mayOverlap reports whether Raft may replicate entries before they are synced. Raft acts on other
// entries than commands by itself. The first entry of a term is one of those, so whatever
// precedes an unsynced write is of the same term, and can be committed without it.
func (l *logStore) mayOverlap(entries []*raft.Log) bool {
	return l.s.watermarks != nil && l.leading != nil && l.leading() &&
		!slices.ContainsFunc(entries, func(e *raft.Log) bool { return e.Type != raft.LogCommand })
}

// appendUnsynced is append, but returns once the batch has its place in the write-ahead log. Every
// later synced write, such as a vote, therefore makes it durable too.
func (l *logStore) appendUnsynced(b *pebble.Batch, entries []*raft.Log) error {
	s, last := l.s, entries[len(entries)-1]
	w, queued := &unsynced{entries[0].Index, make(chan struct{})}, make(chan struct{})
	l.unsynced.Store(w)
	end := s.stall.begin()
	s.writing.Go(func() {
		err := s.failOnError(func() error {
			return s.writeSynced(b, l.group, func(at *watermark) { at.entry = logID{last.Term, last.Index} }, func() { close(queued) })
		})
		end()
		if err == nil {
			l.unsynced.Store(nil)
			close(w.done)
		}
	})
	select {
	case <-queued:
		s.failpoints.reach(afterQueue)
		l.added(entries)
	case <-s.failed:
	}
	return s.err()
}

// isSynced reports whether the log's entries up to index are on this node's disk.
func (l *logStore) isSynced(index uint64) bool {
	w := l.unsynced.Load()
	return w == nil || index < w.first
}

// awaitSync returns when the entries up to index are on this node's disk.
func (l *logStore) awaitSync(index uint64) error {
	if w := l.unsynced.Load(); w != nil && index >= w.first {
		select {
		case <-w.done:
		case <-l.s.failed:
		}
	}
	return l.s.err()
}

// limitCommit lowers a request's commit index to the synced entries. It must not copy the request:
// Raft reads from its own request which entries were sent.
func (l *logStore) limitCommit(r *raft.AppendEntriesRequest) {
	if w := l.unsynced.Load(); w != nil && r.LeaderCommitIndex >= w.first {
		r.LeaderCommitIndex = w.first - 1
	}
}

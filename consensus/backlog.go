package consensus

import (
	"time"

	"github.com/hashicorp/raft"
)

// Raft sends at most maxAppendEntries per request, and a replica that is far behind gets one request per
// round trip. Over a long link it would never catch up with small entries, and over a slow one a request
// of large entries would always time out. So the transport sizes such requests by bytes.

const (
	minBacklogBytes, maxBacklogBytes = 8 << 10, 1 << 20
	// meteredBacklogBytes is the least size of a pipelined request over a metered link: one second at 256
	// kbit/s. Commits do not wait for such a link, so a burst outruns it.
	meteredBacklogBytes = 32 << 10
	// backlogDelay is how much longer than a round trip a request may take. All groups share its stream.
	backlogDelay = 200 * time.Millisecond
)

// fitBacklog extends a full request with further committed entries, or shortens one of large committed
// entries. Raft reads from r which were sent. The result must be called with the outcome: the size doubles
// after a quick success, halves after a slow one, and starts over after a failure.
func (t *transport) fitBacklog(node string, r *raft.AppendEntriesRequest, pipelined bool) (adapt func(succeeded bool)) {
	n := len(r.Entries)
	// After a short pipelined request, an idle Raft would wait before the next.
	mayShorten := n > 1 && !pipelined && r.Entries[n-1].Index <= r.LeaderCommitIndex && !t.h.metered(node)
	if n < maxAppendEntries && !mayShorten {
		return func(bool) {}
	}
	size, term, sent := t.progress.get(node, r.Term).backlog, r.Term, time.Now()
	if mayShorten {
		shorten(r, max(size, minBacklogBytes))
	}
	if pipelined && t.h.metered(node) {
		t.logs.addCommitted(r, max(size, meteredBacklogBytes))
	} else if len(r.Entries) >= maxAppendEntries {
		t.logs.addCommitted(r, size)
	}
	return func(succeeded bool) {
		limit := backlogDelay
		if t.h.cfg.RTT != nil {
			limit += t.h.cfg.RTT(node)
		}
		switch {
		case !succeeded:
			size = 0
		case time.Since(sent) > limit:
			size /= 2
		default:
			size = min(max(2*size, minBacklogBytes), maxBacklogBytes)
		}
		t.progress.update(node, term, func(n *replicaProgress) { n.backlog = size })
	}
}

// shorten drops the entries of r beyond a total size, which only the first may exceed.
func shorten(r *raft.AppendEntriesRequest, maxBytes int) {
	size := 0
	for i, e := range r.Entries {
		if size += logSize(e); size > maxBytes && i > 0 {
			r.Entries = r.Entries[:i]
			return
		}
	}
}

// addCommitted extends r with committed entries up to a total size, which only a first entry may exceed.
func (l *logStore) addCommitted(r *raft.AppendEntriesRequest, maxBytes int) {
	size := 0
	for _, e := range r.Entries {
		size += logSize(e)
	}
	for index := r.PrevLogEntry + uint64(len(r.Entries)) + 1; index <= r.LeaderCommitIndex && size < maxBytes; index++ {
		e := new(raft.Log)
		if l.GetLog(index, e) != nil || size > 0 && size+logSize(e) > maxBytes {
			return
		}
		r.Entries, size = append(r.Entries, e), size+logSize(e)
	}
}

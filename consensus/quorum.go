package consensus

import (
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// Among three voters, an entry that its leader has synced is committed as soon as one follower has synced
// it too. A distant leader marks such requests, so that the follower need not wait another round trip
// for the hint. docs/adr/0074-followers-complete-the-quorum.md has the safety argument.

// maxPairVoters is the largest number of voters of which two are a quorum.
const maxPairVoters = 3

// quorumMarks is a replica's state for requests that are marked with completes_quorum.
type quorumMarks struct {
	mu sync.Mutex
	// last is the newest entry that this node has marked as the leader. A follower may have applied it.
	last logID
	// doubted has, by node, the latest term in which it reported possible data loss.
	doubted map[string]uint64
}

// delayForMark waits for the leader's own sync, if r can be marked then. A disk that takes longer than one
// way would cost the ack more than the mark saves, so the request then leaves unmarked.
func (g *group) delayForMark(node string, r *raft.AppendEntriesRequest) {
	if !g.mayMark(node, r) {
		return
	}
	w := g.logs.unsynced.Load()
	if w == nil || r.Entries[len(r.Entries)-1].Index < w.first {
		return
	}
	limit := time.NewTimer(g.distantRTT() / 2)
	defer limit.Stop()
	select {
	case <-w.done:
	case <-limit.C:
	case <-g.ctx.Done():
	}
}

// mayMark reports whether the last entry of r is committed once this leader and node have synced it.
func (g *group) mayMark(node string, r *raft.AppendEntriesRequest) bool {
	if g == nil || len(r.Entries) == 0 || !g.isDistant() {
		return false
	}
	last := r.Entries[len(r.Entries)-1]
	isOwnCommand := last.Term == r.Term && last.Type == raft.LogCommand
	return isOwnCommand && g.lossState() == lossNone && g.formsQuorumWith(node, r.Term)
}

// markRequest reports whether node completes a quorum for the last entry of r by storing it. If so, later
// barriers wait for that entry.
func (g *group) markRequest(node string, r *raft.AppendEntriesRequest) bool {
	if !g.mayMark(node, r) {
		return false
	}
	last := r.Entries[len(r.Entries)-1]
	if !g.logs.isSynced(last.Index) {
		return false
	}
	m := &g.marks
	m.mu.Lock()
	defer m.mu.Unlock()
	if id := (logID{last.Term, last.Index}); m.last.less(id) {
		m.last = id
	}
	return true
}

// formsQuorumWith reports whether this leader and node are a quorum of a membership that is not
// changing. It does not ask Raft, which replicates a new membership before it reports it.
func (g *group) formsQuorumWith(node string, term uint64) bool {
	if g.fsm.position().term != term {
		return false // a change from an earlier term may be pending
	}
	conf := g.fsm.committedConfig()
	if newest := g.logs.newestConfig.Load(); newest != nil && newest.term == term && newest.index > conf.index {
		return false
	}
	voters := conf.voters()
	return len(voters) <= maxPairVoters && slices.Contains(voters, node) && slices.Contains(voters, g.h.cfg.Node)
}

// lastIn returns the index of the newest entry that was marked in term, or 0.
func (m *quorumMarks) lastIn(term uint64) uint64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.last.term != term {
		return 0
	}
	return m.last.index
}

// doubt records that node may have lost what it wrote up to term. It must precede the reading of the log
// position for that node, which may conclude from it that its last write reached nobody.
func (m *quorumMarks) doubt(node string, term uint64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.doubted == nil {
		m.doubted = map[string]uint64{}
	}
	m.doubted[node] = max(m.doubted[node], term)
}

func (m *quorumMarks) trusts(leader string, term uint64) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return term > m.doubted[leader]
}

// commitStored commits the entries of a marked request that Raft has accepted, with a hint to itself.
func (g *group) commitStored(leader string, r *raft.AppendEntriesRequest, ch chan raft.RPCResponse) error {
	if len(r.Entries) == 0 || g.lossState() != lossNone || !g.marks.trusts(leader, r.Term) {
		return nil
	}
	last := r.Entries[len(r.Entries)-1]
	hint := &raft.AppendEntriesRequest{
		RPCHeader: r.RPCHeader, Term: r.Term, PrevLogEntry: last.Index, PrevLogTerm: r.Term, LeaderCommitIndex: last.Index,
	}
	_, err := g.deliver(raft.RPC{Command: hint, RespChan: ch}, ch)
	return err
}

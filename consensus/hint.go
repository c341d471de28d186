package consensus

import (
	"sync"

	"github.com/hashicorp/raft"
)

// hints notifies followers of a commit immediately. Raft itself does so only with the next entry or
// after CommitTimeout.
//
// A hint is an AppendEntries without entries, which any leader may send. It is safe even from a
// deposed leader: the entry is committed, and a follower accepts the hint only if it has that exact
// entry, because the hint's previous index equals its commit index. The stream is ordered, so a
// hint only has to be sent after its entry. It is deferred until then.
type hints struct {
	t *transport

	mu   sync.Mutex
	term uint64
	sent map[string]uint64 // the last entry of term sent to each peer
	due  map[string]uint64 // committed, but not sent yet
}

// committed sends the followers a hint of an entry of term.
func (h *hints) committed(index, term uint64, followers []string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.enterTerm(term)
	if term < h.term {
		return
	}
	for _, node := range followers {
		if h.sent[node] >= index {
			h.send(node, index)
		} else {
			h.due[node] = index
		}
	}
}

// appended records that a request was sent to a peer, and sends a hint that was waiting for it.
func (h *hints) appended(node string, r *raft.AppendEntriesRequest) {
	if len(r.Entries) == 0 {
		return
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.enterTerm(r.Term)
	last := r.Entries[len(r.Entries)-1].Index
	if r.Term < h.term || last <= h.sent[node] {
		return
	}
	h.sent[node] = last
	if due := h.due[node]; due != 0 && due <= last {
		delete(h.due, node)
		if r.LeaderCommitIndex < due {
			h.send(node, due)
		}
	}
}

// enterTerm resets the state if term is new. The caller holds mu.
func (h *hints) enterTerm(term uint64) {
	if term > h.term {
		h.term, h.sent, h.due = term, map[string]uint64{}, map[string]uint64{}
	}
}

// send sends a hint. If the queue is full, later requests carry the commit index. The caller holds
// mu.
func (h *hints) send(node string, index uint64) {
	m := appendMessage(h.t.group, h.t.epoch, &raft.AppendEntriesRequest{Term: h.term, PrevLogEntry: index, PrevLogTerm: h.term, LeaderCommitIndex: index})
	_ = h.t.h.peer(node).send(m, false) // no ID, so no response
}

// hint notifies the followers that an entry of this leader is committed.
func (g *group) hint(index, term uint64) {
	r := g.instance()
	if r.State() != raft.Leader || r.CurrentTerm() != term {
		return
	}
	var followers []string
	for _, s := range r.GetConfiguration().Configuration().Servers {
		if s.Suffrage != raft.Voter && g.isLazy(g.h.cfg.Node, string(s.ID)) {
			g.lazy.notify()
		} else if string(s.ID) != g.h.cfg.Node {
			followers = append(followers, string(s.ID))
		}
	}
	g.trans.hints.committed(index, term, followers)
}

package consensus

import (
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

const (
	// promiseSlack covers the batching of a heartbeat and its reply, twice, and some jitter.
	promiseSlack = 100 * time.Millisecond
	// maxDriftPercent is how much faster than the leader's clock a voter's may run.
	maxDriftPercent = 2
	// maxPendingRTTs is the age, in round trips to the quorum, from which an entry counts as stuck.
	maxPendingRTTs = 2
)

// EarlyTerm reports whether this node may show a command to readers before it is committed, and in
// which term it leads the group. It never waits, and may be called from onSubmit of ProposeTold.
//
// If ok, no leader of a later term has been elected, because a quorum has promised not to vote. The
// node has applied all commands of earlier terms. The quorum is distant, no entry has waited for more
// than two round trips, and no transfer or membership change is in progress. The promises do not bind
// Recover, whose caller asserts that the other voters are gone.
func (h *Host) EarlyTerm(id uint32) (term uint64, ok bool) {
	g := h.group(id)
	if g == nil || !g.isDistant() {
		return 0, false
	}
	if g.changing.Load() || h.s.stall.stalled() {
		return 0, false
	}
	r := g.instance()
	term = r.CurrentTerm() // before the state, as in barrier
	if r.State() != raft.Leader || g.lossState() != lossNone || !g.commitsPromptly(term) {
		return 0, false
	}
	hasLease := g.promises.cover(term, g.voters(), h.cfg.Node) && g.promise.released() < term
	if !hasLease || r.State() != raft.Leader {
		return 0, false
	}
	return term, true
}

// commitsPromptly reports whether the first entry that is not applied yet, if any, is a recent
// command of term.
func (g *group) commitsPromptly(term uint64) bool {
	last := g.instance().LastIndex()
	for index := g.fsm.position().index + 1; index <= last; index++ {
		var e raft.Log
		switch {
		case g.logs.covered(index):
		case g.logs.GetLog(index, &e) != nil || e.Type == raft.LogConfiguration:
			return false
		case e.Type == raft.LogCommand:
			return e.Term == term && time.Since(e.AppendedAt) <= maxPendingRTTs*g.distantRTT()
		}
	}
	return true
}

// promiseFor returns the promise to ask of a node, or 0. It lasts from the sending of one heartbeat
// until the answer to the next, which Raft sends up to two fifths of Group.Heartbeat after an answer.
func (g *group) promiseFor(node string) time.Duration {
	if g == nil || !g.isDistant() || !slices.Contains(g.voters(), node) {
		return 0
	}
	return min(2*g.h.rtt(node)+g.longestPause()+promiseSlack, maxPromise).Truncate(time.Millisecond)
}

// releaseLease gives up the lease for the rest of the term that this node leads, and returns that term
// or 0. Even if a transfer fails, its request may still arrive at any time.
func (g *group) releaseLease() (term uint64) {
	if g == nil {
		return 0
	}
	r := g.instance()
	term = r.CurrentTerm() // before the state, as in barrier
	if r.State() != raft.Leader {
		return 0
	}
	g.promise.release(term)
	return term
}

// promises is a leader's record of its voters' promises. Together they are its lease.
type promises struct {
	mu    sync.Mutex
	term  uint64
	until map[string]time.Time
}

// add records the promise of a node that has accepted a request. It counts from the sending, because
// the answer may have waited for any time.
func (p *promises) add(node string, term uint64, sentAt time.Time, length time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if term > p.term {
		p.term, p.until = term, map[string]time.Time{}
	}
	until := sentAt.Add(length * (100 - maxDriftPercent) / 100)
	if term == p.term && until.After(p.until[node]) {
		p.until[node] = until
	}
}

// cover reports whether self and the voters that are still bound form a quorum.
func (p *promises) cover(term uint64, voters []string, self string) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if term != p.term {
		return false
	}
	now, bound := time.Now(), 0
	for _, node := range voters {
		// The monotonic clock may stand still while the machine is suspended, so the wall clock must agree.
		until := p.until[node]
		if node == self || now.Before(until) && now.Round(0).Before(until) {
			bound++
		}
	}
	return bound > len(voters)/2
}

package consensus

import (
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/starling-im/starling/wire"
)

const (
	// maxConcurrentQueries bounds the FindTip and FindPlace requests that a group handles at once.
	maxConcurrentQueries = 16
	// initialQueryTimeout is how long the first queryPositions waits for responses. It doubles up
	// to requestTimeout. It starts short because a response may be lost while a retry would
	// succeed.
	initialQueryTimeout = 250 * time.Millisecond
)

// catchUp runs until the replica is in lossNone or stops. Only one call is active at a time.
func (g *group) catchUp() {
	for g.lossState() != lossNone && g.h.down() == nil && g.ctx.Err() == nil && g.catchUpMu.TryLock() {
		g.catchUpLocked()
		g.catchUpMu.Unlock() // the loop condition catches a loss that was detected meanwhile
	}
}

func (g *group) catchUpLocked() {
	tick := time.NewTicker(catchUpInterval)
	defer tick.Stop()
	timeout := initialQueryTimeout
	for {
		d := g.lossState()
		switch {
		case d == lossNone:
			return
		case d == lossCertain || d == lossUncertain:
			if g.caughtUp() {
				g.clearLoss(d, "its log has reached the durable write watermark")
			} else if d == lossUncertain {
				timeout = g.queryPositions(d, timeout)
			}
		case d == lossEmpty || g.lossDuration() >= 2*g.electionTimeout()+g.quorumTimeout(requestTimeout):
			// A replica that has run before waits first, so that any election it voted in has
			// ended.
			timeout = g.queryPositions(d, timeout)
		}
		select {
		case <-tick.C:
		case <-g.ctx.Done():
			return
		}
	}
}

func (g *group) caughtUp() bool {
	id, err := g.lastID(g.instance().LastIndex())
	return err == nil && !id.less(g.catchUpTarget())
}

// positionReply is one replica's response to FindTip.
type positionReply struct {
	node string
	*wire.FindTipReply
}

// queryPositions asks the other voters and the leader for their log positions, and updates the loss
// state from the responses. It returns the timeout for the next attempt.
func (g *group) queryPositions(d lossState, timeout time.Duration) (next time.Duration) {
	voters := g.voters()
	ask := slices.DeleteFunc(slices.Clone(voters), func(node string) bool { return node == g.h.cfg.Node })
	if l := g.leader(); l != "" && l != g.h.cfg.Node && !slices.Contains(ask, l) {
		ask = append(ask, l)
	}
	answers := make(chan positionReply, len(ask))
	r := g.instance()
	for _, node := range ask {
		m := &wire.RaftMessage{Group: g.cfg.ID, Epoch: g.epoch, Body: &wire.RaftMessage_FindTip{FindTip: &wire.FindTip{Term: r.CurrentTerm(), Index: r.LastIndex()}}}
		g.h.peer(node).call(m, false, func(m *wire.RaftMessage, err error) {
			answers <- positionReply{node, m.GetFindTipReply()}
		})
	}
	late := time.NewTimer(timeout)
	defer late.Stop()
	var all []positionReply
	for missing := len(ask); missing > 0; missing-- {
		var a positionReply
		select {
		case a = <-answers:
		case <-late.C:
			timeout, missing = min(2*timeout, g.quorumTimeout(requestTimeout)), 0
		case <-g.ctx.Done():
			return timeout
		}
		switch {
		case a.FindTipReply == nil:
		case a.Confirmed && d != lossUncertain:
			g.setTargetFromLeader(d, a)
			return timeout
		case slices.Contains(voters, a.node):
			all = append(all, a)
		}
	}
	if d == lossUncertain {
		g.resolveUncertain(all, len(voters))
		return timeout
	}
	for _, a := range all {
		g.empty.observe(a.node, a.Term, a.Index)
	}
	g.resolveEmpty()
	return timeout
}

// emptyReplicas records the peers seen without state since this replica started, and their terms.
type emptyReplicas struct {
	mu    sync.Mutex
	terms map[string]uint64
}

func (b *emptyReplicas) observe(node string, term, index uint64) {
	if index > 1 { // entry 1 is the initial configuration, which every voter writes itself
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.terms == nil {
		b.terms = map[string]uint64{}
	}
	b.terms[node] = max(b.terms[node], term)
}

// count returns how many of nodes were seen empty, and their highest term.
func (b *emptyReplicas) count(nodes []string) (n int, term uint64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, node := range nodes {
		if t, ok := b.terms[node]; ok {
			n, term = n+1, max(term, t)
		}
	}
	return n, term
}

// resolveUncertain clears lossUncertain if no other voter has the interrupted write, which then was
// never acknowledged. Without a leader, it waits up to uncertainTimeout for unresponsive voters.
func (g *group) resolveUncertain(answers []positionReply, voters int) {
	target := g.catchUpTarget()
	for _, a := range answers {
		if !(logID{a.IndexTerm, a.Index}).less(target) {
			return // that voter can be elected with this replica's vote
		}
	}
	if len(answers) >= voters-1 {
		g.clearLoss(lossUncertain, "no voter has the interrupted write")
	} else if g.lossDuration() > uncertainTimeout && g.leader() == "" {
		g.clearLoss(lossUncertain, "no reachable voter has the interrupted write")
	}
}

// resolveEmpty clears lossEmpty once so many other voters are empty that the group must be new: any
// earlier quorum with this node would have included one of them.
func (g *group) resolveEmpty() {
	if g.lossState() != lossEmpty || g.instance().LastIndex() > 1 {
		return
	}
	voters := g.voters()
	if !slices.Contains(voters, g.h.cfg.Node) {
		return
	}
	quorum := len(voters)/2 + 1
	n, term := g.empty.count(voters)
	if n < min(len(voters)-quorum+1, len(voters)-1) {
		return
	}
	if term > 1 && !g.restartForfeitingVotes(term) {
		return
	}
	g.clearLoss(lossEmpty, "")
}

// setTargetFromLeader makes a confirmed leader's commit index the catch-up target. A quorum has
// reached that leader's term, so lost votes of earlier terms no longer matter.
func (g *group) setTargetFromLeader(d lossState, a positionReply) {
	if !g.restartForfeitingVotes(a.Term) {
		return
	}
	if g.setLossState(d, lossCertain, logID{a.IndexTerm, a.Index}) && d == lossStaleDisk {
		g.h.cfg.Log.Info("the replica learned which entry it must catch up to", "group", g.cfg.ID, "catch_up_to", a.Index, "leader", a.node)
	}
}

// restartForfeitingVotes ensures that Raft grants no vote up to term, restarting it if necessary.
func (g *group) restartForfeitingVotes(term uint64) bool {
	if g.instance().CurrentTerm() > term {
		return true
	}
	return g.restartWith("skipping terms in which the replica may have voted before it lost data; no action is needed", func() error { return g.stable.forfeitVotes(term) })
}

// handleFindTip responds to queryPositions.
func (g *group) handleFindTip(p *peer, m *wire.RaftMessage) {
	g.marks.doubt(p.node, m.GetFindTip().Term)
	g.respondAsync(p, m, func() (*wire.RaftMessage, error) {
		reply, err := g.logPosition()
		// The request carries the sender's position, so one exchange informs both sides.
		g.empty.observe(p.node, m.GetFindTip().Term, m.GetFindTip().Index)
		g.resolveEmpty()
		return &wire.RaftMessage{Body: &wire.RaftMessage_FindTipReply{FindTipReply: reply}}, err
	})
}

// respondAsync runs fn in the background, because it may contact other nodes, and sends its result
// as the response to m.
func (g *group) respondAsync(p *peer, m *wire.RaftMessage, fn func() (*wire.RaftMessage, error)) {
	if g.activeQueries.Add(1) > maxConcurrentQueries {
		g.activeQueries.Add(-1)
		g.h.refuse(p, m, reasonQueueFull)
		return
	}
	g.start(func() {
		defer g.activeQueries.Add(-1)
		a, err := fn()
		if err != nil {
			a = responseMessage(m.Group, m.Id, nil, err)
		}
		a.Group, a.Id, a.Epoch = m.Group, m.Id, g.epoch
		_ = p.send(a, false)
	})
}

func (g *group) logPosition() (*wire.FindTipReply, error) {
	r := g.instance()
	index, confirmed := r.LastIndex(), false
	term := r.CurrentTerm()
	if r.State() == raft.Leader {
		if err := g.barrier(); err != nil {
			return nil, err
		}
		index, confirmed = r.CommitIndex(), true
	}
	id := logID{index: index}
	if index > 0 {
		var ok bool
		if id.term, ok = g.termOf(index); !ok {
			return nil, errors.New("the log was truncated concurrently")
		}
	}
	if r.CurrentTerm() != term {
		return nil, errors.New("the term changed concurrently")
	}
	return &wire.FindTipReply{Term: term, Index: id.index, IndexTerm: id.term, Confirmed: confirmed}, nil
}

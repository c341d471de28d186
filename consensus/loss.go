package consensus

import (
	"errors"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/starling-im/starling/wire"
)

// lossState records whether a replica may have lost acknowledged writes. A replica campaigns only
// in state lossNone.
type lossState byte

// The values are stored on disk.
const (
	// lossNone: there is no sign of data loss.
	lossNone lossState = iota
	// lossUncertain: the last write was in progress when the node stopped, so it was probably never
	// acknowledged. The replica votes as if its log contained that write.
	lossUncertain
	// lossCertain: the store has lost durable writes. The replica does not vote and accepts only
	// committed entries until its log reaches the watermark again.
	lossCertain
	// lossEmpty: the replica has no state, because it is new or its disk was lost. It behaves as in
	// lossCertain until enough other voters prove empty too, or a leader supplies a catch-up
	// target.
	lossEmpty
	// lossStaleDisk: the disk is an old copy, or the watermarks were lost. The replica behaves as
	// in lossCertain, and waits for a leader to supply a catch-up target.
	lossStaleDisk
)

func (d lossState) String() string {
	return [...]string{"", "last write uncertain", "lost its newest records", "begins without state", "disk is old or was empty"}[d]
}

// mustCatchUp reports whether the replica must not vote or accept uncommitted entries.
func (d lossState) mustCatchUp() bool { return d >= lossCertain }

const (
	// electionsDisabled is the election timeout of a replica that must not campaign.
	electionsDisabled = 10_000 * time.Hour
	// catchUpInterval is how often a replica with possible data loss checks its progress.
	catchUpInterval = 100 * time.Millisecond
	// uncertainTimeout is how long a replica in lossUncertain waits for unresponsive voters. It
	// matters if a quorum lost power during a write and one of its nodes did not return.
	uncertainTimeout = 10 * time.Second
	// withheldRetryDelay is how long a leader pauses after it withheld all entries of a request.
	withheldRetryDelay = 50 * time.Millisecond
)

var (
	errCatchingUp     = errors.New("consensus: the replica is catching up and accepts only committed entries")
	errCannotCampaign = errors.New("consensus: the replica cannot be a candidate until it has caught up")
)

// detectLoss checks at startup whether the store holds all durable writes of the group.
func (g *group) detectLoss() error {
	last, err := g.logs.LastIndex()
	if err != nil {
		return err
	}
	id, err := g.lastID(last)
	if err != nil {
		return err
	}
	d, err := g.h.s.detectLoss(g.cfg.ID, last == 0 && g.snaps.meta.ID == "", id)
	if err != nil || d == lossNone {
		return err
	}
	if d.mustCatchUp() && d != lossEmpty {
		g.h.cfg.Log.Error("the replica may have lost data and will not vote until it has caught up; keep the other replicas running", "group", g.cfg.ID, "reason", d.String(), "last", id.index, "catch_up_to", g.catchUpTarget().index)
	}
	g.setLossStart(time.Now())
	return nil
}

// setLossStart records when the loss was detected. It uses the monotonic clock: a jump forward
// could let the replica vote twice in a term, and a jump back could keep it from voting.
func (g *group) setLossStart(t time.Time) { g.lossStart.Store(int64(t.Sub(g.openedAt))) }

func (g *group) lossDuration() time.Duration {
	return time.Since(g.openedAt) - time.Duration(g.lossStart.Load())
}

// lastID returns the ID of the newest entry in the log or the snapshot, given the log's last index.
func (g *group) lastID(last uint64) (logID, error) {
	g.snaps.mu.Lock()
	id := logID{g.snaps.meta.Term, g.snaps.meta.Index}
	g.snaps.mu.Unlock()
	if last <= id.index {
		return id, nil
	}
	var e raft.Log
	err := g.logs.GetLog(last, &e)
	return logID{e.Term, last}, err
}

// forfeitVotes keeps a replica that may have lost a vote record from voting again in that term.
func (g *group) forfeitVotes() error {
	if d := g.lossState(); d != lossUncertain && d != lossCertain {
		return nil
	}
	marks := g.h.s.watermarks
	t := marks.get(g.cfg.ID)
	marks.mu.Lock()
	term := t.term
	marks.mu.Unlock()
	return g.stable.forfeitVotes(term)
}

// lossState returns the replica's current loss state.
func (g *group) lossState() lossState {
	marks := g.h.s.watermarks
	if marks == nil {
		return lossNone
	}
	t := marks.get(g.cfg.ID)
	marks.mu.Lock()
	defer marks.mu.Unlock()
	return t.loss
}

// catchUpTarget returns the entry that the log must reach after a loss, as far as it is known.
func (g *group) catchUpTarget() logID {
	marks := g.h.s.watermarks
	if marks == nil {
		return logID{}
	}
	t := marks.get(g.cfg.ID)
	marks.mu.Lock()
	defer marks.mu.Unlock()
	return t.entry
}

// lossStatus returns the values of Status.Doubt and Status.Tip.
func (g *group) lossStatus() (d lossState, target uint64) {
	if d = g.lossState(); d == lossCertain || d == lossUncertain {
		target = g.catchUpTarget().index
	}
	return d, target
}

// setLossState is a durable compare-and-swap of the loss state. It reports whether it succeeded.
func (g *group) setLossState(from, to lossState, target logID) bool {
	marks := g.h.s.watermarks
	t := marks.get(g.cfg.ID)
	done := false
	marks.update(func() {
		if t.loss != from {
			return
		}
		done = true
		t.loss, t.entry = to, target
	})
	return done && g.h.s.err() == nil
}

// clearLoss returns the replica to lossNone, so that it votes and campaigns again.
func (g *group) clearLoss(was lossState, why string) bool {
	id, err := g.lastID(g.instance().LastIndex())
	if err != nil || !g.setLossState(was, lossNone, id) {
		return false
	}
	if was != lossEmpty {
		g.h.cfg.Log.Info("the replica has caught up and votes again", "group", g.cfg.ID, "reason", why, "last", id.index)
	}
	if was != lossCertain {
		// Shortening the timeout of a running Raft makes it campaign at once. A restarted Raft
		// waits for a full timeout, like the other replicas.
		return g.restartWith("", func() error { return nil })
	}
	g.allowElections(true)
	return true
}

// filterRequest inspects a request before Raft does. It returns a response or an error if Raft must
// not handle the request, such as a vote after data loss. It strips uncommitted entries if the
// replica is catching up; cut reports whether it did.
func (g *group) filterRequest(d lossState, c any) (response any, cut bool, err error) {
	if g.superseded() {
		return nil, false, errStaleEpoch
	}
	if d == lossNone && !g.removed() && g.epochProbed.Load() {
		return g.grantEarlyPreVote(c), false, nil
	}
	switch r := c.(type) {
	case *raft.RequestVoteRequest:
		if !g.mayVote(d, logID{r.LastLogTerm, r.LastLogIndex}) {
			return &raft.RequestVoteResponse{RPCHeader: header(g.h.cfg.Node), Term: g.instance().CurrentTerm()}, false, nil
		}
	case *raft.RequestPreVoteRequest:
		if !g.mayVote(d, logID{r.LastLogTerm, r.LastLogIndex}) {
			return &raft.RequestPreVoteResponse{RPCHeader: header(g.h.cfg.Node), Term: g.instance().CurrentTerm()}, false, nil
		}
	case *raft.TimeoutNowRequest:
		return nil, false, errCannotCampaign
	case *raft.AppendEntriesRequest:
		return nil, d.mustCatchUp() && committedOnly(r), nil
	}
	return nil, false, nil
}

func (g *group) mayVote(d lossState, candidate logID) bool {
	return !g.removed() && g.epochProbed.Load() && (d == lossNone || d == lossUncertain && !candidate.less(g.catchUpTarget()))
}

// committedOnly drops the entries of a request that are not known to be
// committed, and reports whether there were any.
func committedOnly(r *raft.AppendEntriesRequest) bool {
	n := len(r.Entries)
	for n > 0 && r.Entries[n-1].Index > r.LeaderCommitIndex {
		n--
	}
	cut := n < len(r.Entries)
	r.Entries = r.Entries[:n]
	return cut
}

func uncommitted(r *raft.AppendEntriesRequest) bool {
	n := len(r.Entries)
	return n > 0 && r.Entries[n-1].Index > r.LeaderCommitIndex
}

// withholdEntries strips the entries that node must not receive yet, and reports whether that
// emptied the request.
func (t *transport) withholdEntries(node string, r *raft.AppendEntriesRequest) bool {
	cut := t.catchingUp.has(node) && committedOnly(r)
	cut = withholdDemotion(node, r) || cut
	return cut && len(r.Entries) == 0
}

// backOff pauses after sending a request whose entries were all withheld, because Raft would retry
// at once. Pausing before the send would deliver an old commit index, which the receiver would
// treat as current.
func (t *transport) backOff() {
	pause := time.NewTimer(withheldRetryDelay)
	defer pause.Stop()
	select {
	case <-pause.C:
	case <-t.h.ctx.Done():
	}
}

// catchUpPeers is the set of peers that report possible data loss.
type catchUpPeers struct {
	mu    sync.Mutex
	nodes map[string]bool
}

func (p *catchUpPeers) has(node string) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.nodes[node]
}

// observe updates the set from a reply to AppendEntries.
func (p *catchUpPeers) observe(node string, r *wire.AppendEntriesReply) {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch {
	case r.GetDoubtful() && p.nodes == nil:
		p.nodes = map[string]bool{node: true}
	case r.GetDoubtful():
		p.nodes[node] = true
	case r != nil:
		delete(p.nodes, node)
	}
}

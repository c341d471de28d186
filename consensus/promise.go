package consensus

import (
	"errors"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// Raft's own refusal to vote while it knows a leader is no basis for a lease: the Host's campaigns
// pass for leadership transfers, which override it, and a restart forgets it. So a leader with a distant
// quorum asks for a promise in each request. A voter that accepts the request neither votes nor
// campaigns for that long. See Host.EarlyTerm for the leader's side.

const (
	// maxPromise bounds a promise, and so the delay that it can add to an election.
	maxPromise = 2 * time.Second
	// promiseKey stores an upper bound of the promises that a replica has made, in steps of promiseStep.
	// After a restart, the replica waits that long. Older releases ignore the key.
	promiseKey  = "LongestPromise"
	promiseStep = 250 * time.Millisecond
)

var errPromised = errors.New("consensus: the replica has promised its leader not to campaign yet")

// promise is a voter's pledge to the leader of a term.
type promise struct {
	mu     sync.Mutex
	leader string // "" after a restart
	term   uint64
	until  time.Time
	// releasedTerm is the latest term whose leader has given up its lease. All promises up to it are void.
	releasedTerm uint64

	stored time.Duration // the value of promiseKey; only for the goroutine of requestQueue
}

// resumePromise renews the promise that the replica may have made just before it stopped.
func (g *group) resumePromise() error {
	longest, err := g.stable.GetUint64([]byte(promiseKey))
	if err != nil || longest == 0 {
		return err
	}
	p := &g.promise
	p.stored = time.Duration(longest)
	p.until = time.Now().Add(p.stored)
	p.term, err = g.stable.GetUint64([]byte(currentTermKey))
	return err
}

// makePromise must precede Raft's handling of the request, so that no campaign can begin in between.
func (g *group) makePromise(leader string, term uint64, length time.Duration) error {
	if length == 0 || term < g.instance().CurrentTerm() {
		return nil
	}
	p := &g.promise
	length = min(length, maxPromise)
	if length > p.stored {
		longest := (length + promiseStep - 1).Truncate(promiseStep)
		b := g.h.s.db.NewBatch()
		_ = b.Set(key(tableStable, g.cfg.ID, promiseKey), stableUint64(uint64(longest)), nil)
		if err := g.h.s.sync(b, g.cfg.ID, func(*watermark) {}); err != nil {
			return err
		}
		p.stored = longest
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.leader, p.term = leader, term
	if until := time.Now().Add(length); until.After(p.until) {
		p.until = until
	}
	return nil
}

// left returns how much longer the promise binds this replica.
func (p *promise) left() time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.term <= p.releasedTerm {
		return 0
	}
	return max(0, time.Until(p.until))
}

// release records that the leader of term has given up its lease.
func (p *promise) release(term uint64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.releasedTerm = max(p.releasedTerm, term)
}

func (p *promise) released() uint64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.releasedTerm
}

// forbidsVote reports whether the promise rules out a vote for a candidate. A leader that campaigns
// has left the term of its lease.
func (p *promise) forbidsVote(candidate string) bool {
	p.mu.Lock()
	isLeader := candidate == p.leader
	p.mu.Unlock()
	return !isLeader && p.left() > 0
}

// keepPromise returns a refusal if request asks for a vote that the promise rules out, or else nil.
func (g *group) keepPromise(it queuedRequest, request any) (refusal any) {
	g.promise.release(max(it.m.GetTimeoutNow().GetReleasedTerm(), it.m.GetVote().GetReleasedTerm()))
	switch request.(type) {
	case *raft.RequestVoteRequest:
		if g.promise.forbidsVote(it.from.node) {
			return &raft.RequestVoteResponse{RPCHeader: header(g.h.cfg.Node), Term: g.instance().CurrentTerm()}
		}
	case *raft.RequestPreVoteRequest:
		if g.promise.forbidsVote(it.from.node) {
			return &raft.RequestPreVoteResponse{RPCHeader: header(g.h.cfg.Node), Term: g.instance().CurrentTerm()}
		}
	}
	return nil
}

// askedPromise returns the length of the promise that a request asks for.
func (it queuedRequest) askedPromise() time.Duration {
	return time.Duration(max(it.beat.GetPromiseMs(), it.m.GetAppend().GetPromiseMs())) * time.Millisecond
}

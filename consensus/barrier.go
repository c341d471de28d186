package consensus

import (
	"context"
	"errors"
	"sync"

	"github.com/hashicorp/raft"

	"github.com/starling-im/starling/wire"
)

// barrierQueue batches calls of Barrier. One round of requests to the voters serves all callers
// that arrived before the round began.
type barrierQueue struct {
	g *group

	mu      sync.Mutex
	next    *barrierRound
	running bool
}

type barrierRound struct {
	done chan struct{}
	err  error
}

// Barrier waits until a Read on this node will see every command of the group that was acknowledged,
// or applied by any replica, before the call. That makes the Read linearizable. It works only on the
// leader. The error is a *wire.Error: not_leader (naming the leader, if known), shutting_down, or
// unavailable if no quorum responds in time.
func (h *Host) Barrier(ctx context.Context, id uint32) error {
	g := h.group(id)
	if g == nil {
		return noGroup(id)
	}
	r := g.reads.join()
	if r == nil {
		return shuttingDown()
	}
	select {
	case <-r.done:
		return r.err
	case <-ctx.Done():
		return wire.Errorf(wire.CodeUnavailable, "barrier: %v", ctx.Err())
	}
}

// join returns the next round, or nil if the Host is closed. A goroutine runs only while there are
// rounds.
func (r *barrierQueue) join() *barrierRound {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.running {
		r.running = r.g.h.start(r.run)
		if !r.running {
			return nil
		}
	}
	if r.next == nil {
		r.next = &barrierRound{done: make(chan struct{})}
	}
	return r.next
}

func (r *barrierQueue) run() {
	for {
		r.mu.Lock()
		now := r.next
		r.next = nil
		if now == nil {
			r.running = false
			r.mu.Unlock()
			return
		}
		r.mu.Unlock()
		now.err = r.g.barrier()
		close(now.done)
	}
}

// barrier implements the read-index protocol. Raft's VerifyLeader is not used: it also counts
// responses to requests sent before the call, so a leader that was paused could serve stale reads.
func (g *group) barrier() error {
	ctx, cancel := context.WithTimeout(g.h.ctx, g.quorumTimeout(requestTimeout))
	defer cancel()
	r := g.instance()
	// Read the term before the state. Raft steps down before it adopts a newer term, so this node
	// never mistakes a successor's term, which the voters would confirm, for its own.
	term := r.CurrentTerm()
	if r.State() != raft.Leader {
		return g.notLeader()
	}
	commit := r.CommitIndex()
	var e raft.Log
	if err := g.logs.GetLog(commit, &e); err != nil || e.Term != term {
		// A new leader knows the commit index only after it commits an entry of its own term.
		return g.barrierEntry(ctx, r)
	}
	marked := g.marks.lastIn(term) // a follower may have applied it already
	if err := g.confirmLeadership(ctx, term); err != nil {
		return err
	}
	if err := g.fsm.wait(ctx, marked); err != nil {
		return wire.Errorf(wire.CodeUnavailable, "barrier: timed out waiting for entry %d to be committed", marked)
	}
	// Raft's internal entries never reach the fsm, so wait for the last entry that does.
	for e.Type != raft.LogCommand && e.Type != raft.LogConfiguration {
		if err := g.logs.GetLog(e.Index-1, &e); err != nil {
			return nil // truncated, so it was applied
		}
	}
	if err := g.fsm.wait(ctx, e.Index); err != nil {
		return wire.Errorf(wire.CodeUnavailable, "barrier: timed out waiting for entries to be applied")
	}
	return nil
}

// barrierEntry commits a barrier entry and waits until it is applied.
func (g *group) barrierEntry(ctx context.Context, r *instance) error {
	f := r.Barrier(requestTimeout)
	done := make(chan error, 1)
	go func() { done <- f.Error() }()
	select {
	case err := <-done:
		if errors.Is(err, raft.ErrNotLeader) || errors.Is(err, raft.ErrLeadershipTransferInProgress) {
			return g.notLeader()
		}
		if err != nil {
			return wire.Errorf(wire.CodeUnavailable, "barrier: %v", err)
		}
		return nil
	case <-ctx.Done():
		return wire.Errorf(wire.CodeUnavailable, "barrier: no quorum")
	}
}

// confirmLeadership sends the voters a new heartbeat, and waits until a quorum has accepted this
// node as the leader of term.
func (g *group) confirmLeadership(ctx context.Context, term uint64) error {
	voters := g.voters()
	need := len(voters)/2 + 1
	answers := make(chan bool, len(voters))
	for _, node := range voters {
		if node == g.h.cfg.Node {
			need--
			continue
		}
		g.h.peer(node).call(appendMessage(g.cfg.ID, g.epoch, &raft.AppendEntriesRequest{Term: term}), false, func(m *wire.RaftMessage, err error) {
			reply := m.GetAppendReply()
			answers <- err == nil && reply.GetSuccess() && reply.GetTerm() == term && !reply.GetDoubtful()
		})
	}
	for left := cap(answers); need > 0 && left > 0; left-- {
		select {
		case yes := <-answers:
			if yes {
				need--
			}
		case <-ctx.Done():
			left = 0
		}
	}
	if need > 0 {
		return wire.Errorf(wire.CodeUnavailable, "barrier: no quorum confirms the leader of group %d", g.cfg.ID)
	}
	return nil
}

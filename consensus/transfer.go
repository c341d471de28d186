package consensus

import (
	"context"
	"errors"
	"time"

	"github.com/hashicorp/raft"

	"github.com/starling-im/starling/wire"
)

const (
	// leaderPollInterval is how often a former leader checks for its successor.
	leaderPollInterval = 2 * time.Millisecond
	// transferStartTimeout is how long a shutdown waits for Raft to begin a requested transfer.
	// Raft never responds to a transfer that is requested just before it stops.
	transferStartTimeout = 100 * time.Millisecond
	// unblockMargin is how long Raft may refuse commands after a transfer that
	// failed, beyond the time that a request to another node can take.
	unblockMargin = time.Second
	// unblockInterval is how often unblock checks whether Raft accepts commands.
	unblockInterval = 20 * time.Millisecond
)

// Transfer moves the leadership of a group from this node to node, which must be a nearly caught-up
// voter. If node is "", it picks the most up-to-date voter. It returns the new leader, or "" if
// that is not known yet.
//
// Commands proposed during the transfer wait, and then fail with not_leader naming the new leader,
// so they are safe to retry. The error is a *wire.Error: not_leader; bad_request if node is not a
// voter; conflict if it cannot take over now or another change is in progress; or unavailable if
// the transfer failed or ctx ended first.
func (h *Host) Transfer(ctx context.Context, id uint32, node string) (leader string, err error) {
	g := h.group(id)
	if g == nil {
		return "", noGroup(id)
	}
	err = g.runExclusive(ctx, func() error {
		var err error
		leader, err = g.transferLeadership(node)
		return err
	})
	if err != nil {
		return "", err
	}
	return leader, nil
}

// transferLeadership implements Transfer. The caller holds changeMu.
func (g *group) transferLeadership(node string) (string, error) {
	r := g.instance()
	if r.State() != raft.Leader {
		return "", g.notLeader()
	}
	if node == g.h.cfg.Node {
		return node, nil
	}
	// Wait for in-flight commands, which would otherwise fail with an unknown outcome.
	if err := g.proposer.pause(g.ctx, g.timeoutFor(node)); err != nil {
		return "", wire.Errorf(wire.CodeUnavailable, "group %d: timed out waiting for commands in progress", g.cfg.ID)
	}
	defer g.proposer.resume()
	g.trans.transferring.Store(true)
	defer g.trans.transferring.Store(false)
	to, err := g.successor(r, node)
	if err != nil {
		return "", err
	}
	if err := g.awaitFuture(r.transferLeadership(to)); err != nil {
		r.failedTransfers[to] = r.LastIndex()
		g.unblock(r)
		return "", wire.Errorf(wire.CodeUnavailable, "cannot transfer the leadership of group %d to %s: %v", g.cfg.ID, to, err)
	}
	return g.awaitLeader(), nil
}

// transferLeadership asks Raft to transfer leadership to a voter.
func (i *instance) transferLeadership(to string) raft.Future {
	select {
	case i.transferSlot <- struct{}{}:
		return transferFuture{i.LeadershipTransferToServer(raft.ServerID(to), raft.ServerAddress(to)), i}
	case <-i.stopped:
		return refusedFuture{raft.ErrRaftShutdown}
	}
}

// transferFuture is a requested transfer. It frees transferSlot on completion.
type transferFuture struct {
	raft.Future
	owner *instance
}

func (h transferFuture) Error() error {
	defer func() { <-h.owner.transferSlot }()
	return h.Future.Error()
}

// successor validates node as the next leader, or picks one if node is "".
func (g *group) successor(r *instance, node string) (string, error) {
	all, last := g.replicas(r), r.LastIndex()
	if node != "" {
		n, ok := find(all, node)
		switch {
		case !ok || !n.Voter:
			return "", wire.Errorf(wire.CodeBadRequest, "%s is not a voter of group %d", node, g.cfg.ID)
		case !r.mayTransferTo(n, last):
			return "", retryLater("%v cannot lead group %d until it has caught up to entry %d", n, g.cfg.ID, last)
		}
		return node, nil
	}
	best := Replica{}
	for _, n := range all {
		isOtherVoter := n.Voter && n.Node != g.h.cfg.Node
		if isOtherVoter && r.mayTransferTo(n, last) && n.Match > best.Match {
			best = n
		}
	}
	if best.Node == "" {
		return "", retryLater("no voter of group %d can take over the leadership now", g.cfg.ID)
	}
	return best.Node, nil
}

// mayTransferTo reports whether a replica is nearly caught up, and has made progress since a transfer to
// it failed. Until then Raft may still hold the first transfer's request to replicate, and a second one
// can block forever.
func (i *instance) mayTransferTo(n Replica, last uint64) bool {
	return n.caughtUp(last, maxTransferLag) && n.Match > i.failedTransfers[n.Node]
}

// awaitLeader returns the leader once one is known, or "" after an election timeout.
func (g *group) awaitLeader() string {
	ctx, cancel := context.WithTimeout(g.ctx, max(g.heartbeat(), minTimeoutRTTs*g.farthestRTT()))
	defer cancel()
	tick := time.NewTicker(leaderPollInterval)
	defer tick.Stop()
	for {
		if l := g.leader(); l != "" {
			return l
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return ""
		}
	}
}

// unblock waits until Raft accepts commands again after a failed transfer, and restarts Raft if the
// transfer is stuck.
func (g *group) unblock(r *instance) {
	tick := time.NewTicker(unblockInterval)
	defer tick.Stop()
	for start := time.Now(); time.Since(start) < g.quorumTimeout(requestTimeout)+unblockMargin; {
		if err := g.awaitFuture(r.Barrier(requestTimeout)); !errors.Is(err, raft.ErrLeadershipTransferInProgress) {
			return
		}
		select {
		case <-tick.C:
		case <-g.ctx.Done():
			return
		}
	}
	g.restart("a leadership transfer is stuck")
}

// awaitFuture waits until f completes or the group stops.
func (g *group) awaitFuture(f raft.Future) error {
	done := make(chan error, 1)
	go func() { done <- f.Error() }()
	select {
	case err := <-done:
		return err
	case <-g.ctx.Done():
		return errClosed
	}
}

// pause stops submitting commands and waits until none is in flight. If it succeeds, the caller
// must call resume.
func (l *proposer) pause(ctx context.Context, timeout time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	idle := make(chan struct{})
	l.mu.Lock()
	l.paused = true
	l.commit.wake()
	if l.running > 0 {
		l.idle = idle
	} else {
		close(idle)
	}
	l.mu.Unlock()
	select {
	case <-idle:
		return nil
	case <-ctx.Done():
		l.resume()
		return ctx.Err()
	}
}

// resume undoes pause.
func (l *proposer) resume() {
	l.mu.Lock()
	l.paused, l.idle = false, nil
	var ended []proposal
	if len(l.waiting) > 0 && l.running == 0 {
		if l.g.h.startWorker(l.run) {
			l.running++
		} else {
			ended, l.waiting, l.bytes, l.urgent = l.waiting, nil, 0, 0
		}
	}
	l.mu.Unlock()
	for _, p := range ended {
		p.done(nil, shuttingDown())
	}
}

// workerDone records that a worker has exited. The caller holds mu.
func (l *proposer) workerDone() {
	l.running--
	if l.running == 0 && l.idle != nil {
		close(l.idle)
		l.idle = nil
	}
}

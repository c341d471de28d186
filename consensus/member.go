package consensus

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/starling-im/starling/wire"
)

const (
	// ReplicasMost is the maximum number of replicas in a group, voters and learners together.
	ReplicasMost = 32
	// nodeBytes bounds the name of a node, in bytes.
	nodeBytes = 255
	// maxPromoteLag is how many entries a learner may lack when it is promoted. Commits that need
	// the new voter wait until it has them.
	maxPromoteLag = 64
	// reachableTimeout is how recently a replica must have responded to count as reachable.
	reachableTimeout = 2 * time.Second
	// changeTimeout is how long a change may wait for its turn in Raft.
	changeTimeout = 2 * time.Second
	// changeRetryDelay is the retry_after of a change that cannot be made yet.
	changeRetryDelay = 500 * time.Millisecond
)

// AddLearner adds a non-voting replica on node, which then receives the group's data. It does
// nothing if node is already a learner.
//
// AddLearner, Promote, Demote and Remove must be called on the group's leader. They make one change
// at a time, and return when it is committed. configIndex is the Status.ConfigIndex on which the
// caller based the change, or 0 to skip that check. Canceling ctx ends the wait but not the change.
// The error is a *wire.Error:
//
//   - not_leader, naming the leader if it is known;
//   - bad_request, if the node's ID or current role does not allow the change;
//   - too_many, if the group would exceed ReplicasMost;
//   - conflict, if the membership has changed since configIndex;
//   - conflict with retry_after, if another change is in progress or this one is not safe yet;
//   - unavailable, if the outcome is unknown; check Status.
func (h *Host) AddLearner(ctx context.Context, id uint32, node string, configIndex uint64) error {
	return h.change(ctx, id, node, configIndex, func(g *group, c members) (changer, error) {
		switch n, ok := find(c.replicas, node); {
		case ok && n.Voter:
			return nil, wire.Errorf(wire.CodeBadRequest, "%s is already a voter of group %d", node, id)
		case ok:
			return nil, nil
		case !h.cfg.Trust.Shares(node, id):
			return nil, wire.Errorf(wire.CodeForbidden, "node %s is not trusted with group %d", node, id)
		case len(c.replicas) >= ReplicasMost:
			return nil, wire.Errorf(wire.CodeTooMany, "group %d already has %d replicas, which is the limit", id, len(c.replicas))
		}
		return func(at uint64) raft.IndexFuture {
			return c.r.AddNonvoter(raft.ServerID(node), raft.ServerAddress(node), at, changeTimeout)
		}, nil
	})
}

// Promote turns a learner into a voter. The learner must be nearly caught up and have responded
// recently, because a lagging voter could stall commits. See AddLearner for configIndex and the
// errors.
func (h *Host) Promote(ctx context.Context, id uint32, node string, configIndex uint64) error {
	return h.change(ctx, id, node, configIndex, func(g *group, c members) (changer, error) {
		n, ok := find(c.replicas, node)
		switch last := c.r.LastIndex(); {
		case !ok:
			return nil, wire.Errorf(wire.CodeBadRequest, "%s is not a learner of group %d", node, id)
		case n.Voter:
			return nil, nil
		case !n.caughtUp(last, maxPromoteLag):
			return nil, retryLater("%v cannot become a voter of group %d until it has caught up to entry %d", n, id, last)
		}
		if err := c.checkQuorum(append(c.voters(""), n)); err != nil {
			return nil, err
		}
		return func(at uint64) raft.IndexFuture {
			return c.r.AddVoter(raft.ServerID(node), raft.ServerAddress(node), at, changeTimeout)
		}, nil
	})
}

// Demote turns a voter into a learner. If node is the leader itself, Demote only transfers
// leadership and returns not_leader naming the new leader, where the caller should retry. See
// AddLearner for configIndex and the errors.
func (h *Host) Demote(ctx context.Context, id uint32, node string, configIndex uint64) error {
	return h.change(ctx, id, node, configIndex, func(g *group, c members) (changer, error) {
		switch n, ok := find(c.replicas, node); {
		case !ok:
			return nil, wire.Errorf(wire.CodeBadRequest, "%s is not a voter of group %d", node, id)
		case !n.Voter:
			return nil, nil
		}
		if err := c.prepareDemotion(g, node); err != nil {
			return nil, err
		}
		return func(at uint64) raft.IndexFuture {
			return c.r.DemoteVoter(raft.ServerID(node), at, changeTimeout)
		}, nil
	})
}

// Remove removes node's replica from a group's membership. It does nothing if node is not a member.
// Removing the leader works as in Demote. The removed node keeps its data until Drop is called
// there. See AddLearner for configIndex and the errors.
func (h *Host) Remove(ctx context.Context, id uint32, node string, configIndex uint64) error {
	return h.change(ctx, id, node, configIndex, func(g *group, c members) (changer, error) {
		n, ok := find(c.replicas, node)
		if !ok {
			return nil, nil
		}
		if n.Voter {
			if err := c.prepareDemotion(g, node); err != nil {
				return nil, err
			}
		}
		return func(at uint64) raft.IndexFuture { return c.r.RemoveServer(raft.ServerID(node), at, changeTimeout) }, nil
	})
}

// changer submits a membership change to Raft, which rejects it unless the current configuration
// has index at.
type changer func(at uint64) raft.IndexFuture

// members is a group's membership before a change.
type members struct {
	r        *instance
	replicas []Replica
}

// voters returns the voters except the given node.
func (c members) voters(without string) []Replica {
	return slices.DeleteFunc(slices.Clone(c.replicas), func(r Replica) bool { return !r.Voter || r.Node == without })
}

// checkQuorum returns an error unless a majority of voters is reachable.
func (c members) checkQuorum(voters []Replica) error {
	n := 0
	for _, v := range voters {
		if v.reachable() {
			n++
		}
	}
	if len(voters) == 0 {
		return wire.Errorf(wire.CodeBadRequest, "a group must have at least one voter")
	}
	if n <= len(voters)/2 {
		return retryLater("the change would leave %d voters with only %d reachable, which is not a quorum", len(voters), n)
	}
	return nil
}

// prepareDemotion checks that a quorum remains without node's vote. If node is the leader, it
// transfers leadership and returns not_leader.
func (c members) prepareDemotion(g *group, node string) error {
	if err := c.checkQuorum(c.voters(node)); err != nil {
		return err
	}
	if node != g.h.cfg.Node {
		return nil
	}
	leader, err := g.transferLeadership("")
	if err != nil {
		return err
	}
	e := wire.Errorf(wire.CodeNotLeader, "%s gave up the leadership of group %d; retry on the new leader", node, g.cfg.ID)
	e.Node = leader
	return e
}

// retryLater returns a retryable conflict error.
func retryLater(format string, args ...any) *wire.Error {
	e := wire.Errorf(wire.CodeConflict, format, args...).After(changeRetryDelay)
	e.Retryable = true
	return e
}

// change makes the membership change that plan returns. A nil changer means that none is needed.
func (h *Host) change(ctx context.Context, id uint32, node string, configIndex uint64, plan func(*group, members) (changer, error)) error {
	if node == "" || len(node) > nodeBytes {
		return wire.Errorf(wire.CodeBadRequest, "a node ID must have 1 to %d bytes", nodeBytes)
	}
	g := h.group(id)
	if g == nil {
		return noGroup(id)
	}
	return g.runExclusive(ctx, func() error { return g.change(configIndex, plan) })
}

// runExclusive runs fn, or fails if another change of the group is in progress. fn keeps running if
// ctx ends.
func (g *group) runExclusive(ctx context.Context, fn func() error) error {
	if !g.changeMu.TryLock() {
		return retryLater("another membership change of group %d is in progress", g.cfg.ID)
	}
	done := make(chan error, 1)
	if !g.start(func() {
		g.changing.Store(true)
		err := fn()
		g.changing.Store(false)
		g.changeMu.Unlock() // before the result, so that the caller can start the next change at once
		done <- err
	}) {
		g.changeMu.Unlock()
		return shuttingDown()
	}
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return wire.Errorf(wire.CodeUnavailable, "cannot change the members of group %d: %v", g.cfg.ID, ctx.Err())
	}
}

func (g *group) change(configIndex uint64, plan func(*group, members) (changer, error)) error {
	ctx, cancel := context.WithTimeout(g.ctx, g.quorumTimeout(g.h.cfg.ProposeTimeout))
	defer cancel()
	r := g.instance()
	if r.State() != raft.Leader {
		return g.notLeader()
	}
	// Committing an entry confirms leadership, and ensures that the newest configuration is
	// applied.
	if err := g.barrierEntry(ctx, r); err != nil {
		return err
	}
	at := g.fsm.committedConfig().index
	if configIndex != 0 && configIndex != at {
		return wire.Errorf(wire.CodeConflict, "the configuration of group %d changed: it is at entry %d, expected %d", g.cfg.ID, at, configIndex)
	}
	do, err := plan(g, members{r, g.replicas(r)})
	if do == nil || err != nil {
		return err
	}
	f := do(at)
	if err := g.changeError(g.awaitFuture(f), at); err != nil {
		return err
	}
	if err := g.fsm.wait(ctx, f.Index()); err != nil {
		return wire.Errorf(wire.CodeUnavailable, "group %d: timed out waiting for entries to be applied", g.cfg.ID)
	}
	return nil
}

// changeError converts Raft's result of a membership change to a *wire.Error, or nil.
func (g *group) changeError(err error, at uint64) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, raft.ErrNotLeader), errors.Is(err, raft.ErrLeadershipTransferInProgress):
		return g.notLeader()
	case errors.Is(err, raft.ErrEnqueueTimeout):
		return retryLater("another membership change of group %d is not committed yet", g.cfg.ID)
	case errors.Is(err, raft.ErrLeadershipLost), errors.Is(err, raft.ErrRaftShutdown), errors.Is(err, errClosed):
		return wire.Errorf(wire.CodeUnavailable, "cannot change the members of group %d: %v", g.cfg.ID, err)
	}
	return wire.Errorf(wire.CodeConflict, "cannot change the members of group %d at entry %d: %v", g.cfg.ID, at, err)
}

// configuration is a committed membership and its log index.
type configuration struct {
	index   uint64
	servers []raft.Server
}

// has reports whether a node is among the replicas.
func (c configuration) has(node string) bool {
	return slices.ContainsFunc(c.servers, func(s raft.Server) bool { return string(s.ID) == node })
}

func (c configuration) voters() []string {
	var voters []string
	for _, s := range c.servers {
		if s.Suffrage == raft.Voter {
			voters = append(voters, string(s.ID))
		}
	}
	return voters
}

func (c configuration) String() string { return fmt.Sprintf("entry %d: %v", c.index, c.servers) }

// withholdDemotion truncates r before an uncommitted configuration in which node has no vote, and
// reports whether it did. A voter that received that entry would stop campaigning and reject
// candidates that lack it. If the leader then died, the remaining voters might be unable to elect a
// leader.
func withholdDemotion(node string, r *raft.AppendEntriesRequest) bool {
	for i, e := range r.Entries {
		if e.Type != raft.LogConfiguration || e.Index <= r.LeaderCommitIndex {
			continue
		}
		votes := slices.ContainsFunc(raft.DecodeConfiguration(e.Data).Servers, func(s raft.Server) bool {
			return string(s.ID) == node && s.Suffrage == raft.Voter
		})
		if !votes {
			r.Entries = r.Entries[:i]
			return true
		}
	}
	return false
}

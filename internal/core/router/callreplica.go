package router

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

const (
	// maxReplicaCalls limits the replicas that one read asks.
	maxReplicaCalls = 3
	// A node that has not answered after replyDelay and two round trips is pinged. If the ping takes as
	// long, the next replica is asked, and other reads avoid the node for stallMemory.
	replyDelay, stallMemory = 40 * time.Millisecond, 2 * time.Second
	// slowCallTime is how long a node that answers pings has before the next replica is asked too.
	slowCallTime = time.Second
	// unknownRTT stands in for the round-trip time of a link that is not measured yet.
	unknownRTT = 200 * time.Millisecond
)

// ReplicaChoice says which replicas may serve a read.
type ReplicaChoice struct {
	// Room spreads reads over equally near replicas.
	Room  room.ID
	Group uint32
	// PreferLeader starts with the leader if that is in the region of the nearest replica. A local
	// replica still comes first, unless LeaderBeforeLocal is set too.
	PreferLeader, LeaderBeforeLocal bool
	// Costly reads are repeated only if a node fails or stalls, and not because they take long.
	Costly bool
	// NoSites leaves out the nodes of sites.
	NoSites bool

	shortcut string // the node that comes first; see CallClosest
}

// CallReplica calls read with the nearest node that has a replica of a group, which may be this one. If
// that call fails or is slow, it also tries the next, and returns the first success. Calls may overlap,
// and all have ended when it returns.
func CallReplica[R any](ctx context.Context, rt *Router, choice ReplicaChoice, read func(ctx context.Context, node string) (R, error)) (result R, err error) {
	var results [maxReplicaCalls]R
	winner, err := rt.callReplicas(ctx, choice, func(ctx context.Context, attempt int, node string) (err error) {
		results[attempt], err = read(ctx, node)
		return err
	})
	return results[winner], err
}

// replicaCall is one attempt of a read.
type replicaCall func(ctx context.Context, attempt int, node string) error

// callReplicas returns the attempt that has succeeded.
func (rt *Router) callReplicas(ctx context.Context, choice ReplicaChoice, call replicaCall) (int, error) {
	self, first := rt.cfg.Cluster.Node, 0
	var localErr error
	if !choice.LeaderBeforeLocal && rt.cfg.Replicas.Has(choice.Group) {
		if localErr = call(ctx, 0, self); !rt.anotherMayAnswer(ctx, localErr) {
			return 0, localErr
		}
		first = 1
	}
	nodes, err := rt.replicaOrder(choice)
	if localErr != nil {
		nodes = slices.DeleteFunc(nodes, func(node string) bool { return node == self })
	}
	if len(nodes) == 0 {
		return 0, cmp.Or(localErr, err)
	}
	if len(nodes) == 1 {
		return first, call(ctx, first, nodes[0])
	}
	return rt.hedge(ctx, choice, nodes[:min(len(nodes), maxReplicaCalls-first)], first, call)
}

// hedge tries nodes in order. first is the number of the first attempt.
func (rt *Router) hedge(ctx context.Context, choice ReplicaChoice, nodes []string, first int, call replicaCall) (_ int, firstErr error) {
	type outcome struct {
		attempt int
		err     error
	}
	var calls sync.WaitGroup
	defer calls.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	outcomes, started := make(chan outcome, len(nodes)), 0
	var slow chan struct{} // of the latest attempt
	startNext := func() {
		if slow = nil; started == len(nodes) {
			return
		}
		attempt, node := first+started, nodes[started]
		calls.Go(func() { outcomes <- outcome{attempt, call(ctx, attempt, node)} })
		if started++; started < len(nodes) {
			slow = rt.whenSlow(ctx, choice, node, nodes[started])
		}
	}
	startNext()
	for ended := 0; ended < started; {
		select {
		case <-slow:
			startNext()
		case o := <-outcomes:
			ended++
			isFinal := !rt.anotherMayAnswer(ctx, o.err)
			if o.err == nil || isFinal && ended == started {
				return o.attempt, o.err
			}
			firstErr = cmp.Or(firstErr, o.err)
			if isLatest := o.attempt == first+started-1; isLatest && !isFinal {
				startNext()
			}
		}
	}
	return first, firstErr
}

// anotherMayAnswer reports whether a call has failed for a reason that lies with its node.
func (rt *Router) anotherMayAnswer(ctx context.Context, err error) bool {
	if err == nil || ctx.Err() != nil || rt.cfg.Peers.IsOffline(err) {
		return false
	}
	e := wire.AsError(err)
	return e.Code == wire.CodeInternal || e.Retryable && e.Code != wire.CodeOverloaded
}

// whenSlow returns a channel that is closed when a call to node should be repeated at next. An uplink
// is slow by nature and must not carry a read twice.
func (rt *Router) whenSlow(ctx context.Context, choice ReplicaChoice, node, next string) chan struct{} {
	c := rt.cfg.Cluster
	if node == c.Node || c.BeyondUplink(node) || c.BeyondUplink(next) {
		return nil
	}
	slow, start, delay := make(chan struct{}), time.Now(), replyDelay+2*rt.rttTo(node)
	var check func()
	check = func() {
		switch {
		case ctx.Err() != nil:
		case !choice.Costly && time.Since(start) > slowCallTime+delay, rt.stalls(node, delay):
			close(slow)
		default:
			time.AfterFunc(max(delay, time.Since(start)/2), check)
		}
	}
	time.AfterFunc(delay, check)
	return slow
}

// stalls reports whether a node misses a ping. Concurrent reads share one.
func (rt *Router) stalls(node string, timeout time.Duration) bool {
	stalled, _, _ := rt.pings.Do(node, func() (any, error) {
		ctx, cancel := context.WithTimeout(rt.cfg.Tasks.Context(), timeout)
		defer cancel()
		_, err := query.Call(ctx, rt.cfg.Registry, node, peerop.Level, admin.NoArgs{})
		missed := wire.Code(err) == wire.CodeUnavailable
		if missed {
			rt.stalled.Store(node, time.Now())
		}
		return missed, nil
	})
	return stalled.(bool)
}

func (rt *Router) hasStalled(node string) bool {
	at, ok := rt.stalled.Load(node)
	return ok && time.Since(at.(time.Time)) < stallMemory
}

func (rt *Router) rttTo(node string) time.Duration {
	m, _ := rt.cfg.Cluster.View().Member(node)
	return cmp.Or(max(m.RTT, m.MinRTT), unknownRTT)
}

// replicaOrder returns the nodes to ask, best first. The error says why there is none.
func (rt *Router) replicaOrder(choice ReplicaChoice) (nodes []string, _ error) {
	c := rt.cfg.Cluster
	nearest, err := c.Node, error(nil)
	if !rt.cfg.Replicas.Has(choice.Group) {
		nearest, err = rt.cfg.Nearest(choice.Room, choice.Group)
	}
	replicas := c.Replicas(choice.Group)
	others := slices.DeleteFunc(slices.Concat(replicas.Voters, replicas.Learners), func(node string) bool {
		unusable := !rt.Reaches(node) || c.ReplicaPaused(node, choice.Group)
		return unusable || node == nearest || node == c.Node
	})
	slices.SortStableFunc(others, func(a, b string) int { return cmp.Compare(rt.rttTo(a), rt.rttTo(b)) })
	switch {
	case nearest == "":
		nodes = others
	case rt.Reaches(nearest):
		nodes = slices.Insert(others, 0, nearest)
	default: // its link may be coming up
		nodes = append(others, nearest)
	}
	if choice.NoSites {
		nodes = slices.DeleteFunc(nodes, c.InSite)
	}
	if choice.PreferLeader {
		leader, _ := rt.cfg.Replicas.Leader(choice.Group)
		if i := slices.Index(nodes, leader); i > 0 && rt.regionOf(leader) == rt.regionOf(nodes[0]) {
			nodes = slices.Insert(slices.Delete(nodes, i, i+1), 0, leader)
		}
	}
	if i := slices.Index(nodes, choice.shortcut); i > 0 {
		nodes = slices.Insert(slices.Delete(nodes, i, i+1), 0, choice.shortcut)
	}
	if len(nodes) > 1 && rt.hasStalled(nodes[0]) && !c.BeyondUplink(nodes[1]) {
		nodes[0], nodes[1] = nodes[1], nodes[0]
	}
	return nodes, cmp.Or(err, rt.errNoReplica(choice.Group, len(nodes)))
}

func (rt *Router) errNoReplica(group uint32, found int) error {
	switch {
	case found > 0:
		return nil
	case rt.cfg.Peers.Offline():
		return rt.cfg.Peers.OfflineError(wire.CodeUnavailable)
	}
	return retryable(wire.CodeUnavailable, "no replica of group %d is reachable", group)
}

func (rt *Router) regionOf(node string) string {
	m, _ := rt.cfg.Cluster.View().Member(node)
	return m.Region
}

// NearestReplica returns the node that [CallReplica] would ask first.
func (rt *Router) NearestReplica(choice ReplicaChoice) (string, error) {
	nodes, err := rt.replicaOrder(choice)
	if len(nodes) == 0 {
		return "", err
	}
	return nodes[0], nil
}

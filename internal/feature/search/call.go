package search

import (
	"context"
	"errors"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/backoff"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/internal/feature/search/scan"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

const (
	// maxAttempts limits the requests to a group's leader, each of which may take attemptTimeout.
	maxAttempts    = 3
	attemptTimeout = scan.MaxTime + time.Second
	// barrierTimeout limits a leader's wait for its quorum.
	barrierTimeout = time.Second
	// electionDelay is the pause before asking a group's leader again.
	electionDelay = 500 * time.Millisecond
	// maxLinkRequests limits the searches in flight to one node. They share its bulk session with history reads.
	maxLinkRequests = 16
)

// target says which replicas can answer a request.
type target struct {
	app          string
	group        uint32
	linearizable bool // only the leader can
	copyOnly     bool // no node of a site may; this overrides linearizable
	closest      bool // the operation supports router.CallClosest
}

// argsFunc returns the arguments of one attempt.
type argsFunc[A any] func(linearizable, recent bool) A

// askOrCopy is askReplica. If the group's site or region is offline, the result is from the copy, and stale.
func askOrCopy[A, R any](
	ctx context.Context, s *Service, to target, op admin.Op[A, R], local query.Handler[A, R], args argsFunc[A],
) (result R, stale bool, err error) {
	ask := func(ctx context.Context) (R, error) { return askReplica(ctx, s, to, op, local, args) }
	if to.copyOnly {
		stale, to.linearizable = to.linearizable, false
		result, err = ask(ctx)
		return result, stale && err == nil, err
	}
	if result, err = router.UnlessSiteOffline(ctx, s.cfg.Router, to.group, ask); err == nil || s.cfg.Router.OfflineSite(to.group) == "" {
		fromCopy := !to.linearizable && !s.cfg.Cluster.AtSite() && s.cfg.Router.GroupCutOff(to.group)
		return result, err == nil && fromCopy, err
	}
	to.linearizable, to.copyOnly = false, true
	result, err = ask(ctx)
	return result, err == nil, err
}

// askReplica runs an operation at a replica, and after a failure at another one. local is its handler on this node.
func askReplica[A, R any](
	ctx context.Context, s *Service, to target, op admin.Op[A, R], local query.Handler[A, R], args argsFunc[A],
) (result R, err error) {
	ask := func(ctx context.Context, node string, recent bool) (result R, _ error) {
		args := args(to.linearizable, recent)
		if node == s.cfg.Cluster.Node {
			return local(ctx, relay.Peer{Node: node}, args)
		}
		answer, err := s.askNode(ctx, node, to, op.Query(args))
		if err != nil {
			return result, err
		}
		return op.Decode(answer)
	}
	if !to.linearizable {
		choice := router.ReplicaChoice{Room: room.ID{App: to.app}, Group: to.group, Costly: true, NoSites: to.copyOnly}
		if to.closest {
			return router.CallClosest(ctx, s.cfg.Router, choice, ask)
		}
		return router.CallReplica(ctx, s.cfg.Router, choice, func(ctx context.Context, node string) (R, error) {
			return ask(ctx, node, false)
		})
	}
	for attempt := 1; ; attempt++ {
		var leader string
		if leader, err = s.cfg.Router.Leader(to.group); err == nil {
			result, err = ask(ctx, leader, false)
		}
		if attempt == maxAttempts || !s.leaderMayChange(ctx, err) {
			return result, err
		}
		backoff.Sleep(ctx, electionDelay)
	}
}

// leaderMayChange reports whether a request to a leader is worth repeating.
func (s *Service) leaderMayChange(ctx context.Context, err error) bool {
	if err == nil || ctx.Err() != nil || s.cfg.Peers.IsOffline(err) {
		return false
	}
	return wire.AsError(err).Retryable && wire.Code(err) != wire.CodeOverloaded
}

// askNode sends a query as bulk traffic.
func (s *Service) askNode(ctx context.Context, node string, to target, q *wire.Query) ([]byte, error) {
	link, _ := s.links.LoadOrStore(node, make(chan struct{}, maxLinkRequests))
	slots := link.(chan struct{})
	select {
	case slots <- struct{}{}:
		defer func() { <-slots }()
	case <-ctx.Done():
		return nil, wire.Errorf(wire.CodeUnavailable, "too many searches are waiting for node %q", node)
	}
	attempt, cancel := context.WithTimeout(ctx, attemptTimeout)
	defer cancel()
	answer, err := s.cfg.Peers.AskBulk(attempt, node, &wire.Frame{Body: &wire.Frame_Query{Query: q}})
	switch {
	case err == nil:
		return answer.GetAnswer().GetJson(), nil
	case !to.linearizable, errors.Is(ctx.Err(), context.Canceled): // neither says anything about the leader
	case attempt.Err() != nil:
		s.cfg.Replicas.NoteLeaderError(to.group, wire.Errorf(wire.CodeNotLeader, "no response from %s", node))
	default:
		s.cfg.Replicas.NoteLeaderError(to.group, err)
	}
	return nil, wire.AsError(err)
}

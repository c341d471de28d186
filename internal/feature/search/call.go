package search

import (
	"context"
	"slices"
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
	// maxAttempts limits the requests for one group, each of which may take attemptTimeout.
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
}

// askOrCopy is askReplica. If the group's site or region is offline, the result is from the copy, and stale.
func askOrCopy[A, R any](ctx context.Context, s *Service, to target, op admin.Op[A, R], local query.Handler[A, R], args func(linearizable bool) A) (result R, stale bool, err error) {
	ask := func(ctx context.Context) (R, error) { return askReplica(ctx, s, to, op, local, args(to.linearizable)) }
	if to.copyOnly {
		stale, to.linearizable = to.linearizable, false
		result, err = ask(ctx)
		return result, stale && err == nil, err
	}
	if result, err = router.UnlessSiteOffline(ctx, s.cfg.Router, to.group, ask); err == nil || s.cfg.Router.OfflineSite(to.group) == "" {
		fromCopy := !to.linearizable && !s.cfg.Cluster.AtSite() && s.cfg.Router.GroupCutOff(to.group)
		return result, err == nil && fromCopy, err
	}
	to.linearizable = false
	result, err = ask(ctx)
	return result, err == nil, err
}

// askReplica runs an operation at a replica, and after a failure at another one. local is its handler on this node.
func askReplica[A, R any](ctx context.Context, s *Service, to target, op admin.Op[A, R], local query.Handler[A, R], args A) (result R, err error) {
	var tried []string
	for attempt := 0; attempt < maxAttempts; attempt++ {
		if attempt > 0 && to.linearizable {
			backoff.Sleep(ctx, electionDelay)
		}
		var node string
		if to.linearizable {
			node, err = s.cfg.Router.Leader(to.group)
		} else if node = s.nextReplica(to, tried); node == "" {
			break
		}
		switch tried = append(tried, node); node {
		case "":
		case s.cfg.Cluster.Node:
			result, err = local(ctx, relay.Peer{Node: node}, args)
		default:
			var answer []byte
			if answer, err = s.askNode(ctx, node, to, op.Query(args)); err == nil {
				result, err = op.Decode(answer)
			}
		}
		if code := wire.Code(err); err == nil || code == wire.CodeOverloaded || code == wire.CodeBadRequest || ctx.Err() != nil || s.cfg.Peers.IsOffline(err) ||
			to.linearizable && !wire.AsError(err).Retryable {
			return result, err
		}
	}
	if err == nil && s.cfg.Peers.Offline() {
		err = s.cfg.Peers.OfflineError(wire.CodeUnavailable)
	} else if err == nil {
		err = wire.Errorf(wire.CodeUnavailable, "no replica of group %d is reachable", to.group)
	}
	return result, err
}

// nextReplica returns the best reachable replica that has not been tried, or "".
func (s *Service) nextReplica(to target, tried []string) string {
	cl := s.cfg.Cluster
	if s.cfg.Replicas.Has(to.group) && !slices.Contains(tried, cl.Node) {
		return cl.Node
	}
	nearest, _ := s.cfg.Nearest(room.ID{App: to.app}, to.group) // after an error the others are still worth trying
	replicas := cl.Replicas(to.group)
	for _, node := range slices.Concat([]string{nearest}, replicas.Voters, replicas.Learners) {
		if to.copyOnly && cl.InSite(node) {
			continue
		}
		if node != "" && node != cl.Node && !slices.Contains(tried, node) && cl.Reachable(node) && !s.cfg.Peers.SiteSilent(node) {
			return node
		}
	}
	return ""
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
	case !to.linearizable:
	case attempt.Err() != nil:
		s.cfg.Replicas.NoteLeaderError(to.group, wire.Errorf(wire.CodeNotLeader, "no response from %s", node))
	default:
		s.cfg.Replicas.NoteLeaderError(to.group, err)
	}
	return nil, wire.AsError(err)
}

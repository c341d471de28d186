package replica

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/wire"
)

// seekTimeout bounds [Replicas.SeekLeader], which callers soon repeat.
const seekTimeout = time.Second

// leaderHints caches the last reported leader of each group.
type leaderHints struct {
	mu     sync.Mutex
	leader map[uint32]string
	misses map[uint32]int // selects the voter to try while no leader is known
}

func (h *leaderHints) get(group uint32) (leader string, misses int) {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.leader[group], h.misses[group]
}

// SetLeaderHint records the reported leader of a group. An empty leader makes
// the next request try another voter.
func (r *Replicas) SetLeaderHint(group uint32, leader string) {
	h := &r.hints
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.leader == nil {
		h.leader, h.misses = make(map[uint32]string), make(map[uint32]int)
	}
	h.leader[group] = leader
	if leader == "" {
		h.misses[group]++
	}
}

// NoteLeaderError updates the group's leader hint if err is a not_leader error.
func (r *Replicas) NoteLeaderError(group uint32, err error) {
	if wire.Code(err) == wire.CodeNotLeader {
		r.SetLeaderHint(group, wire.AsError(err).Node)
	}
}

// Leader returns the node that should receive a group's commands: the leader
// that the local replica knows, else the hint, else each voter in turn. The
// fallbacks also serve nodes with a replica, which knows no leader while its
// disk stalls.
func (r *Replicas) Leader(group uint32) (string, error) {
	self := r.cfg.Cluster.Node
	voters := r.cfg.Cluster.Replicas(group).Voters
	if len(voters) == 0 {
		return "", cluster.NoGroup(group)
	}
	if r.Assigned(group) {
		if leader := r.Host().Leader(group); leader != "" {
			return leader, nil
		}
	}
	// Skip this node: it may have lost the replica that the directory lists.
	leader, misses := r.hints.get(group)
	if leader != "" && leader != self {
		return leader, nil
	}
	voters = slices.DeleteFunc(slices.Clone(voters), func(v string) bool { return v == self })
	if len(voters) == 0 {
		return "", wire.Errorf(wire.CodeNotLeader, "group %d has no leader now", group).After(cluster.RetryDelay)
	}
	return voters[misses%len(voters)], nil
}

// NotLeader returns a not_leader error that names the group's leader, if known.
func (r *Replicas) NotLeader(group uint32) error {
	e := wire.Errorf(wire.CodeNotLeader, "this node is not the leader of group %d", group).After(cluster.RetryDelay)
	e.Node = r.Host().Leader(group)
	return e
}

// SeekLeader asks a group's voters for its leader, because the presumed leader
// does not respond. A node without a replica learns of a new leader only from
// responses, and an unresponsive leader sends none.
func (r *Replicas) SeekLeader(ctx context.Context, group uint32) {
	if r.Assigned(group) && r.Host().Leader(group) != "" {
		return
	}
	silent, err := r.Leader(group)
	if err != nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, seekTimeout)
	defer cancel()
	var wg sync.WaitGroup
	for _, voter := range r.cfg.Cluster.Replicas(group).Voters {
		if voter == silent || voter == r.cfg.Cluster.Node {
			continue
		}
		wg.Go(func() {
			leader, err := query.Call(ctx, r.cfg.Registry, voter, peerop.Leader, peerop.LeaderArgs{Group: group})
			if err == nil && leader != "" && leader != silent {
				r.SetLeaderHint(group, leader)
			}
		})
	}
	wg.Wait()
}

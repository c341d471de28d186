package replica

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/internal/tasks/procs"
	"github.com/starling-im/starling/relay"
)

// applyTime returns the counter of the nanoseconds that a group has spent here on applying entries,
// and on the work of [Replicas.ChargeLeader].
func (r *Replicas) applyTime(group uint32) *atomic.Int64 {
	counter, _ := r.applyTimes.LoadOrStore(group, new(atomic.Int64))
	return counter.(*atomic.Int64)
}

// ChargeLeader counts work that only a group's leader can do towards the group's load.
func (r *Replicas) ChargeLeader(group uint32, cpu time.Duration) { r.applyTime(group).Add(int64(cpu)) }

// groupLoad handles peerop.LoadOfGroup.
func (r *Replicas) groupLoad(_ context.Context, _ relay.Peer, a peerop.GroupLoadArgs) (peerop.GroupLoad, error) {
	if r.Host().Leader(a.Group) != r.cfg.Cluster.Node {
		return peerop.GroupLoad{}, r.NotLeader(a.Group)
	}
	return peerop.GroupLoad{
		Node: r.cfg.Cluster.Node, Cores: procs.Count(), Bytes: r.Host().DiskUsage(a.Group, nil, []byte{0xff}),
		ApplyMs: time.Duration(r.applyTime(a.Group).Load()).Milliseconds(),
	}, nil
}

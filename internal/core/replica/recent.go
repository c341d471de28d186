package replica

import (
	"time"

	"github.com/starling-im/starling/wire"
)

// maxRecentAge is how long ago a recent replica was last known to be up to date. The leader of an idle
// group confirms that every 1.6 s.
const maxRecentAge = 2 * time.Second

// CheckRecent returns an error unless this node has a replica of a group that keeps up with its leader.
func (r *Replicas) CheckRecent(group uint32) error {
	if !r.Has(group) || time.Since(r.Host().Fresh(group)) >= maxRecentAge {
		return wire.Errorf(wire.CodeNotLeader, "node %q has no recent replica of group %d", r.cfg.Cluster.Node, group)
	}
	return nil
}

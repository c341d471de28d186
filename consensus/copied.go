package consensus

import (
	"context"

	"github.com/starling-im/starling/wire"
)

// Copied waits until at least one other replica, on a node for which eligible returns true, has
// durably stored the group's log as it was at the time of the call. It works only on the leader.
// The error is a *wire.Error: not_found if no replica is eligible, not_leader, or unavailable if
// ctx ends first.
func (h *Host) Copied(ctx context.Context, id uint32, eligible func(node string) bool) error {
	g := h.group(id)
	if g == nil {
		return noGroup(id)
	}
	g.lazy.hurry(0)
	r := g.instance()
	last, term := r.LastIndex(), r.CurrentTerm()
	for {
		changed, some, has := g.trans.progress.next(), false, false
		for _, x := range g.replicas(r) {
			if x.Node == h.cfg.Node || !eligible(x.Node) {
				continue
			}
			some = true
			has = has || x.Match >= last && !x.Doubtful
		}
		switch {
		case g.leader() != h.cfg.Node || r.CurrentTerm() != term: // the match indexes may refer to another log
			return wire.Errorf(wire.CodeNotLeader, "another node is now the leader of group %d", id)
		case has:
			return nil
		case !some:
			return wire.Errorf(wire.CodeNotFound, "group %d has no eligible replica to confirm the write", id)
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return wire.Errorf(wire.CodeUnavailable, "no eligible replica of group %d confirmed the write in time", id)
		}
	}
}

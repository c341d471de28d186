package consensus

import (
	"context"

	"github.com/starling-im/starling/wire"
)

// Copied returns when one of the other replicas that count has all on its disk that the log
// of a group had when this was called. Only its leader can tell. The errors are *wire.Error:
// not_found if no replica counts, not_leader, and unavailable once ctx ends.
func (h *Host) Copied(ctx context.Context, id uint32, counts func(node string) bool) error {
	g := h.group(id)
	if g == nil {
		return noGroup(id)
	}
	r := g.instance()
	last, term := r.LastIndex(), r.CurrentTerm()
	for {
		news, some, has := g.trans.progress.next(), false, false
		for _, x := range g.replicas(r) {
			if x.Node == h.cfg.Node || !counts(x.Node) {
				continue
			}
			some = true
			has = has || x.Match >= last && !x.Doubtful
		}
		switch {
		case g.leader() != h.cfg.Node || r.CurrentTerm() != term: // what others have may be another log
			return wire.Errorf(wire.CodeNotLeader, "another node is now the leader of group %d", id)
		case has:
			return nil
		case !some:
			return wire.Errorf(wire.CodeNotFound, "group %d has no eligible replica to confirm the write", id)
		}
		select {
		case <-news:
		case <-ctx.Done():
			return wire.Errorf(wire.CodeUnavailable, "no eligible replica of group %d confirmed the write in time", id)
		}
	}
}

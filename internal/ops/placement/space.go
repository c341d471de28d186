package placement

import (
	"slices"

	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/core/space/budget"
)

func (r *Reconciler) diskFull(node string) bool { return r.cfg.Cluster.DiskLevel(node) >= budget.Full }

// orderForSpace returns the wanted voters, reordered so that a node with a full disk does not get the
// leadership, and hands it to one with space.
func (r *Reconciler) orderForSpace(want []string, now geo.Config, unresponsive []string) []string {
	if len(want) == 0 || !r.diskFull(want[0]) && !r.diskFull(now.Leader) {
		return want
	}
	if r.diskFull(now.Leader) {
		for _, node := range without(want, unresponsive...) {
			if !r.diskFull(node) && slices.Contains(now.CaughtUp, node) {
				return orderBy(want, []string{node})
			}
		}
	}
	return orderBy(want, []string{now.Leader})
}

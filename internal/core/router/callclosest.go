package router

import (
	"context"
	"slices"
	"time"

	"github.com/starling-im/starling/directory"
)

// minShortcut is how much nearer a replica must be to be asked instead of the usual one.
const minShortcut = 10 * time.Millisecond

// CallClosest is [CallReplica] for a read that asks many groups and waits for the farthest.
//
// CallReplica counts a replica's distance from its leader too, so it usually asks a distant group's
// leader. CallClosest first asks a follower that is clearly nearer, with recent set. That node must
// refuse the read unless replica.Replicas.CheckRecent passes, and the usual replica is asked next.
func CallClosest[R any](
	ctx context.Context, rt *Router, choice ReplicaChoice,
	read func(ctx context.Context, node string, recent bool) (R, error),
) (R, error) {
	choice.shortcut = rt.shortcut(choice)
	return CallReplica(ctx, rt, choice, func(ctx context.Context, node string) (R, error) {
		return read(ctx, node, node == choice.shortcut)
	})
}

// shortcut returns the replica that is clearly nearer than the usual one, or "".
func (rt *Router) shortcut(choice ReplicaChoice) (closest string) {
	c := rt.cfg.Cluster
	// An older release would answer however far it lags. Round trips do not tell what an uplink costs.
	if rt.cfg.Replicas.Has(choice.Group) || !c.Supports(directory.LevelRelease07) || c.AtSite() {
		return ""
	}
	nodes, _ := rt.replicaOrder(choice) // the call reports that there is none
	if len(nodes) < 2 || slices.ContainsFunc(nodes, c.InSite) {
		return ""
	}
	limit := rt.rttTo(nodes[0]) - minShortcut
	for _, node := range nodes[1:] {
		elsewhere := rt.regionOf(node) != rt.regionOf(nodes[0])
		if rtt := rt.rttTo(node); rtt < limit && elsewhere && rt.Reaches(node) && !rt.hasStalled(node) {
			closest, limit = node, rtt
		}
	}
	return closest
}

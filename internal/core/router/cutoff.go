package router

import (
	"context"
	"slices"
	"time"

	"github.com/starling-im/starling/internal/backoff"
	"github.com/starling-im/starling/room"
)

// linkGrace is the time that a node's links get to come up after its start.
const linkGrace = 1500 * time.Millisecond

// Reaches reports whether a node is linked to this one, and not behind an uplink that has gone silent.
func (rt *Router) Reaches(node string) bool {
	return rt.cfg.Cluster.Reachable(node) && rt.cfg.Peers.CheckUplink(node) == nil && !rt.cfg.Peers.SiteSilent(node)
}

// GroupCutOff reports whether this node reaches neither a group's leader nor a majority of its voters.
func (rt *Router) GroupCutOff(group uint32) bool {
	voters, reached := rt.cfg.Cluster.Replicas(group).Voters, 0
	for _, node := range voters {
		if rt.Reaches(node) {
			reached++
		}
	}
	if len(voters) == 0 || 2*reached > len(voters) {
		return false
	}
	return !rt.cfg.Replicas.Has(group) || !rt.Reaches(rt.cfg.Replicas.Host().Leader(group))
}

// NeededGroupCutOff is [Router.GroupCutOff] for a group that the caller is about to use. At a site
// it asks for links to another site's group, which counts as cut off without them.
func (rt *Router) NeededGroupCutOff(group uint32) bool {
	voters := rt.cfg.Cluster.Replicas(group).Voters
	return 2*rt.cfg.Peers.Demand(voters...) <= len(voters) && rt.GroupCutOff(group)
}

// canProbe reports whether a group's nearest replica is worth asking. A site asks the copy of another
// site's group, and needs a link to that site only without one.
func (rt *Router) canProbe(group uint32) bool {
	c := rt.cfg.Cluster
	_, ofSite := c.State().SiteOfGroup(group)
	return ofSite && c.AtSite() && slices.ContainsFunc(c.Replicas(group).Learners, rt.Reaches) || !rt.NeededGroupCutOff(group)
}

// RoomCutOff reports whether a write to a room needs a group that is cut off. It does not block, and
// is false while the node's links are coming up.
func (rt *Router) RoomCutOff(id room.ID) bool {
	if time.Since(rt.cfg.Cluster.Started) < linkGrace || !rt.needsCutOffGroup(id) {
		return false
	}
	rt.recheck(id, rt.LikelyGroup(id))
	return true
}

// AwaitRoomCutOff is like [Router.RoomCutOff], but waits for the links of a node that has just started.
func (rt *Router) AwaitRoomCutOff(ctx context.Context, id room.ID) bool {
	for ; rt.needsCutOffGroup(id) && ctx.Err() == nil; backoff.Sleep(ctx, linkGrace/30) {
		if rt.RoomCutOff(id) {
			return true
		}
	}
	return false
}

func (rt *Router) needsCutOffGroup(id room.ID) bool {
	state := rt.cfg.Cluster.State()
	rt.findInReplicas(id)
	if loc, ok := rt.known(state, id); ok {
		return rt.NeededGroupCutOff(loc.Group)
	}
	places, _ := state.Places(id.App, id.Room) // none if the app is gone
	if state.Placement() > 0 {
		for _, group := range places {
			if loc, err := rt.probeLocal(group, id); err == nil && loc.Exists {
				return rt.NeededGroupCutOff(loc.Group)
			}
		}
	}
	return slices.ContainsFunc(places, rt.NeededGroupCutOff)
}

// MayStore reports whether a room's content may be written to this node's disk.
func (rt *Router) MayStore(id room.ID) bool { return rt.mayStore(id) }

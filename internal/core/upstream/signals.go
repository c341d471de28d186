package upstream

import (
	"slices"

	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/mesh"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
)

// SignalParent returns the node to which this node sends its signals about a
// room or a user, or "" if this node is the root for that subject.
//
// A room's signals go to its upstream node. Nodes without one send them to a
// root replica that all of them agree on. A user's signals go to the root
// replica of the user's inbox. See docs/adr/0010-signals-as-per-node-state.md.
func (u *Upstream) SignalParent(about relay.Subject) string {
	id := room.ID{App: about.App, Room: about.Room}
	if about.User != "" {
		id.Room = room.InboxID(about.User)
	} else if c, ok := u.currentChoice(id); ok && c.To.Node != "" {
		return c.To.Node
	}
	at, ok := u.cfg.Router.Cached(id)
	if !ok {
		return ""
	}
	return u.signalRoot(id.App+"/"+id.Room, at.Group)
}

// placeVersion changes when an inbox may be in another group or have other contents, without any event.
func (u *Upstream) placeVersion() uint32 {
	return uint32(u.cfg.Cluster.State().Placement()) + u.resets.Load()
}

// InboxPlace returns the group of a user's inbox with placeVersion, or 0 if this node has not located it yet.
func (u *Upstream) InboxPlace(about relay.Subject) uint64 {
	version := u.placeVersion()
	if at, ok := u.cfg.Router.Cached(room.ID{App: about.App, Room: room.InboxID(about.User)}); ok {
		return uint64(version)<<32 | uint64(at.Group)
	}
	return 0
}

// PresenceParent is SignalParent for a result of InboxPlace.
func (u *Upstream) PresenceParent(about relay.Subject, place uint64) (parent string, current bool) {
	return u.signalRoot(about.App+"/"+room.InboxID(about.User), uint32(place)), uint32(place>>32) == u.placeVersion()
}

// signalRoot returns the reachable replica of a group that ranks first for key,
// preferring voters. It returns "" if that is this node or if there is none.
func (u *Upstream) signalRoot(key string, group uint32) string {
	cl := u.cfg.Cluster
	replicas := cl.Replicas(group)
	for _, holders := range [][]string{replicas.Voters, replicas.Learners} {
		var reachable []string
		for _, m := range cl.View().Members {
			if slices.Contains(holders, m.ID) && m.State != mesh.Draining && (m.Linked || m.ID == cl.Node && u.cfg.Replicas.Assigned(group)) {
				reachable = append(reachable, m.ID)
			}
		}
		if len(reachable) == 0 {
			continue
		}
		if first := geo.Rank(key, reachable)[0]; first != cl.Node {
			return first
		}
		break
	}
	return ""
}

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

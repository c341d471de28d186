package replica

import (
	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/room"
)

// holds reports whether a group may have rooms of an app. A site's nodes write the logs and the
// snapshots of its groups, so they can put rooms of any app there, even the directory's. This node
// neither reads nor publishes those, also after the site is removed.
func (r *Replicas) holds(group uint32, app string) bool {
	return r.cfg.Cluster.State().GroupHolds(group, app)
}

// Visible returns the view of a replica that features may read: that of [Replicas.CurrentApps],
// without the rooms that the group must not have.
func (r *Replicas) Visible(group uint32, store consensus.Reader) consensus.Reader {
	store = r.CurrentApps(store)
	if site, ok := r.cfg.Cluster.State().SiteOfGroup(group); ok && site.Name != r.cfg.Cluster.Region {
		if store = room.WithoutApps(store, func(app string) bool { return !site.HasApp(app) }); site.Limited {
			return room.WithoutRooms(store, func(name string) bool { return !site.MayStore(name) })
		}
	}
	return store
}

// feeds reports whether a group's events of a room may reach subscribers. A limited site can write
// any room of its apps into its log, so the room must have been found there.
func (r *Replicas) feeds(group uint32, id room.ID) bool {
	site, _ := r.cfg.Cluster.State().SiteOfGroup(group)
	return !site.Limited || site.Name == r.cfg.Cluster.Region || r.cfg.FeedsFrom(id, group)
}

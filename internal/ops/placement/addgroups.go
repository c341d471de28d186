package placement

import (
	"cmp"
	"context"
	"crypto/rand"
	"slices"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/core/dirsync"
	"github.com/starling-im/starling/internal/shellcmd"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/wire"
)

const (
	// maxGroupsAdded bounds the groups of one directory change, which must fit into a message.
	maxGroupsAdded = 64
	// joinTimeout is how long a node that has just joined may take to become known here.
	joinTimeout = 3 * time.Second
)

// AddGroups adds groups to a region and places their first replicas on the nodes that are alive now.
func (r *Reconciler) AddGroups(ctx context.Context, from relay.Peer, a admin.AddGroupsArgs) ([]admin.AddedInfo, error) {
	class, err := r.class(a.Survive, a.Allow, a.Forbid)
	if err != nil {
		return nil, err
	}
	if !class.Allows(a.Region) {
		return nil, wire.Errorf(wire.CodeBadRequest, "the residency policy must allow the groups' home region %q", a.Region)
	}
	if a.Survive == string(geo.SurviveRegion) && r.cfg.Cluster.State().IsSite(a.Region) {
		return nil, wire.Errorf(wire.CodeBadRequest, "the groups of site %q cannot survive its loss, because all their voters are there: use node or none", a.Region)
	}
	if _, closed := r.cfg.Cluster.State().Closure(a.Region); closed && !r.needsFirstGroup(a.Region, class) {
		return nil, wire.Errorf(wire.CodeConflict, "region %q is closed: run %s", a.Region,
			shellcmd.Format("edge-node regions open %s", a.Region))
	}
	if a.Region == directory.GlobalRegion && (!r.cfg.Cluster.HasGlobalGroups() || !class.Equal(directory.Class{})) {
		return nil, wire.Errorf(wire.CodeBadRequest, "the cluster adds the first global group by itself, and global groups take no policy: see edge-node regions list")
	}
	if a.Count < 1 || a.Count > maxGroupsAdded {
		return nil, wire.Errorf(wire.CodeBadRequest, "invalid group count %d: must be between 1 and %d", a.Count, maxGroupsAdded)
	}
	r.awaitRegion(ctx, r.cfg.Cluster.State().Successor(r.cfg.Cluster.LeaderRegion(a.Region)))
	groups, added, err := r.newGroups(a.Region, class, a.Count, false)
	if err != nil {
		return nil, err
	}
	err = r.cfg.Directory.Change(ctx, a.ID, from.User, directory.Change{AddGroups: groups})
	// On a retry the groups exist, under lower IDs than those computed here.
	// errors.Is would match every error with the same code.
	if err == dirsync.ErrRepeatedID {
		return r.newestGroups(a.Region), nil
	}
	return added, err
}

// needsFirstGroup reports whether a closed region has no nodes, and no group of a class. A restore needs
// one for the region's IDs and rules. The successor stores it.
func (r *Reconciler) needsFirstGroup(region string, class directory.Class) bool {
	isOfClass := func(g directory.Group) bool { return g.Origin.Region == region && g.Origin.Equal(class) }
	return !r.cfg.Cluster.HasNodesIn(region) && !slices.ContainsFunc(r.cfg.Cluster.State().Groups(), isOfClass)
}

// Grow adds groups with the default policy to a region, led by the nodes that lead the fewest.
func (r *Reconciler) Grow(ctx context.Context, region string, count int) error {
	groups, _, err := r.newGroups(region, directory.Class{}, count, true)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	// If this node's directory lags, the IDs are taken and the change is refused.
	return r.cfg.Directory.Change(ctx, rand.Text(), directory.SystemApp, directory.Change{AddGroups: groups})
}

// newGroups chooses the IDs and the first voters of new groups.
func (r *Reconciler) newGroups(region string, class directory.Class, count int, spreadLeaders bool) (groups []directory.Group, added []admin.AddedInfo, err error) {
	c := r.cfg.Cluster
	nextID := uint32(1)
	load, leads := map[string]int{}, map[string]int{}
	for _, g := range c.State().Groups() {
		nextID = max(nextID, g.ID+1)
		leads[g.Replicas().Voters[0]]++
		for _, node := range slices.Concat(g.Replicas().Voters, g.Replicas().Learners) {
			load[node]++
		}
	}
	for i := range uint32(count) {
		g := directory.Group{ID: nextID + i, Region: region, Class: class}
		if c.Supports(directory.LevelRelease06) {
			g.Opened = c.Now().UnixMilli()
		}
		nodes, start, home := c.ServingNodes(load), geo.Config{}, c.State().Successor(c.LeaderRegion(region))
		if spreadLeaders {
			start = withFewestLeads(nodes, home, leads)
		}
		place := r.place(g, nodes, start)
		g.Voters = place.Voters
		if len(g.Voters) == 0 || region != directory.GlobalRegion && !slices.Contains(r.membersIn(home), g.Voters[0]) {
			return nil, nil, wire.Errorf(wire.CodeNotFound, "no node of region %q is alive", region)
		}
		leads[g.Voters[0]]++
		for _, node := range g.Voters {
			load[node]++
		}
		info := r.addedInfo(g)
		info.UnderReplicated = place.UnderReplicated
		groups, added = append(groups, g), append(added, info)
	}
	return groups, added, nil
}

// withFewestLeads returns a configuration whose leader is the region's node that leads the fewest groups,
// among those with disk space.
func withFewestLeads(nodes []geo.NodeState, region string, leads map[string]int) geo.Config {
	nodes = slices.DeleteFunc(slices.Clone(nodes), func(n geo.NodeState) bool { return n.Region != region })
	if len(nodes) == 0 {
		return geo.Config{}
	}
	best := slices.MinFunc(nodes, func(a, b geo.NodeState) int {
		return cmp.Or(cmp.Compare(a.Shortage, b.Shortage), leads[a.Node]-leads[b.Node], a.Load-b.Load)
	})
	return geo.Config{Leader: best.Node, Voters: []string{best.Node}}
}

// awaitRegion waits up to joinTimeout for a node of a region to be reachable.
func (r *Reconciler) awaitRegion(ctx context.Context, region string) {
	ctx, cancel := context.WithTimeout(ctx, joinTimeout)
	defer cancel()
	c := r.cfg.Cluster
	for ctx.Err() == nil {
		view, directoryChanged := c.View(), c.Changed()
		if slices.ContainsFunc(r.membersIn(region), c.Reachable) {
			return
		}
		select {
		case <-view.Next():
		case <-directoryChanged:
		case <-ctx.Done():
		}
	}
}

func (r *Reconciler) membersIn(region string) (nodes []string) {
	for _, m := range r.cfg.Cluster.View().Members {
		if m.Region == region {
			nodes = append(nodes, m.ID)
		}
	}
	return nodes
}

// newestGroups returns the groups that were last added to a region.
func (r *Reconciler) newestGroups(region string) (added []admin.AddedInfo) {
	since := uint64(1)
	for _, g := range r.cfg.Cluster.State().Groups() {
		if g.Pool() != region || g.Since < since {
			continue
		}
		if g.Since > since {
			since, added = g.Since, nil
		}
		added = append(added, r.addedInfo(g))
	}
	return added
}

func (r *Reconciler) addedInfo(g directory.Group) admin.AddedInfo {
	return admin.AddedInfo{ID: g.ID, Region: g.Region, Voters: g.Voters, Survive: string(r.cfg.Cluster.Policy(g).Survive), Allow: g.Allow, Forbid: g.Forbid}
}

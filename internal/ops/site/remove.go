package site

import (
	"cmp"
	"context"
	"crypto/rand"
	"slices"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/wire"
)

// remove handles admin.RemoveSite. An orderly removal lets the site's nodes leave the cluster, which
// they do once their replicas, files and queued sends have reached other nodes. The directory locks
// the site out when the last one has left.
func (s *Service) remove(ctx context.Context, p relay.Peer, a admin.RemoveSiteArgs) (result admin.RemovedSite, err error) {
	state, err := s.current(ctx)
	if err != nil {
		return result, err
	}
	site, ok := state.Site(a.Site)
	if !ok {
		return result, errNoSite(a.Site)
	}
	nodes := state.SiteNodes(site.Name)
	removal := directory.SiteRemoval{
		Name: site.Name, Successor: cmp.Or(a.Successor, site.Successor, regionOfCopy(state, site), s.cfg.Cluster.Region), Stolen: a.Stolen,
	}
	if a.Stolen && s.cfg.Cluster.Supports(directory.LevelDerivedLists) {
		removal.SignInSalt = rand.Text()
	}
	if a.Force || a.Stolen || len(nodes) == 0 {
		removal.At, nodes = s.cfg.Cluster.Now().UnixMilli(), nil
	} else if err := s.checkHandOver(state, site); err != nil {
		return result, err
	}
	if err := s.change(ctx, p, directory.Change{RemoveSite: removal}); err != nil {
		return result, err
	}
	for _, n := range nodes {
		if err := s.change(ctx, p, directory.Change{LeaveNode: n.ID}); err != nil && wire.Code(err) != wire.CodeNotFound {
			return result, err
		}
	}
	result.Site = s.describeOne(ctx, site.Name)
	if a.Stolen {
		result.Exposed = s.exposures(state, site)
	}
	return result, nil
}

// checkHandOver returns why a site cannot start to hand over all of its data.
func (s *Service) checkHandOver(state *directory.State, site directory.Site) error {
	if state.Paused() {
		return wire.Errorf(wire.CodeConflict, "replica moves are paused: run edge-node groups resume")
	}
	if removing(state, site) {
		return nil
	}
	for _, n := range state.SiteNodes(site.Name) {
		if !s.cfg.Cluster.Reachable(n.ID) {
			return wire.Errorf(wire.CodeConflict, "node %s of site %q is offline, and may have messages that exist nowhere else: wait for it, or use --force if it is destroyed", n.ID, site.Name)
		}
	}
	for _, g := range state.SiteGroups(site.Name) {
		if !slices.ContainsFunc(state.Nodes(), func(n directory.Node) bool { return ordinary(state, n.ID) && g.Allows(n.Region) }) {
			return wire.Errorf(wire.CodeConflict, "the rooms of group %d must not leave site %q: export them, then use --force, which discards them", g.ID, site.Name)
		}
	}
	return nil
}

// removing reports whether a site's nodes are handing over their data.
func removing(state *directory.State, site directory.Site) bool {
	return site.Successor != "" && len(state.SiteNodes(site.Name)) > 0
}

// ordinary reports whether a node is a member of an ordinary region.
func ordinary(state *directory.State, id string) bool {
	n, ok := state.Node(id)
	return ok && !state.IsSite(n.Region) && !state.IsRevoked(id)
}

// copies returns the ordinary nodes that have a replica of a group.
func copies(state *directory.State, g directory.Group) []string {
	return slices.DeleteFunc(slices.Concat(g.Replicas().Voters, g.Replicas().Learners), func(id string) bool { return !ordinary(state, id) })
}

// regionOfCopy returns an ordinary region with a replica of one of a site's groups, or "".
func regionOfCopy(state *directory.State, site directory.Site) string {
	for _, g := range state.SiteGroups(site.Name) {
		if nodes := copies(state, g); len(nodes) > 0 {
			n, _ := state.Node(nodes[0])
			return n.Region
		}
	}
	return ""
}

package cluster

import (
	"slices"
	"time"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/geo"
)

// withSites adapts a group's policy to the cluster's sites. A site has all voters of its own groups,
// so that they work offline, and no replica of any other group.
func (c *Cluster) withSites(g directory.Group, p geo.Policy) geo.Policy {
	state := c.State()
	own, ok := state.Site(g.Region)
	switch {
	case !ok:
	case own.Successor != "":
		p.Home = successorFor(state, g, own.Successor)
	case g.Survive != string(geo.SurviveNone):
		p.Survive = geo.SurviveNode
	}
	p.Forbid = slices.Clip(p.Forbid)
	for _, site := range state.Sites() {
		if site.Name != own.Name || own.Successor != "" {
			p.Forbid = append(p.Forbid, site.Name)
		}
	}
	return p
}

// successorFor returns the new home of a removed site's group: the site's successor or, if the
// group's residency policy excludes that, another ordinary region.
func successorFor(state *directory.State, g directory.Group, successor string) string {
	if !g.Allows(successor) {
		for _, n := range state.Nodes() {
			if !state.IsSite(n.Region) && !state.IsRevoked(n.ID) && g.Allows(n.Region) {
				return n.Region
			}
		}
	}
	return successor
}

// CutOffSite returns the site of a group if its voters are there and no node of the site is
// reachable. Such a group probably still commits, so recovering it would discard messages.
func (c *Cluster) CutOffSite(group uint32) (name string, ok bool) {
	state := c.State()
	site, ok := state.SiteOfGroup(group)
	if !ok {
		return "", false
	}
	nodes := state.SiteNodes(site.Name)
	return site.Name, !slices.ContainsFunc(nodes, func(n directory.Node) bool { return c.Reachable(n.ID) }) &&
		slices.ContainsFunc(nodes, func(n directory.Node) bool { return slices.Contains(c.Replicas(group).Voters, n.ID) })
}

// RemoteSite returns the site that has all voters of a group, or "". It is always "" on a site's node.
func (c *Cluster) RemoteSite(group uint32) string {
	site, ok := c.State().SiteOfGroup(group)
	if !ok || site.Removed != 0 || c.AtSite() || slices.ContainsFunc(c.Replicas(group).Voters, func(node string) bool { return !c.InSite(node) }) {
		return ""
	}
	return site.Name
}

// CanHome returns a function that reports whether a region can be a home of an app's rooms.
func (c *Cluster) CanHome(app string) func(region string) bool {
	return func(region string) bool {
		if state := c.State(); state.IsSite(region) {
			return state.MayHome(region, app) && len(state.SiteGroups(region)) > 0
		}
		if _, closed := c.State().Closure(region); closed {
			return c.HasOwnGroups(region)
		}
		return c.HasNodesIn(region)
	}
}

// BeyondUplink reports whether the uplink of a site lies between this node and another.
func (c *Cluster) BeyondUplink(node string) bool {
	state := c.State()
	n, ok := state.Node(node)
	return ok && n.Region != c.Region && (state.IsSite(n.Region) || state.IsSite(c.Region))
}

// LongPollTimeout is how long a request across an uplink waits for news.
const LongPollTimeout = 15 * time.Minute

// QuietSite reports whether this node is at a site, and the ordinary nodes expect no frequent requests from it.
func (c *Cluster) QuietSite() bool { return c.AtSite() && c.Supports(directory.LevelDerivedLists) }

// IsSiteCopy is consensus.Config.Lazy: it reports whether learner holds the copy of a group that is
// led at its site and stays there.
func (c *Cluster) IsSiteCopy(group uint32, leader, learner string) bool {
	state := c.State()
	site, ok := state.SiteOfGroup(group)
	if !ok || site.Successor != "" || !c.Supports(directory.LevelDerivedLists) {
		return false
	}
	from, _ := state.Node(leader)
	to, known := state.Node(learner)
	return known && from.Region == site.Name && to.Region != site.Name && (learner != c.Node || c.Listed(group))
}

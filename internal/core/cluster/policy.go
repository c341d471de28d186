package cluster

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/geo"
)

const (
	// SurvivingRegions is the number of regions with which a group survives the loss of one.
	SurvivingRegions = 3
	// StableUptime is how long a node must be up before it changes where rooms are stored. Nodes that
	// join together then cause one change.
	StableUptime = 30 * time.Second
	// regionalHeartbeat is the heartbeat timeout of groups whose voters usually share a region.
	regionalHeartbeat = 500 * time.Millisecond
)

// Policy returns the placement policy of a group's replicas.
func (c *Cluster) Policy(g directory.Group) geo.Policy {
	state := c.State()
	p := geo.Policy{
		Home: g.Region, Survive: geo.Survive(cmp.Or(g.Survive, c.cfg.Survive)), Allow: g.Allow, Forbid: g.Forbid,
		Grace: c.cfg.ReplaceAfter, Key: fmt.Sprint("group/", g.ID),
	}
	switch {
	case g.ID == 0:
		p.Home, p.Survive, p.Key = c.directoryHome(), c.directorySurvive(), "directory"
	case g.Region == directory.GlobalRegion:
		p.Allow = c.StoringRegions()
		p.Home, p.Survive = c.homeAmong(p.Allow), c.surviveWith(len(p.Allow))
	}
	p = c.withSites(g, p)
	for _, closure := range state.Closures() {
		p.Forbid = append(p.Forbid, closure.Region)
	}
	if successor := state.Successor(p.Home); p.Allows(successor) { // a removed site's groups are not part of a closure
		p.Home = successor
	}
	p.Lenders = c.lenders(g, p)
	if choice, chosen := c.ChosenLenders(g); chosen {
		excluded := func(region string) bool { return !g.Allows(region) }
		// Allow, and not only Lenders: the learner is a full copy too, and present voters must leave.
		p.Allow = append(slices.DeleteFunc(slices.Clone(choice.From), excluded), g.Region)
		p.Lenders = slices.DeleteFunc(slices.Clone(choice.From), c.behindNAT)
	}
	return p
}

// ChosenLenders returns an operator's choice of lenders, if one applies to a group. Groups that span regions
// by their policy borrow nothing. The groups of a closed region follow the choice of its successor.
func (c *Cluster) ChosenLenders(g directory.Group) (directory.Lenders, bool) {
	choice, chosen := c.State().Lenders(g.Region)
	_, closed := c.State().Closure(g.Region)
	return choice, chosen && !closed && c.mayBorrow(g)
}

// mayBorrow reports whether a group would have all its voters in its region, if that had enough nodes.
func (c *Cluster) mayBorrow(g directory.Group) bool {
	isRegional := g.ID != 0 && g.Region != directory.GlobalRegion && !c.State().IsSite(g.Region)
	return isRegional && geo.Survive(cmp.Or(g.Survive, c.cfg.Survive)) == geo.SurviveNode && !c.behindNAT(g.Region)
}

// lenders returns the regions that may supply the voters that a group's policy cannot find
// (docs/adr/0066-no-central-region.md).
func (c *Cluster) lenders(g directory.Group, p geo.Policy) []string {
	state := c.State()
	spansRegions := g.ID == 0 || p.Survive == geo.SurviveRegion
	followsClosure := g.Origin.Region != "" || spansRegions && len(state.Closures()) > 0
	// Without lenders, the directory could shrink to the only node of its home region.
	replacesRevoked := g.ID == 0 && c.currentLayout().hasRevokedRegion
	if !followsClosure && !replacesRevoked && !c.HasGlobalGroups() {
		return nil
	}
	if state.IsSite(p.Home) || c.behindNAT(p.Home) { // such a group must commit while it is cut off
		return nil
	}
	regions := c.StoringRegions()
	if g.ID != 0 && !state.Spread() {
		regions = slices.DeleteFunc(regions, func(region string) bool { return !slices.Contains(c.RoomRegions(), region) })
	}
	if followsClosure || len(g.Replicas().Voters) >= safeVoters {
		return regions
	}
	return slices.DeleteFunc(regions, func(region string) bool { return c.RegionUptime(region) < StableUptime })
}

// RegionUptime returns the longest [Cluster.AliveFor] of a region's nodes.
func (c *Cluster) RegionUptime(region string) (longest time.Duration) {
	for _, n := range c.currentLayout().nodesIn[region] {
		longest = max(longest, c.AliveFor(n.ID))
	}
	return longest
}

// openRegions returns the sorted ordinary regions that are not closed, and have a node that stays.
func (c *Cluster) openRegions() (regions []string) {
	l := c.currentLayout()
	for region, nodes := range l.nodesIn {
		_, closed := l.state.Closure(region)
		if !closed && slices.ContainsFunc(nodes, func(n directory.Node) bool { return !n.Leaving }) {
			regions = append(regions, region)
		}
	}
	slices.Sort(regions)
	return regions
}

// StoringRegions returns the sorted regions that may get rooms and voters without an operator's choice:
// the open ones that are not behind NAT.
func (c *Cluster) StoringRegions() []string { return slices.DeleteFunc(c.openRegions(), c.behindNAT) }

// behindNAT reports whether an ordinary region has nodes, but none that others can dial.
func (c *Cluster) behindNAT(region string) bool {
	nodes := c.currentLayout().nodesIn[region]
	return len(nodes) > 0 && !slices.ContainsFunc(nodes, func(n directory.Node) bool {
		m, _ := c.View().Member(n.ID)
		return !m.Outbound
	})
}

// directorySurvive is the fault tolerance of group 0. Nodes must agree on it before they know the directory.
func (c *Cluster) directorySurvive() geo.Survive {
	return c.surviveWith(cmp.Or(len(c.openRegions()), len(c.cfg.Regions)))
}

// surviveWith returns the fault tolerance of a group that all regions need.
func (c *Cluster) surviveWith(regions int) geo.Survive {
	if regions >= SurvivingRegions {
		return geo.SurviveRegion
	}
	return geo.Survive(c.cfg.Survive)
}

// firstRegion returns the region with which the cluster began, or its successor.
func (c *Cluster) firstRegion() string { return c.State().Successor(c.cfg.Regions[0]) }

func (c *Cluster) directoryHome() string { return c.homeAmong(c.openRegions()) }

// homeAmong returns the home of a group that all regions need: the first candidate that has not lost all
// of its nodes. The cluster's initial regions come first.
func (c *Cluster) homeAmong(candidates []string) string {
	nodes := c.Nodes()
	remains := func(n geo.NodeState) bool {
		return n.State.Answers() || n.State == geo.Failed && n.FailedFor < c.cfg.ReplaceAfter
	}
	for _, region := range slices.Concat([]string{c.firstRegion()}, c.cfg.Regions, candidates) {
		hasNode := slices.ContainsFunc(nodes, func(n geo.NodeState) bool { return n.Region == region && remains(n) })
		if hasNode && slices.Contains(candidates, region) {
			return region
		}
	}
	return c.firstRegion()
}

// Heartbeat returns a group's heartbeat timeout, or 0 for the cross-region default.
func (c *Cluster) Heartbeat(group uint32) time.Duration {
	if g, _ := c.Group(group); g.Region == directory.GlobalRegion || c.Policy(g).Survive == geo.SurviveRegion {
		return 0
	}
	return regionalHeartbeat
}

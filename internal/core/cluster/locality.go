package cluster

import (
	"cmp"
	"slices"
	"time"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/room"
)

// layout has the groups of one directory that are not at a site.
type layout struct {
	state   *directory.State
	groups  []directory.Group
	regions []string                    // of the groups, sorted, without directory.GlobalRegion
	pools   map[string]bool             // the results of directory.Group.Pool
	nodesIn map[string][]directory.Node // the unrevoked nodes of each ordinary region
	// elsewhere is set if any group, also of a site, is not in this node's region.
	elsewhere bool
	// hasRevokedRegion is set if all nodes of some ordinary region are revoked.
	hasRevokedRegion bool
}

func (c *Cluster) currentLayout() *layout {
	state := c.State()
	if l := c.layout.Load(); l != nil && l.state == state {
		return l
	}
	l := &layout{state: state, pools: map[string]bool{}, nodesIn: map[string][]directory.Node{}}
	for _, n := range state.Nodes() {
		if !state.IsSite(n.Region) && !state.IsRevoked(n.ID) {
			l.nodesIn[n.Region] = append(l.nodesIn[n.Region], n)
		}
	}
	l.hasRevokedRegion = slices.ContainsFunc(state.Nodes(), func(n directory.Node) bool {
		return !state.IsSite(n.Region) && len(l.nodesIn[n.Region]) == 0
	})
	for _, g := range state.Groups() {
		l.elsewhere = l.elsewhere || g.Region != c.Region
		if !state.IsSite(g.Region) {
			l.groups, l.regions = append(l.groups, g), append(l.regions, g.Region)
			l.pools[g.Pool()] = true
		}
	}
	slices.Sort(l.regions)
	l.regions = slices.DeleteFunc(slices.Compact(l.regions), func(region string) bool { return region == directory.GlobalRegion })
	c.layout.Store(l)
	return l
}

// OrdinaryGroups returns the groups that are not at a site, except group 0. Callers must not change it.
func (c *Cluster) OrdinaryGroups() []directory.Group { return c.currentLayout().groups }

// RoomRegions returns the sorted regions of [Cluster.OrdinaryGroups]. Callers must not change it.
func (c *Cluster) RoomRegions() []string { return c.currentLayout().regions }

// HasOwnGroups reports whether groups were added to an ordinary region, wherever they are now.
func (c *Cluster) HasOwnGroups(region string) bool { return c.currentLayout().pools[region] }

// HasGlobalGroups reports whether any group is in directory.GlobalRegion.
func (c *Cluster) HasGlobalGroups() bool { return c.HasOwnGroups(directory.GlobalRegion) }

// LeaderRegion returns where the groups of a region are usually led. That is the region itself, except
// for directory.GlobalRegion.
func (c *Cluster) LeaderRegion(region string) string {
	if region == directory.GlobalRegion {
		return c.firstRegion()
	}
	return region
}

// RoomsCanMove reports whether groups were added to several regions.
func (c *Cluster) RoomsCanMove() bool { return len(c.currentLayout().pools) > 1 }

// HoldsAllRooms reports whether all groups are in this node's region.
func (c *Cluster) HoldsAllRooms() bool { return !c.currentLayout().elsewhere }

// HasLocality reports whether this node moves an app's rooms to their users, and expects them anywhere.
// It is false at a site, and unless [Cluster.RoomsCanMove].
func (c *Cluster) HasLocality(app string) bool {
	l := c.currentLayout()
	if len(l.pools) < 2 || l.state.Level() < directory.LevelRelease05 {
		return false
	}
	a, _ := l.state.App(app)
	return a.Locality && !c.AtSite()
}

// AllowedGroups returns a group in each region to which a room may move automatically. It returns none
// if the room's ID, a pin, a home in the directory or a site decides where the room is.
func (c *Cluster) AllowedGroups(id room.ID, anyRegion bool) (groups []directory.Group) {
	state := c.State()
	origin, _ := state.Locate(id.App, id.Room)
	_, atSite := state.SiteOfGroup(origin)
	if atSite || state.FollowsHome(id.App, id.Room) {
		return nil
	}
	regions := state.Homes(id.App, id.Room)
	switch by, _ := state.Why(id.App, id.Room); {
	case by == directory.ByHomes && anyRegion:
		regions = c.RoomRegions()
	case by != directory.ByHomes && by != directory.ByRule:
		return nil
	}
	for _, region := range regions {
		if group, err := state.Home(id.App, id.Room, region); err == nil && !state.IsSite(region) {
			g, _ := state.Group(group)
			groups = append(groups, g)
		}
	}
	return groups
}

// Destinations returns the [Cluster.AllowedGroups] that keep a room as safe as its present group does.
// A change of its policy is left to the operator, because it can require a purge of the old region.
func (c *Cluster) Destinations(id room.ID, from directory.Group, anyRegion bool) (allowed []geo.Destination) {
	state := c.State()
	if state.IsSite(from.Region) {
		return nil
	}
	standard := from
	if from.Region == directory.GlobalRegion { // the room need only be as safe as in the app's home region
		group, _ := state.Home(id.App, id.Room, cmp.Or(state.Homes(id.App, id.Room)...))
		if home, ok := state.Group(group); ok {
			standard = home
		}
	}
	for _, g := range c.AllowedGroups(id, anyRegion) {
		if g.Region == from.Region {
			continue
		}
		voters := g.Replicas().Voters
		inRegion := slices.ContainsFunc(voters, func(node string) bool { n, _ := state.Node(node); return n.Region == g.Region })
		if inRegion && g.Class.Equal(from.Class) && AsSafe(g, standard) {
			allowed = append(allowed, c.Destination(g))
		}
	}
	return allowed
}

// safeVoters is the number of voters with which a group survives a failure.
const safeVoters = 3

// AllowedGroupIn is directory.State.Home for an automatic move. A room that may use a region only because
// it succeeds a closed one gets a group of the closed region, and so returns when that opens.
func (c *Cluster) AllowedGroupIn(id room.ID, region string) (uint32, error) {
	app, _ := c.State().App(id.App)
	allowed := slices.DeleteFunc(c.AllowedGroups(id, app.AnyRegion), func(g directory.Group) bool { return g.Region != region })
	if len(allowed) > 0 && !slices.ContainsFunc(allowed, func(g directory.Group) bool { return g.Pool() == region }) {
		return allowed[0].ID, nil
	}
	return c.State().Home(id.App, id.Room, region)
}

// AsSafe reports whether a room that moves between two groups still survives a failure if it did before.
func AsSafe(to, from directory.Group) bool {
	return len(to.Replicas().Voters) >= min(len(from.Replicas().Voters), safeVoters)
}

// Destination returns the region of a group, with the round trip from there to a quorum of its voters.
func (c *Cluster) Destination(g directory.Group) geo.Destination {
	var trips []time.Duration
	for _, node := range g.Replicas().Voters {
		n, _ := c.State().Node(node)
		rtt, _ := c.Distances().RTT(g.Region, n.Region)
		trips = append(trips, rtt)
	}
	if len(trips) == 0 {
		return geo.Destination{Region: g.Region}
	}
	slices.Sort(trips)
	return geo.Destination{Region: g.Region, Commit: trips[len(trips)/2]}
}

// NearestRoomRegion returns this node's region if that holds rooms, and otherwise the nearest that does.
func (c *Cluster) NearestRoomRegion() (nearest string) {
	if slices.Contains(c.RoomRegions(), c.Region) {
		return c.Region
	}
	var least time.Duration
	for _, region := range c.RoomRegions() {
		if rtt, _ := c.Distances().RTT(c.Region, region); nearest == "" || rtt < least {
			nearest, least = region, rtt
		}
	}
	return nearest
}

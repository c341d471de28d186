package cluster

import (
	"slices"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/mesh"
)

// observation records since when a node has been up or down, as seen from this node.
type observation struct {
	alive bool
	since time.Time
}

// Nodes returns the state of every registered node. A node that shut down
// cleanly may come back, so it counts as failed until it is removed.
func (c *Cluster) Nodes() []geo.NodeState {
	state, load := c.State(), map[string]int{}
	for _, g := range state.Groups() {
		for _, node := range slices.Concat(g.Replicas().Voters, g.Replicas().Learners) {
			load[node]++
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	now := time.Now()
	var nodes []geo.NodeState
	for _, d := range state.Nodes() {
		alive := c.Reachable(d.ID)
		seen, ok := c.observed[d.ID]
		if !ok || seen.alive != alive {
			seen = observation{alive, now}
			c.observed[d.ID] = seen
		}
		n := geo.NodeState{Site: geo.Site{Node: d.ID, Region: d.Region}, Zone: c.zones[d.ID], State: geo.Alive, Load: load[d.ID], Shortage: c.shortage(d.ID)}
		switch {
		case state.IsRevoked(d.ID):
			n.State = geo.Left
		case !alive:
			n.State, n.FailedFor = geo.Failed, now.Sub(seen.since)
		case d.Leaving:
			n.State = geo.Leaving
		case c.Draining(d.ID):
			n.State = geo.Draining
		}
		nodes = append(nodes, n)
	}
	return nodes
}

// AliveFor returns how long calls of Nodes have seen a node up.
func (c *Cluster) AliveFor(node string) time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	if seen := c.observed[node]; seen.alive {
		return time.Since(seen.since)
	}
	return 0
}

// ServingNodes returns this node and the linked nodes that are not draining, with the given loads.
func (c *Cluster) ServingNodes(load map[string]int) (nodes []geo.NodeState) {
	for _, m := range c.View().Members {
		if m.ID == c.Node || m.Linked && m.State != mesh.Draining {
			nodes = append(nodes, geo.NodeState{
				Site: geo.Site{Node: m.ID, Region: m.Region}, Zone: c.Zone(m.ID), State: geo.Alive, Load: load[m.ID], Shortage: c.shortage(m.ID),
			})
		}
	}
	return nodes
}

// Reachable reports whether a node is this one, or is up, linked to it and not outdated.
func (c *Cluster) Reachable(node string) bool {
	m, _ := c.View().Member(node)
	return node == c.Node || m.State.Here() && m.Linked && !c.outdated(m)
}

// Draining reports whether a node is draining.
func (c *Cluster) Draining(node string) bool {
	m, _ := c.View().Member(node)
	return m.State == mesh.Draining
}

// Alive returns the sorted names of the reachable nodes.
func (c *Cluster) Alive() []string {
	names := []string{c.Node}
	for _, m := range c.View().Members {
		if m.ID != c.Node && m.Linked && m.State.Here() && !c.outdated(m) {
			names = append(names, m.ID)
		}
	}
	slices.Sort(names)
	return names
}

// NodeNames returns the names of the registered nodes.
func (c *Cluster) NodeNames() (names []string) {
	for _, d := range c.State().Nodes() {
		names = append(names, d.ID)
	}
	return names
}

// Sites returns the registered nodes with their regions.
func (c *Cluster) Sites() (sites []geo.Site) {
	for _, d := range c.State().Nodes() {
		sites = append(sites, geo.Site{Node: d.ID, Region: d.Region})
	}
	return sites
}

// HasNodesIn reports whether a registered node is in a region.
func (c *Cluster) HasNodesIn(region string) bool {
	return slices.ContainsFunc(c.Sites(), func(s geo.Site) bool { return s.Region == region })
}

// KnowsRegion reports whether a policy may name a region: it has nodes, or is closed and has left groups behind.
func (c *Cluster) KnowsRegion(region string) bool {
	_, closed := c.State().Closure(region)
	return c.HasNodesIn(region) || closed && c.HasOwnGroups(region)
}

// Zone returns a node's zone, or "" if it has none or has not been linked to this process.
func (c *Cluster) Zone(node string) string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.zones[node]
}

// SetZone records the zone that a node reported.
func (c *Cluster) SetZone(node, zone string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.zones[node] = zone
}

// Members describes the nodes that gossip knows.
func (c *Cluster) Members() []admin.MemberInfo {
	members, state := []admin.MemberInfo{}, c.State()
	for _, m := range c.View().Members {
		info := admin.MemberInfo{
			ID: m.ID, Region: m.Region, Zone: c.Zone(m.ID), Addr: m.Addr, State: m.State.String(), Version: m.Version,
			RTT: Millis(m.RTT), Path: m.Path, Site: state.IsSite(m.Region),
		}
		switch d, _ := state.Node(m.ID); {
		case state.IsRevoked(m.ID):
			info.State = "revoked"
		case m.State == mesh.Failed && c.BeyondUplink(m.ID): // it probably still runs
			info.State = "offline"
		case d.Leaving && m.State == mesh.Alive:
			info.State = "leaving"
		}
		if m.Outbound {
			info.Reachability = "outbound"
		}
		members = append(members, info)
	}
	return members
}

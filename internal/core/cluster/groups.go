package cluster

import (
	"slices"

	"github.com/starling-im/starling/directory"
)

// locatedGroup is where group 0 was found by asking all nodes.
type locatedGroup struct {
	replicas directory.Replicas
	version  uint64 // of the directory at that time
	epoch    uint64
}

// DirectoryLost records that the directory could not be followed, so that group 0 is searched for.
func (c *Cluster) DirectoryLost() { c.lost.Store(true) }

// TakeDirectoryLost reports whether DirectoryLost was called since the previous call.
func (c *Cluster) TakeDirectoryLost() bool { return c.lost.Swap(false) }

// DirectoryFound records the replicas of group 0, unless a newer epoch is known.
// They take precedence over the directory's own record until the directory changes.
func (c *Cluster) DirectoryFound(replicas directory.Replicas, epoch uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if epoch >= c.located.epoch {
		c.located = locatedGroup{replicas, c.State().Version(), epoch}
		c.changed.fire()
	}
}

func (c *Cluster) directoryReplicas() directory.Replicas {
	c.mu.Lock()
	defer c.mu.Unlock()
	state, found := c.State(), c.located
	switch recorded := state.Root(); {
	case len(found.replicas.Voters) > 0 && (state.Version() <= found.version || len(recorded.Voters) == 0):
		return found.replicas
	case len(recorded.Voters) > 0:
		return recorded
	}
	return directory.Replicas{Voters: c.cfg.DirectoryVoters}
}

// Group returns a group, including group 0.
func (c *Cluster) Group(id uint32) (directory.Group, bool) {
	if id != 0 {
		return c.State().Group(id)
	}
	return directory.Group{Region: c.firstRegion(), Voters: c.cfg.DirectoryVoters, Now: c.directoryReplicas()}, c.State().Version() > 0
}

// AllGroups returns all groups, group 0 first.
func (c *Cluster) AllGroups() []directory.Group {
	first, _ := c.Group(0)
	return append([]directory.Group{first}, c.State().Groups()...)
}

// Replicas returns the last known replicas of a group.
func (c *Cluster) Replicas(group uint32) directory.Replicas {
	if group == 0 {
		return c.directoryReplicas()
	}
	g, _ := c.State().Group(group)
	return g.Replicas()
}

// Listed reports whether this node is among the last known replicas of a group.
func (c *Cluster) Listed(group uint32) bool {
	r := c.Replicas(group)
	return slices.Contains(r.Voters, c.Node) || slices.Contains(r.Learners, c.Node)
}

// Unlisted reports whether the directory records a group's replicas and this node is not one of them.
func (c *Cluster) Unlisted(group uint32) bool {
	if group == 0 && len(c.State().Root().Voters) == 0 {
		return false
	}
	return !c.Listed(group)
}

// UnreachableGroups returns the groups of which no replica is reachable.
func (c *Cluster) UnreachableGroups() []uint32 {
	groups := []uint32{}
	for _, g := range c.State().Groups() {
		if r := g.Replicas(); !slices.ContainsFunc(slices.Concat(r.Voters, r.Learners), c.Reachable) {
			groups = append(groups, g.ID)
		}
	}
	return groups
}

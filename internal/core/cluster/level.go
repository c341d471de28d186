package cluster

import (
	"slices"
	"strings"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/wire"
)

// Advertisement is the highest feature level that a node supports, and the release that reported it.
type Advertisement struct {
	Level   directory.Level `json:"level"`
	Held    bool            `json:"held,omitzero"`
	Version string          `json:"version"`
	// At is when a site's node answered, in Unix milliseconds. It orders the records of several nodes.
	At int64 `json:"at,omitzero"`
}

// Advertise records a node's advertisement and reports whether more than its time changed.
func (c *Cluster) Advertise(node string, a Advertisement) (changed bool) {
	c.levelsMu.Lock()
	defer c.levelsMu.Unlock()
	old, known := c.levels[node]
	c.levels[node] = a
	if n, _ := c.State().Node(node); a.Level < directory.MaxLevel && !slices.Contains(c.lagging[n.Region], node) {
		c.lagging[n.Region] = append(c.lagging[n.Region], node)
	}
	old.At = a.At
	return !known || old != a
}

// Advertised returns a node's last advertisement.
func (c *Cluster) Advertised(node string) (a Advertisement, known bool) {
	c.levelsMu.RLock()
	defer c.levelsMu.RUnlock()
	a, known = c.levels[node]
	return a, known
}

// NodeLevel returns the highest feature level that a node is known to support.
func (c *Cluster) NodeLevel(node string) admin.NodeLevel {
	a, known := c.Advertised(node)
	m, _ := c.View().Member(node)
	if node != c.Node && (!known || m.State.Here() && m.Version != a.Version) {
		// The node's current release has not answered yet. Assume LevelChat, or a
		// node that never started would stop inboxes. Only a node that is running
		// another release is suspected of being older.
		a = Advertisement{Level: directory.LevelChat}
		if m.State.Here() && m.Version != c.Version {
			a.Level = directory.LevelInitial
		}
	}
	return admin.NodeLevel{Node: node, Supports: a.Level, Held: a.Held, Online: c.Reachable(node)}
}

// NodeLevels returns the NodeLevel of each node of a directory that is not revoked, whether online or not.
func (c *Cluster) NodeLevels(state *directory.State) []admin.NodeLevel {
	levels := []admin.NodeLevel{}
	for _, d := range state.Nodes() {
		if !state.IsRevoked(d.ID) {
			levels = append(levels, c.NodeLevel(d.ID))
		}
	}
	return levels
}

// NodesBelow returns the nodes that keep the cluster below a level. A stored
// level needs each ordinary node's confirmation, so for those an offline one counts.
func (c *Cluster) NodesBelow(level directory.Level) []string {
	names := []string{}
	if state := c.State(); state.Level() < level {
		for _, n := range c.NodeLevels(state) {
			if n.Supports < level || level >= directory.LevelConsumers && !n.Online && !c.InSite(n.Node) {
				names = append(names, n.Node)
			}
		}
	}
	return names
}

// Level returns the cluster's feature level. The directory cannot store levels
// below directory.LevelConsumers, so those are derived from advertisements.
func (c *Cluster) Level() directory.Level {
	if stored := c.State().Level(); stored > 0 {
		return stored
	}
	if len(c.NodesBelow(directory.LevelChat)) > 0 {
		return directory.LevelInitial
	}
	return directory.LevelChat
}

// Supports reports whether the cluster has reached a feature level.
func (c *Cluster) Supports(level directory.Level) bool {
	if level > directory.LevelChat {
		return c.State().Level() >= level
	}
	return c.Level() >= level
}

// Require returns a retryable error that names the nodes to upgrade if the cluster is below the level that a feature needs.
func (c *Cluster) Require(level directory.Level, feature string) error {
	if c.Supports(level) {
		return nil
	}
	advice := "all nodes support it, and the level is about to rise"
	if nodes := c.NodesBelow(level); len(nodes) > 0 {
		advice = "run " + strings.Join(nodes, ", ") + " on a release that supports it and without max_feature_level, or revoke nodes that are gone"
	}
	return wire.Errorf(wire.CodeUnavailable, "%s needs feature level %d, but the cluster is at level %d: %s", feature, level, c.Level(), advice).After(time.Second)
}

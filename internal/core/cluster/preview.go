package cluster

import (
	"maps"

	"github.com/starling-im/starling/directory"
)

// After returns the view that this node would have some time after a change, for previews of placement.
func (c *Cluster) After(change directory.Change) (*Cluster, error) {
	state, err := c.State().Apply(change)
	if err != nil {
		return nil, WireError(err)
	}
	after := New(c.cfg)
	after.SetCopy(Copy{State: state})
	after.SetOwnDiskLevel(c.OwnDiskLevel())
	c.mu.Lock()
	defer c.mu.Unlock()
	after.zones = maps.Clone(c.zones)
	for node, seen := range c.observed {
		after.observed[node] = observation{seen.alive, seen.since.Add(-StableUptime)}
	}
	return after, nil
}
